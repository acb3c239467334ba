-- A combining mark continues a word, but does not begin one.
select to_tsvector('simple', s) from unnest(array[U&'I \2764\FE0Flove it \2764\FE0F', U&'\0301a e\0301t 1\0301',
  U&'a-\0301b', U&'a-b-\0301c', U&'\094D\092F\0915', U&'a\302Eb']) s;
--> 'i':1 'it':3 'love':2
--> '1́':3 'a':1 'ét':2
--> 'a':1 'b':2
--> 'a':2 'a-b':1 'b':3 'c':4
--> 'यक':1
--> 'a':1 'b':2
