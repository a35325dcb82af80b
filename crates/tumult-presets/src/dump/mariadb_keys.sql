-- Lists the foreign keys of one column, each as a table and a column, and the table and the column that they refer to.
SELECT min(table_name), min(column_name), min(referenced_table_name), min(referenced_column_name)
FROM information_schema.key_column_usage
WHERE referenced_table_name IS NOT NULL AND table_schema NOT IN ('information_schema', 'performance_schema', 'mysql', 'sys')
GROUP BY table_schema, table_name, constraint_name
HAVING count(*) = 1
