// Returns the tag with a given name, and creates it if necessary. Each request runs in a transaction.
const http = require("http");
const { DataTypes, Sequelize } = require("sequelize");

const sequelize = new Sequelize("postgres://postgres@db/postgres", { logging: false });
const Tag = sequelize.define("tag", { name: { type: DataTypes.TEXT, unique: true } }, { timestamps: false });

const store = (name) => sequelize.transaction((transaction) => Tag.findCreateFind({ where: { name }, transaction }));

http
  .createServer((request, response) =>
    store(request.url.split("/").pop()).then(
      ([tag]) => response.end(JSON.stringify(tag)),
      (error) => response.writeHead(500).end(error.message),
    ),
  )
  .listen(8000, "0.0.0.0");
