-- Also run with partitions.
create table t (id int primary key, c cidr, i inet, m macaddr, m8 macaddr8);
--> CREATE TABLE

insert into t values (1, '192.168.1', '192.168.1.226/24', '08:00:2b:01:02:03', '08:00:2b:01:02:03:04:05'), (2, '10', '10.1.2.3/8', '08002b010204', '08:00:2b:01:02:03'), (3, '10:23::8000/113', '10:23::ffff', '0800.2b01.0205', null), (4, '::ffff:1.2.3.4', '::4.3.2.1/24', null, null), (5, '192.168.1.0/26', '192.168.1.226', null, null);
--> INSERT 0 5

select * from t order by i;
--> 2|10.0.0.0/8|10.1.2.3/8|08:00:2b:01:02:04|08:00:2b:ff:fe:01:02:03
--> 1|192.168.1.0/24|192.168.1.226/24|08:00:2b:01:02:03|08:00:2b:01:02:03:04:05
--> 5|192.168.1.0/26|192.168.1.226|-|-
--> 4|::ffff:1.2.3.4/128|::4.3.2.1/24|-|-
--> 3|10:23::8000/113|10:23::ffff|08:00:2b:01:02:05|-

select id from t order by c, m, m8;
--> 2
--> 1
--> 5
--> 4
--> 3

insert into t (id, c) values (6, '192.168.1.2/30');
--! 22P02 invalid cidr value: "192.168.1.2/30"
--. DETAIL: Value has bits set to right of mask.

insert into t (id, i) values (6, '1234::1234::1234');
--! 22P02 invalid input syntax for type inet: "1234::1234::1234"

insert into t (id, m) values (6, '08:00:2b:01:02:0g');
--! 22P02 invalid input syntax for type macaddr: "08:00:2b:01:02:0g"

select id, host(i), text(i), i::text, family(i), abbrev(c), abbrev(i), broadcast(i), network(i), masklen(i), netmask(i), hostmask(i) from t order by id;
--> 1|192.168.1.226|192.168.1.226/24|192.168.1.226/24|4|192.168.1/24|192.168.1.226/24|192.168.1.255/24|192.168.1.0/24|24|255.255.255.0|0.0.0.255
--> 2|10.1.2.3|10.1.2.3/8|10.1.2.3/8|4|10/8|10.1.2.3/8|10.255.255.255/8|10.0.0.0/8|8|255.0.0.0|0.255.255.255
--> 3|10:23::ffff|10:23::ffff/128|10:23::ffff/128|6|10:23::8000/113|10:23::ffff|10:23::ffff|10:23::ffff/128|128|ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff|::
--> 4|::4.3.2.1|::4.3.2.1/24|::4.3.2.1/24|6|::ffff:1.2.3.4/128|::4.3.2.1/24|0:ff:ffff:ffff:ffff:ffff:ffff:ffff/24|::/24|24|ffff:ff00::|0:ff:ffff:ffff:ffff:ffff:ffff:ffff
--> 5|192.168.1.226|192.168.1.226/32|192.168.1.226/32|4|192.168.1.0/26|192.168.1.226|192.168.1.226|192.168.1.226/32|32|255.255.255.255|0.0.0.0

select id, i < c, i = c, i << c, i <<= c, i >> c, i >>= c, i && c from t order by id;
--> 1|f|f|f|t|f|t|t
--> 2|f|f|f|t|f|t|t
--> 3|f|f|t|t|f|f|t
--> 4|t|f|f|f|t|t|t
--> 5|f|f|f|f|f|f|f

select set_masklen(inet '192.168.1.5/24', 16), set_masklen(cidr '192.168.1.0/24', 16), set_masklen(inet '::1', -1), inet_same_family('::1', '1.1.1.1'), inet_merge('192.168.1.5/24', '192.168.2.5/24');
--> 192.168.1.5/16|192.168.0.0/16|::1|f|192.168.0.0/22

select set_masklen(inet '192.168.1.5/24', 33);
--! 22023 invalid mask length: 33

select inet_merge('::1', '1.1.1.1');
--! 22023 cannot merge addresses from different families

select ~ inet '192.168.1.6', inet '192.168.1.6' & inet '0.0.0.255', inet '192.168.1.6' | inet '0.0.0.255', inet '192.168.1.6' + 25, inet '192.168.1.43' - 36, inet '192.168.1.43' - inet '192.168.1.19', 5 + inet '1.1.1.1';
--> 63.87.254.249|0.0.0.6|192.168.1.255|192.168.1.31|192.168.1.7|24|1.1.1.6

select inet '255.255.255.255' + 1;
--! 22003 result is out of range

select inet '::1' & inet '1.1.1.1';
--! 22023 cannot AND inet values of different sizes

select inet '10.1.2.3/8'::cidr, cidr '10.0.0.0/8'::inet, '10.0.0.0/8'::text::cidr;
--> 10.0.0.0/8|10.0.0.0/8|10.0.0.0/8

select trunc(m), ~ m, m & 'ff:00:00:00:00:ff', m | 'ff:00:00:00:00:ff', m::macaddr8, trunc(m8), macaddr8_set7bit(m8), m < '08:00:2b:01:02:04' from t where id <= 2 order by id;
--> 08:00:2b:00:00:00|f7:ff:d4:fe:fd:fc|08:00:00:00:00:03|ff:00:2b:01:02:ff|08:00:2b:ff:fe:01:02:03|08:00:2b:00:00:00:00:00|0a:00:2b:01:02:03:04:05|t
--> 08:00:2b:00:00:00|f7:ff:d4:fe:fd:fb|08:00:00:00:00:04|ff:00:2b:01:02:ff|08:00:2b:ff:fe:01:02:04|08:00:2b:00:00:00:00:00|0a:00:2b:ff:fe:01:02:03|f

select m8::macaddr from t where id = 2;
--> 08:00:2b:01:02:03

select m8::macaddr from t where id = 1;
--! 22003 macaddr8 data out of range to convert to macaddr
--. HINT: Only addresses that have FF and FE as values in the 4th and 5th bytes from the left, for example xx:xx:xx:ff:fe:xx:xx:xx, are eligible to be converted from macaddr8 to macaddr.

create index on t (i);
--> CREATE INDEX

select id from t where i = '10.1.2.3/8';
--> 2
