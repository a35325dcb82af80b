// Serves the API of Better Auth with guest accounts and one-time tokens. The argument `migrate` creates the tables.
import http from "node:http";
import { betterAuth } from "better-auth";
import { getMigrations } from "better-auth/db/migration";
import { toNodeHandler } from "better-auth/node";
import { anonymous } from "better-auth/plugins/anonymous";
import { bearer } from "better-auth/plugins/bearer";
import { oneTimeToken } from "better-auth/plugins/one-time-token";
import { Pool } from "pg";

const options = {
  baseURL: "http://web:8000",
  secret: "a secret that only this simulated application uses",
  database: new Pool({ user: "postgres", allowExitOnIdle: true }),
  plugins: [anonymous(), bearer(), oneTimeToken()],
};

if (process.argv[2] === "migrate") {
  await (await getMigrations(options)).runMigrations();
} else {
  http.createServer(toNodeHandler(betterAuth(options))).listen(8000, "0.0.0.0");
}
