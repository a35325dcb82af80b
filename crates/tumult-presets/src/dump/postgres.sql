-- Lists the columns of all tables. A partitioned table is read whole, because the names of partitions often have dates.
WITH RECURSIVE own AS (
    -- The number of a table says nothing: in single-user mode, it is as low as those of the system.
    SELECT oid, relname FROM pg_class
    WHERE relkind IN ('r', 'p', 'm') AND relnamespace NOT IN ('pg_catalog'::regnamespace, 'information_schema'::regnamespace)
), counted AS (
    SELECT attrelid, attnum
    FROM pg_attribute LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
    WHERE attrelid IN (SELECT oid FROM own) AND (attidentity <> '' OR pg_get_expr(adbin, adrelid) LIKE 'nextval(%')
), referring AS (
    SELECT conrelid, conkey[array_position(confkey, attnum)]
    FROM pg_constraint JOIN counted ON attrelid = confrelid AND attnum = ANY (confkey)
), heirs AS (
    -- Like a partition, a table that inherits from others gets the name of its first ancestor.
    SELECT oid, relname AS family FROM own WHERE oid NOT IN (SELECT inhrelid FROM pg_inherits)
    UNION ALL
    SELECT inhrelid, family FROM pg_inherits JOIN heirs ON heirs.oid = inhparent AND inhseqno = 1
), listed AS (
    SELECT CASE WHEN relkind = 'p' THEN '' ELSE 'ONLY ' END || attrelid::regclass AS source, family,
        format($$%L || coalesce(%I::text, 'NULL')$$, attname || '=', attname) AS expression,
        CASE WHEN (attrelid, attnum) IN (TABLE counted) THEN 'serial'
            -- An OID names a large object.
            WHEN (attrelid, attnum) IN (TABLE referring) OR atttypid = 'oid'::regtype THEN 'reference'
            ELSE 'value'
        END AS role,
        current_database() || '.' || attrelid::regclass AS origin, attrelid, attnum
    FROM pg_attribute JOIN pg_class ON pg_class.oid = attrelid JOIN heirs ON heirs.oid = attrelid
    WHERE relkind <> 'f' AND relispopulated AND NOT relispartition AND relpersistence <> 't' AND attnum > 0 AND NOT attisdropped
    UNION ALL
    SELECT 'pg_largeobject_metadata', 'pg_largeobject', expression, role, '', 0, attnum
    FROM (VALUES ($$'oid=' || oid$$, 'serial', 1), ($$'md5=' || md5(lo_get(oid))$$, 'value', 2)) AS columns (expression, role, attnum)
    WHERE EXISTS (TABLE pg_largeobject_metadata)
)
SELECT source, family, expression, role, origin FROM listed ORDER BY attrelid, attnum
