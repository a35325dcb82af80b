-- Lists the columns of all tables.
WITH counted AS (
    SELECT attrelid, attnum
    FROM pg_attribute LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
    WHERE attrelid >= 16384 AND (attidentity <> '' OR pg_get_expr(adbin, adrelid) LIKE 'nextval(%')
), referring AS (
    SELECT conrelid, conkey[array_position(confkey, attnum)]
    FROM pg_constraint JOIN counted ON attrelid = confrelid AND attnum = ANY (confkey)
)
SELECT 'ONLY ' || attrelid::regclass, relname, format($$%L || coalesce(%I::text, 'NULL')$$, attname || '=', attname),
    CASE WHEN (attrelid, attnum) IN (TABLE counted) THEN 'serial'
        WHEN (attrelid, attnum) IN (TABLE referring) THEN 'reference'
        ELSE 'value'
    END
FROM pg_attribute JOIN pg_class ON pg_class.oid = attrelid
-- Lower numbers belong to the system.
WHERE attrelid >= 16384 AND relkind = 'r' AND relpersistence <> 't' AND attnum > 0 AND NOT attisdropped
ORDER BY attrelid, attnum
