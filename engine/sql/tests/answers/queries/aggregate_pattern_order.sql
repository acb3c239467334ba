-- The pattern operators order an aggregate's input bytewise.
select string_agg(b, '' order by b collate "en-x-icu" using ~<~) from (values ('a'), ('B'), ('c')) v (b);
--> Bac
