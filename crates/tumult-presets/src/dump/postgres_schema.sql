-- Describes each object of the schema in one line.
WITH spaces AS (SELECT oid FROM pg_namespace WHERE nspname NOT IN ('pg_catalog', 'information_schema')),
own AS (
    SELECT oid, relkind FROM pg_class
    WHERE relnamespace IN (TABLE spaces) AND relpersistence <> 't' AND relkind IN ('r', 'p', 'v', 'm')
)
SELECT format('%s %s', CASE WHEN relkind IN ('r', 'p') THEN 'table' ELSE 'view' END, oid::regclass) FROM own
UNION ALL
SELECT concat(format('column %s.%I %s', attrelid::regclass, attname, format_type(atttypid, atttypmod)),
    CASE WHEN attnotnull THEN ' NOT NULL' END, ' DEFAULT ' || pg_get_expr(adbin, adrelid))
FROM pg_attribute JOIN own ON own.oid = attrelid LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
WHERE attnum > 0 AND NOT attisdropped
UNION ALL
-- `IF NOT EXISTS` skips an index that an interrupted build has left invalid.
SELECT concat(CASE WHEN NOT indisvalid THEN 'invalid ' END, substr(pg_get_indexdef(indexrelid), length('CREATE _')))
FROM pg_index JOIN own ON own.oid = indrelid
UNION ALL
SELECT format('constraint %I on %s %s', conname, conrelid::regclass, pg_get_constraintdef(oid))
FROM pg_constraint WHERE connamespace IN (TABLE spaces)
UNION ALL
SELECT concat('trigger ', tgname, ' on ', tgrelid::regclass, CASE WHEN tgenabled = 'D' THEN ' DISABLED' END)
FROM pg_trigger WHERE NOT tgisinternal
UNION ALL
SELECT format('function %s %s', oid::regprocedure, left(md5(prosrc), 8)) FROM pg_proc WHERE pronamespace IN (TABLE spaces)
UNION ALL
SELECT format('value %L of %s', enumlabel, enumtypid::regtype) FROM pg_enum
