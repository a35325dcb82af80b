-- Describes each object of the schema in one line.
SELECT concat('column ', table_name, '.', column_name, ' ', column_type, if(is_nullable = 'NO', ' NOT NULL', ''),
    ifnull(concat(' DEFAULT ', column_default), ''))
FROM information_schema.columns WHERE table_schema NOT IN ('information_schema', 'performance_schema', 'mysql', 'sys')
UNION ALL
SELECT concat('index ', index_name, ' on ', table_name, '.', ifnull(column_name, ''))
FROM information_schema.statistics WHERE table_schema NOT IN ('information_schema', 'performance_schema', 'mysql', 'sys')
UNION ALL
SELECT concat('constraint ', constraint_name, ' on ', table_name, ' ', constraint_type)
FROM information_schema.table_constraints WHERE table_schema NOT IN ('information_schema', 'performance_schema', 'mysql', 'sys')
UNION ALL
SELECT concat('trigger ', trigger_name, ' on ', event_object_table)
FROM information_schema.triggers WHERE trigger_schema NOT IN ('information_schema', 'performance_schema', 'mysql', 'sys')
