-- A multi-tenant publishing application. {thousands} is replaced by the total number of rows, in thousands.
-- Tenant 1 has half of all users and posts, user 1 writes every twentieth post, and post 1 has every fiftieth comment.
create table tenants (id int primary key, name text not null, plan text not null);
insert into tenants select n, 'tenant' || n, case when n % 10 = 0 then 'pro' else 'free' end from generate_series(1, 200) n;

create table users (id int primary key, tenant_id int not null, email text not null, name text not null, manager_id int,
    is_active bool not null, joined_at timestamptz not null, deleted_at timestamptz);
insert into users select n, case when n % 2 = 1 then 1 else 2 + n / 2 % 199 end, 'User' || n || '@example.org', 'name' || n * 7 % 20011,
    nullif(n / 8, 0), n % 50 <> 0, to_timestamp(1600000000 + n * 600), case when n % 97 = 0 then to_timestamp(1700000000) end
from generate_series(1, 50 * {thousands}) n;

create table posts (id int primary key, tenant_id int not null, author_id int not null, status text not null, slug text not null,
    score int not null, created_at timestamptz not null, reviewed_at timestamptz, attributes jsonb not null, body text not null);
insert into posts select n, case when n % 2 = 1 then 1 else 2 + n / 2 % 199 end,
    case when n % 20 = 0 then 1 else 1 + n::bigint * 7919 % (50 * {thousands}) end,
    case when n % 1000 = 0 then 'flagged' when n % 10 = 3 then 'draft' else 'published' end, 'post-' || n, n::bigint * 104729 % 1000,
    to_timestamp(1700000000 + n / 3 * 60), case when n % 2000 <> 0 then to_timestamp(1700000000 + n * 20) end,
    jsonb_build_object('source', 's' || n % 5000), repeat('text ', 12)
from generate_series(1, 300 * {thousands}) n;

create table comments (id int primary key, post_id int not null, user_id int not null, created_at timestamptz not null, body text not null);
insert into comments select n, case when n % 50 = 0 then 1 else 1 + n::bigint * 31 % (100 * {thousands}) end,
    1 + n::bigint * 4241 % (50 * {thousands}), to_timestamp(1700000000 + n * 20), 'comment ' || n
from generate_series(1, 300 * {thousands}) n;

create table follows (follower_id int, followee_id int, primary key (follower_id, followee_id));
insert into follows select 1 + n / 10, 2 + (n::bigint * 4241) % (50 * {thousands} - 1) from generate_series(0, 100 * {thousands} - 1) n;

create table tags (id int primary key, name text not null unique);
insert into tags select n, 'tag' || n from generate_series(1, 500) n;
create table post_tags (post_id int, tag_id int, primary key (post_id, tag_id));
insert into post_tags select n, case when n % 3 = 0 then 1 else 2 + n % 499 end from generate_series(1, 100 * {thousands}) n;

create table memberships (user_id int, group_id int, primary key (user_id, group_id));
insert into memberships select 1 + n / 3, n * 7 % 2003 from generate_series(0, 30 * {thousands} - 1) n;
create table grants (group_id int, post_id int, can_edit bool not null, primary key (group_id, post_id));
insert into grants select n % 2003, n * 3, n % 4 = 0 from generate_series(1, 20 * {thousands}) n;

create table jobs (id int primary key, queue text not null, state text not null, priority int not null, run_at timestamptz not null);
insert into jobs select n, 'queue' || n % 4, case when n % 200 = 0 then 'failed' when n > 49 * {thousands} then 'ready' else 'done' end, n % 3,
    to_timestamp(1700000000 + n) from generate_series(1, 50 * {thousands}) n;

create table events (id int not null, user_id int not null, kind text not null, at timestamptz not null) partition by range (at);
create table events_1 partition of events for values from (minvalue) to ('2023-11-20 00:00+00');
create table events_2 partition of events for values from ('2023-11-20 00:00+00') to ('2023-11-30 00:00+00');
create table events_3 partition of events for values from ('2023-11-30 00:00+00') to ('2023-12-10 00:00+00');
create table events_4 partition of events for values from ('2023-12-10 00:00+00') to (maxvalue);
insert into events select n, 1 + n * 13 % 5000, 'kind' || n % 6, to_timestamp(1700000000 + n * 60) from generate_series(1, 50 * {thousands}) n;

create unique index on users (email);
create index on users (lower(email));
create index on users (tenant_id);
create index on users (manager_id);
create index on users (name text_pattern_ops);
create index on posts (tenant_id);
create index on posts (author_id, created_at, id);
create index on posts (created_at);
create index on posts (reviewed_at);
create index on posts (status, score);
create unique index on posts (slug text_pattern_ops);
create index on posts ((attributes ->> 'source'));
create index on comments (post_id, id);
create index on comments (user_id);
create index on follows (followee_id);
create index on post_tags (tag_id);
create index on grants (post_id);
create index on jobs (queue, priority desc, run_at) where state = 'ready';
create index on jobs (id) where state = 'failed';
create index on events (at);
create index on events (user_id, at);
