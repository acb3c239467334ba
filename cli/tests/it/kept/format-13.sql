-- What the kept data folder of format 13 holds: an archive with seal times, a marker, and the names of a rewound volume. Played once.
create table ledger (id int primary key);
insert into ledger values (1);
select clock_timestamp() as first \gset
insert into ledger values (2);
select clock_timestamp() as second \gset
insert into ledger values (3);
\setenv FIRST :first
\! "$SEXTANT" rewind main --to "$FIRST" --yes --data "$DATA"; sleep 5
\connect
create table moments as select :'first'::timestamptz as first, :'second'::timestamptz as second;
insert into ledger values (4);
\! "$SEXTANT" history keep main --name "end" --data "$DATA"
