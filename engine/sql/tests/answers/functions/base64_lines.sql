-- Every full line of base64 ends with a newline, also the last.
select n, length(e), right(e, 1) = E'\n', length(decode(e, 'base64')) from unnest(array[0, 1, 55, 56, 57, 58, 114, 115]) n, encode(repeat('x', n)::bytea, 'base64') e;
--> 0|0|f|0
--> 1|4|f|1
--> 55|76|f|55
--> 56|76|f|56
--> 57|77|t|57
--> 58|81|f|58
--> 114|154|t|114
--> 115|158|f|115
