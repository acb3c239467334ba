select 1 +   
--! 42601 at 10: syntax error at end of input

select 'abc
--! 42601 at 7: unterminated quoted string at or near "'abc"

select E'a\u12'
--! 22025 at 10: invalid Unicode escape (Unicode escapes must be \uXXXX or \UXXXXXXXX.)

select E'a\ud800x'
--! 42601 at 16: invalid Unicode surrogate pair at or near "x"

select E'a\udc00x'
--! 42601 at 10: invalid Unicode surrogate pair at or near "\udc00"

select E'\0'
--! 22021: invalid byte sequence for encoding "UTF8": 0x00

select E'\377'
--! 22021: invalid byte sequence for encoding "UTF8": 0xff

select E'\303\50'
--! 22021: invalid byte sequence for encoding "UTF8": 0xc3 0x28

select E'a\U00110000'
--! 42601 at 10: invalid Unicode escape value at or near "\U00110000"

select E'a\ud800\u0041'
--! 42601 at 16: invalid Unicode surrogate pair at or near "\u0041"

select E'a\ud800\n'
--! 42601 at 16: invalid Unicode surrogate pair at or near "\"

select E'a\ud800
--! 42601 at 16: invalid Unicode surrogate pair at end of input

select E'a\
--! 42601 at 7: unterminated quoted string at or near "E'a\"

select E'a\ud800'
--! 42601 at 16: invalid Unicode surrogate pair at or near "'"

select U&'\d800'
--! 42601 at 15: invalid Unicode surrogate pair

select U&'a\12'
--! 42601 at 11: invalid Unicode escape (Unicode escapes must be \XXXX or \+XXXXXX.)

select U&"a\0000"
--! 42601 at 11: invalid Unicode escape value

select U&'\d800\0041'
--! 42601 at 15: invalid Unicode surrogate pair

select U&'a!0061' uescape '!' 3
--! 42601 at 30: syntax error at or near "3"

select U&'a!0061' uescape 3
--! 42601 at 26: UESCAPE must be followed by a simple string literal at or near "3"

select U&'a!0061' uescape '+'
--! 42601 at 26: invalid Unicode escape character at or near "'+'"

select U&'a!0061' uescape '!!'
--! 42601 at 26: invalid Unicode escape character at or near "'!!'"

select U&'a!0061' uescape
--! 42601 at 25: UESCAPE must be followed by a simple string literal at end of input

select U&'a' 'b' 3 3
--! 42601 at 13: syntax error at or near "'b'"

select 1 U&'x' uescape '!'
--! 42601 at 9: syntax error at or near "U&'x' uescape '!'"

select 1 U&"x" uescape '!' 4
--! 42601 at 27: syntax error at or near "4"

select 123abc
--! 42601 at 7: trailing junk after numeric literal at or near "123abc"

select 0x1F
--> SELECT 31

select 1.5e+
--! 42601 at 7: trailing junk after numeric literal at or near "1.5e+"

select 1.5e
--! 42601 at 7: trailing junk after numeric literal at or near "1.5e"

select 1..2
--! 42601 at 8: syntax error at or near ".."

select 1.a
--! 42601 at 7: trailing junk after numeric literal at or near "1.a"

select 1.5.6
--! 42601 at 10: syntax error at or near ".6"

select 1e5x
--! 42601 at 7: trailing junk after numeric literal at or near "1e5x"

select .5e3, 5., 5.e3, 1e-3
--> SELECT .5e3, 5., 5.e3, 1e-3

select $1a
--! 42601 at 7: trailing junk after parameter at or near "$1a"

select $99999999999
--> SELECT $4294967295

select 99999999999999999999 9
--! 42601 at 28: syntax error at or near "9"

select ""
--! 42601 at 7: zero-length delimited identifier at or near """"

select U&""
--! 42601 at 7: zero-length delimited identifier at or near "U&"""

select "abc
--! 42601 at 7: unterminated quoted identifier at or near ""abc"

