-- Lists the foreign keys of one column, each as a table and a column, and the table and the column that they refer to.
SELECT child.relname, own.attname, parent.relname, other.attname
FROM pg_constraint
    JOIN pg_class child ON child.oid = conrelid JOIN pg_attribute own ON (own.attrelid, own.attnum) = (conrelid, conkey[1])
    JOIN pg_class parent ON parent.oid = confrelid JOIN pg_attribute other ON (other.attrelid, other.attnum) = (confrelid, confkey[1])
WHERE contype = 'f' AND cardinality(conkey) = 1 AND child.relpersistence <> 't'
    AND NOT child.relispartition AND NOT parent.relispartition
