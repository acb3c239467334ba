-- The kept data folder of format 16 has a row in each of the catalog's object tables.
\ir objects-0.2.0.sql
\connect postgres
alter table part alter name set statistics 50;