select $a$ abc
--! 42601 at 7: unterminated dollar-quoted string at or near "$a$ abc"

select $a$ b $a$ c d
--! 42601 at 19: syntax error at or near "d"

select $$ a $$ 'b' 'c'
--! 42601 at 15: syntax error at or near "'b'"

select $a
--! 42601 at 7: syntax error at or near "$"

select $é$ x $é$ é ü
--! 42601 at 22: syntax error at or near "ü"

select $1$2
--! 42601 at 9: syntax error at or near "$2"

select a$1 $2
--! 42601 at 11: syntax error at or near "$2"

select /* a /* b */ 
--! 42601 at 7: unterminated /* comment at or near "/* a /* b */"

select /* a /* b */ */ 1 2
--! 42601 at 25: syntax error at or near "2"

select \ 3
--! 42601 at 7: syntax error at or near "\"

select {
--! 42601 at 7: syntax error at or near "{"

select 1 a b ]
--! 42601 at 11: syntax error at or near "b"

select a 'b' 'c'
--! 42601 at 13: syntax error at or near "'c'"

select a 'b' -- x
 'c' d e
--! 42601 at 25: syntax error at or near "e"

select 'a' /* x */
 'b'
--! 42601 at 20: syntax error at or near "'b'"

select b'12' 3
--! 42601 at 13: syntax error at or near "3"

select b'12
--! 42601 at 7: unterminated bit string literal at or near "b'12"

select x'12
--! 42601 at 7: unterminated hexadecimal string literal at or near "x'12"

select n'12
--! 42601 at 8: unterminated quoted string at or near "'12"

select 1 @@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@ 2
--! 42601 at 9: operator too long at or near "@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@"

select 1 as with time
--! 42601 at 12: syntax error at or near "with"

select a; selec
--! 42601 at 10: syntax error at or near "selec"

selec 'abc
--! 42601 at 0: syntax error at or near "selec"

select 1 1 not 'abc
--! 42601 at 9: syntax error at or near "1"

select 1 as x not 'abc
--! 42601 at 18: unterminated quoted string at or near "'abc"

select N'abc' x y
--! 42601 at 16: syntax error at or near "y"

select a.b..c
--! 42601 at 10: syntax error at or near ".."

select U&"a" x y
--! 42601 at 15: syntax error at or near "y"

select é ü ö
--! 42601 at 13: syntax error at or near "ö"

select a +-1, a <-1, a @-1, a*-1, a ?- 1, a !=-1
--> SELECT a + -1, a < -1, a @- 1, a * (-1), a ?- 1, a !=- 1

select a -- b
--> SELECT a

select a <> b, a != b, a => b
--! 42601 at 25: syntax error at or near "=>"

select a := b
--! 42601 at 9: syntax error at or near ":="

select 1 - - 1, 1 -+1, 1--1
--> SELECT 1 - -1, 1 - +1, 1

;;
--> 

;select 1;;select 2;
--> SELECT 1; SELECT 2

select 1;select 2 3 4
--! 42601 at 18: syntax error at or near "3"

select 'é' 'x' y
--! 42601 at 12: syntax error at or near "'x'"

select "a""b" "c d", "A".b
--> SELECT "a""b" AS "c d", "A".b

select E'\'' 1 2 3
--! 42601 at 13: syntax error at or near "1"

select 'a''b' 1 2 3
--! 42601 at 14: syntax error at or near "1"

select 1::"char"
--> SELECT 1::"char"

select 'a'	'b'
--! 42601 at 11: syntax error at or near "'b'"

select a`b
--> SELECT a ` b

select a ` b
--> SELECT a ` b

select a # b ~ c
--> SELECT a # b ~ c

select |/ 4, @ -5, ~ 1, !! 3
--> SELECT |/ 4, @ -5, ~ 1, !! 3

select 3 !
--! 42601 at 10: syntax error at end of input
