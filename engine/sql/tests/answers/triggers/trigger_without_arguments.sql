-- TG_ARGV is NULL for a trigger without arguments.
CREATE TABLE t (s text);
--> CREATE TABLE

CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.s := coalesce(TG_ARGV, '{default}')::text || TG_NARGS; RETURN NEW; END $$;
--> CREATE FUNCTION

CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION f();
--> CREATE TRIGGER

INSERT INTO t VALUES ('') RETURNING s;
--> {default}0
