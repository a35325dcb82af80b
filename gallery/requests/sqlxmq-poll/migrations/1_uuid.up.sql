-- scripts/gallery/request-bugs adds the migrations of sqlxmq to this directory. Their indexes call functions of this extension,
-- and PostgreSQL 17 searches only pg_catalog while it builds an index.
CREATE EXTENSION "uuid-ossp" SCHEMA pg_catalog;
