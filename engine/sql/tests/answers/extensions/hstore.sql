create extension hstore with schema public;
--> CREATE EXTENSION

-- Also run with partitions.
create table things (id int primary key, tags hstore default '', old public.hstore);
--> CREATE TABLE

insert into things values (1, 'color=>red, "a b"=>"1", size=>NULL'), (2, hstore('x', 'y') || hstore(array['k', 'v'])), (3, default);
--> INSERT 0 3

select id, tags from things order by id;
--> 1|"a b"=>"1", "size"=>NULL, "color"=>"red"
--> 2|"k"=>"v", "x"=>"y"
--> 3|

select tags -> 'color', tags ? 'size', exist(tags, 'size'), defined(tags, 'size'), tags ?& array['color', 'size'], tags ?| array['no'] from things where id = 1;
--> red|t|t|f|t|f

select id from things where tags @> 'k=>v' or tags @> 'color=>red' order by id;
--> 1
--> 2

update things set tags = tags || 'color=>blue, new=>1'::hstore where id = 1 returning tags, tags - 'new'::text, tags - array['new', 'color'], slice(tags, array['color', 'zz']);
--> "a b"=>"1", "new"=>"1", "size"=>NULL, "color"=>"blue"|"a b"=>"1", "size"=>NULL, "color"=>"blue"|"a b"=>"1", "size"=>NULL|"color"=>"blue"

select akeys(tags), avals(tags), hstore_to_json(tags) from things where id = 1;
--> {"a b",new,size,color}|{1,1,NULL,blue}|{"a b": "1", "new": "1", "size": null, "color": "blue"}

select * from each('b=>2, a=>1');
--> a|1
--> b|2

select skeys(tags) from things where id = 2;
--> k
--> x

select 'a=>1, b=>2'::hstore = 'b=>2, a=>1';
--> t

drop extension hstore cascade;
--> DROP EXTENSION
--. NOTICE: drop cascades to 2 other objects
--. DETAIL: drop cascades to column old of table things
--. DETAIL: drop cascades to column tags of table things
