// Logs users in and out, and keeps their sessions in files.
const express = require("express");
const session = require("express-session");
const FileStore = require("session-file-store")(session);

const app = express();
app.use(session({ store: new FileStore(), secret: "test", resave: false, saveUninitialized: false }));

app.post("/login/:user", (request, response) => {
  request.session.user = request.params.user;
  response.json({});
});
app.get("/profile", (request, response) => response.json({ user: request.session.user ?? null }));
app.post("/heartbeat", (request, response) => response.sendStatus(request.session.user ? 204 : 401));
app.post("/logout", (request, response, next) => {
  request.session.destroy((error) => (error ? next(error) : response.json({})));
});

app.listen(8000, process.env.HOST ?? "127.0.0.1");
