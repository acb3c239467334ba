-- The default of a domain has the limits of a column's default.
CREATE DOMAIN with_subquery AS int DEFAULT (SELECT 1);
--! 0A000 cannot use subquery in DEFAULT expression

CREATE DOMAIN plain AS int;
--> CREATE DOMAIN

ALTER DOMAIN plain SET DEFAULT (SELECT 1);
--! 0A000 cannot use subquery in DEFAULT expression

ALTER DOMAIN plain SET DEFAULT max(1);
--! 42803 aggregate functions are not allowed in DEFAULT expressions
