-- Two dots are a path only before a slash, white space or the end of the text.
select s, to_tsvector('simple', s) from unnest(array['cat..', 'cat.. dog', 'cat .. dog', '..', 'cat...', 'cat..dog', 'cat../x', '1..', 'a.b..', 'é..', 'a-b..', 'cat..,', 'cat../', '/..', '/..,', '/a/...', '/a/../b', '~a', '~', './']) with ordinality t(s, n) order by n
--> cat..|'..':2 'cat':1
--> cat.. dog|'..':2 'cat':1 'dog':3
--> cat .. dog|'cat':1 'dog':2
--> ..|'..':1
--> cat...|'cat':1
--> cat..dog|'cat':1 'dog':2
--> cat../x|'../x':2 'cat':1
--> 1..|'..':2 '1':1
--> a.b..|'..':2 'a.b':1
--> é..|'..':2 'é':1
--> a-b..|'..':4 'a':2 'a-b':1 'b':3
--> cat..,|'cat':1
--> cat../|'..':2 'cat':1
--> /..|'/..':1
--> /..,|
--> /a/...|'/a':1
--> /a/../b|'/a/../b':1
--> ~a|'~a':1
--> ~|
--> ./|

select websearch_to_tsquery('english', 'cat..')
--> 'cat' <-> '..'
