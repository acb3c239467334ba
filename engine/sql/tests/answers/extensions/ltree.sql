-- The extension ltree.

create extension ltree with schema public;
--> CREATE EXTENSION

select 'a.b_1.C'::ltree, ''::ltree, nlevel(''), nlevel('a.b'), ltree('x.y'), text2ltree('a'), ltree2text('a.b');
--> a.b_1.C||0|2|x.y|a|a.b

select 'a..b'::ltree;
--! 42601 ltree syntax error at character 3

select 'a.'::ltree;
--! 42601 ltree syntax error
--. DETAIL: Unexpected end of input.

select 'a b'::ltree;
--! 42601 ltree syntax error at character 2

select '.a'::ltree;
--! 42601 ltree syntax error at character 1

select subltree('a.b.c.d', 1, 3), subpath('a.b.c.d', 1), subpath('a.b.c.d', -2, 1), subpath('a.b.c.d', 0, -1), subpath('a.b', 1, 0), subpath('a.b', 1, 9);
--> b.c|b.c.d|c|a.b.c||b

select subpath('a.b', 2);
--! 22023 invalid positions

select subltree('a.b', 1, 0);
--! 22023 invalid positions

select index('a.b.c.b.c', 'b.c'), index('a.b.c.b.c', 'b.c', 2), index('a.b.c.b.c', 'b.c', -2), index('a', 'z'), index('a', '');
--> 1|3|3|-1|-1

select lca('a.b.c', 'a.b.d'), lca('a.b', 'a.b'), lca('a', 'b'), lca(array['a.b.c', 'a.b.c.d']::ltree[]), lca('', 'a') is null;
--> a.b|a||a.b|t

select 'a.b'::ltree || 'c', 'a'::ltree || 'b.c'::text, 'z'::text || 'a'::ltree, ''::ltree || 'a'::ltree, pg_typeof('a'::ltree || 'b'::text), array['a'::ltree] || 'b'::ltree;
--> a.b.c|a.b.c|z.a|a|ltree|{a,b}

select p from unnest('{a.b,a,a_b,ab,a.a.z,B,""}'::ltree[]) p order by p;
--> 
--> B
--> a
--> a.a.z
--> a.b
--> a_b
--> ab

select q::lquery from unnest(array['*', 'a.*{1}.b*@%|c', '!a|b{2,}.*{,3}.*{0,}.x{,}', '*{2,4}']) q;
--> *
--> a.*{1}.b%@*|c
--> !a|b{2,}.*{,3}.*.x{,}
--> *{2,4}

select ''::lquery;
--! 42601 lquery syntax error
--. DETAIL: Unexpected end of input.

select 'a.'::lquery;
--! 42601 lquery syntax error
--. DETAIL: Unexpected end of input.

select '*{3,1}'::lquery;
--! 42601 lquery syntax error
--- DETAIL: Low limit (3) is greater than high limit (1), at character 5.
--+ DETAIL: Low limit (3) is greater than high limit (1).

select 'a{}'::lquery;
--! 42601 lquery syntax error at character 3

select '!*'::lquery;
--! 42601 lquery syntax error at character 2
--- DETAIL: Empty labels are not allowed.

select 'a|'::lquery;
--! 42601 lquery syntax error
--. DETAIL: Unexpected end of input.

select q, array(select p from unnest('{a,a.b,a.b.c,A.Bee.c,a.x_bee_y,b.c}'::ltree[]) p where p ~ q) from unnest(array['a.*', '*.c', '*.b*@.*', 'a.*{1}', '!a.*', '*.bee%', 'a|b{1,2}.c', '*.!b.*', '!b{,}']::lquery[]) q;
--> a.*|{a,a.b,a.b.c,a.x_bee_y}
--> *.c|{a.b.c,A.Bee.c,b.c}
--> *.b@*.*|{a.b,a.b.c,A.Bee.c,b.c}
--> a.*{1}|{a.b,a.x_bee_y}
--> !a.*|{A.Bee.c,b.c}
--> *.bee%|{a.x_bee_y}
--> a|b{1,2}.c|{a.b.c,b.c}
--> *.!b.*|{a,a.b,a.b.c,A.Bee.c,a.x_bee_y,b.c}
--> !b{,}|{a,A.Bee.c,a.x_bee_y}

select q::ltxtquery from unnest(array['a&b', 'a|b|c', 'a&(b|c)&!d*', '!(a@&b)|c%', '!!a', '(a|b)&(c|d|e)']) q;
--> a & b
--> ( a | b ) | c
--> a & ( b | c ) & !d*
--> !( a@ & b ) | c%
--> !( !a )
--> ( a | b ) & ( ( c | d ) | e )

select '(a'::ltxtquery;
--! 42601 syntax error

select 'a.b.c'::ltree @ 'c & !d', 'a.b'::ltree @ 'A@ & (x | y)', 'a.b'::ltree ? array['x.*', '*.b']::lquery[], 'a.*'::lquery ~ 'a.b'::ltree, 'a'::ltree ^@> 'a.b';
--> t|f|t|t|t

select a @> 'a.b.c'::ltree, a <@ 'x'::ltree, a ~ '*.y', a ?@> 'a.b.c', a ?<@ 'x', a ?~ '*.y', a ?@ 'q' from (values ('{a.b,x.y}'::ltree[])) v (a);
--> t|t|t|a.b|x.y|x.y|-

create table node (id int, path ltree, links ltree[]);
--> CREATE TABLE

insert into node select g, ('top.n' || g % 7 || '.n' || g % 31 || '.n' || g)::ltree, array[('top.n' || g % 5)::ltree] from generate_series(1, 2000) g;
--> INSERT 0 2000

create index on node using gist (path gist_ltree_ops (siglen = 100));
--> CREATE INDEX

create index on node using gist (links);
--> CREATE INDEX

create unique index on node (path);
--> CREATE INDEX

insert into node values (0, 'top.n1', '{}'), (-1, 'top', null), (-2, '', null), (-3, null, null);
--> INSERT 0 4

set enable_seqscan = off;
--> SET

select count(*) from node where path <@ 'top.n1';
--> 287

select id from node where path @> 'top.n1.n8.n8' order by 1;
--> -2
--> -1
--> 0
--> 8

select count(*) from node where path ~ 'top.n2.*.n1*';
--> 159

select count(*) from node where path ? array['top.n2.n3.*', '*.n77']::lquery[];
--> 10

select count(*) from node where links @> 'top.n3.x'::ltree;
--> 400

select count(*) from node parent join node child on child.path <@ parent.path where parent.id <= 0;
--> 4292

create view roots as select subpath(path, 0, 1), path ~ 'a.*' as matches from node where path <@ 'top' and path <> 'top';
--> CREATE VIEW

select pg_get_viewdef('roots');
-->  SELECT subpath(node.path, 0, 1) AS subpath,
-->     (node.path ~ 'a.*'::lquery) AS matches
-->    FROM node
-->   WHERE ((node.path <@ 'top'::ltree) AND (node.path <> 'top'::ltree));

drop extension ltree;
--! 2BP01 cannot drop extension ltree because other objects depend on it
--. DETAIL: column links of table node depends on type ltree[]
--. DETAIL: column path of table node depends on type ltree
--- DETAIL: view roots depends on type lquery
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.
--+ DETAIL: view roots depends on column path of table node
