-- The query of a WITH HOLD cursor declares another one while COMMIT reads its rows.
create function run(command text) returns int language plpgsql as $$begin execute command; return 1; end$$;
--> CREATE FUNCTION

declare outer_one cursor with hold for select run('declare inner_one cursor with hold for select 8');
--> DECLARE CURSOR

fetch inner_one;
--> 8

close all;
--> CLOSE CURSOR ALL
