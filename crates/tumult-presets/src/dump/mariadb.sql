-- Lists the columns of all tables.
WITH own AS (
    SELECT table_schema, table_name, column_name, ordinal_position, data_type, extra,
        concat('`', replace(column_name, '`', '``'), '`') AS quoted
    FROM information_schema.columns JOIN information_schema.tables USING (table_schema, table_name)
    WHERE table_schema NOT IN ('information_schema', 'performance_schema', 'mysql', 'sys')
        AND table_type IN ('BASE TABLE', 'SYSTEM VERSIONED')
), referring AS (
    SELECT k.table_schema, k.table_name, k.column_name
    FROM information_schema.key_column_usage k JOIN own ON (own.table_schema, own.table_name, own.column_name)
        = (referenced_table_schema, referenced_table_name, referenced_column_name)
    WHERE extra LIKE '%auto_increment%' AND k.table_schema NOT IN ('information_schema', 'performance_schema')
)
SELECT concat('`', replace(table_schema, '`', '``'), '`.`', replace(table_name, '`', '``'), '`'), table_name,
    concat('concat(', quote(concat(column_name, '=')), ', ifnull(', CASE
        -- A result beyond `max_allowed_packet` would be NULL.
        WHEN data_type REGEXP 'blob|binary|bit|geom|point|linestring|polygon|vector'
            THEN concat('if(length(', quoted, ') > 65535, md5(', quoted, '), lower(hex(', quoted, ')))')
        -- As text, a FLOAT has only six digits.
        WHEN data_type = 'float' THEN concat('cast(', quoted, ' + 0e0 AS char)')
        ELSE concat('cast(', quoted, ' AS char)')
    END, ', ''NULL''))'),
    CASE WHEN extra LIKE '%auto_increment%' THEN 'serial'
        WHEN (table_schema, table_name, column_name) IN (SELECT * FROM referring) THEN 'reference'
        ELSE 'value'
    END,
    concat(table_schema, '.', table_name)
FROM own
ORDER BY table_schema, table_name, ordinal_position
