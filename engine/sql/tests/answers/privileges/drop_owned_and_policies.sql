-- DROP OWNED changes a policy only for a role that owns the policy's table.
create role dp_owner;
--> CREATE ROLE

create role dp_ann;
--> CREATE ROLE

create role dp_bob;
--> CREATE ROLE

create role dp_group role dp_ann;
--> CREATE ROLE

create role dp_boss in role dp_owner, dp_bob;
--> CREATE ROLE

create role dp_admin createrole in role dp_ann;
--> CREATE ROLE

create role dp_aloof noinherit in role dp_owner;
--> CREATE ROLE

grant all on schema answers to public;
--> GRANT

-- Also run with partitions.
create table files (id int, level text);
--> CREATE TABLE

insert into files values (1, 'open'), (2, 'internal'), (3, 'secret'), (4, 'draft');
--> INSERT 0 4

alter table files owner to dp_owner;
--> ALTER TABLE

grant select on files to public;
--> GRANT

alter table files enable row level security;
--> ALTER TABLE

create policy everyone on files using (true);
--> CREATE POLICY

create policy no_secret on files as restrictive to dp_ann, dp_bob, dp_aloof using (level <> 'secret');
--> CREATE POLICY

create policy no_internal on files as restrictive to dp_ann using (level <> 'internal');
--> CREATE POLICY

create policy no_draft on files as restrictive to dp_group using (level <> 'draft');
--> CREATE POLICY

create view rules as select policyname, roles from pg_policies where schemaname = 'answers' order by 1;
--> CREATE VIEW

grant select on rules to public;
--> GRANT

set role dp_ann;
--> SET

select level from files order by id;
--> open

drop owned by current_user;
--> DROP OWNED
--. WARNING: role "dp_ann" could not be removed from policy "no_secret" for table "files"
--. WARNING: role "dp_ann" could not be removed from policy "no_internal" for table "files"

select level from files order by id;
--> open

-- The same holds for a role whose privileges it has, and with CASCADE.
drop owned by dp_group cascade;
--> DROP OWNED
--. WARNING: role "dp_group" could not be removed from policy "no_draft" for table "files"

select level from files order by id;
--> open

table rules;
--> everyone|{public}
--> no_draft|{dp_group}
--> no_internal|{dp_ann}
--> no_secret|{dp_aloof,dp_ann,dp_bob}

-- Its own tables go, and their policies with them.
create table own (a int);
--> CREATE TABLE

create policy mine on own to dp_ann, dp_bob using (true);
--> CREATE POLICY

drop owned by dp_ann, dp_group;
--> DROP OWNED
--. WARNING: role "dp_ann" could not be removed from policy "no_secret" for table "files"
--. WARNING: role "dp_ann" could not be removed from policy "no_internal" for table "files"
--. WARNING: role "dp_group" could not be removed from policy "no_draft" for table "files"

table rules;
--> everyone|{public}
--> no_draft|{dp_group}
--> no_internal|{dp_ann}
--> no_secret|{dp_aloof,dp_ann,dp_bob}

-- REASSIGN OWNED leaves policies alone.
reassign owned by dp_ann to dp_group;
--> REASSIGN OWNED

table rules;
--> everyone|{public}
--> no_draft|{dp_group}
--> no_internal|{dp_ann}
--> no_secret|{dp_aloof,dp_ann,dp_bob}

set role dp_admin;
--> SET

drop owned by dp_ann;
--> DROP OWNED
--. WARNING: role "dp_ann" could not be removed from policy "no_secret" for table "files"
--. WARNING: role "dp_ann" could not be removed from policy "no_internal" for table "files"

drop owned by dp_bob;
--! 42501 permission denied to drop objects

drop role dp_group;
--! 2BP01 role "dp_group" cannot be dropped because some objects depend on it
--. DETAIL: target of policy no_draft on table files

table rules;
--> everyone|{public}
--> no_draft|{dp_group}
--> no_internal|{dp_ann}
--> no_secret|{dp_aloof,dp_ann,dp_bob}

-- A member of the owner that does not inherit its privileges is no owner.
set role dp_aloof;
--> SET

drop owned by current_user;
--> DROP OWNED
--. WARNING: role "dp_aloof" could not be removed from policy "no_secret" for table "files"

table rules;
--> everyone|{public}
--> no_draft|{dp_group}
--> no_internal|{dp_ann}
--> no_secret|{dp_aloof,dp_ann,dp_bob}

-- A role with the privileges of both the table's owner and the named role changes the policy.
set role dp_boss;
--> SET

drop owned by dp_bob;
--> DROP OWNED

table rules;
--> everyone|{public}
--> no_draft|{dp_group}
--> no_internal|{dp_ann}
--> no_secret|{dp_aloof,dp_ann}

reset role;
--> RESET

drop owned by dp_ann;
--> DROP OWNED

table rules;
--> everyone|{public}
--> no_draft|{dp_group}
--> no_secret|{dp_aloof}

drop owned by dp_group, dp_aloof;
--> DROP OWNED

table rules;
--> everyone|{public}

drop view rules;
--> DROP VIEW

drop owned by dp_owner;
--> DROP OWNED

drop role dp_owner, dp_ann, dp_bob, dp_group, dp_boss, dp_admin, dp_aloof;
--> DROP ROLE
