-- Ids of transactions, and which of them a statement sees.
select '12:18:14,16'::pg_snapshot, pg_snapshot_xmin('12:18:14,16'), pg_snapshot_xmax('12:18:14,16');
--> 12:18:14,16|12|18

select pg_snapshot_xip('12:18:14,16');
--> 14
--> 16

select n, pg_visible_in_snapshot(n::text::xid8, '12:18:14,16') from generate_series(11, 18) n;
--> 11|t
--> 12|t
--> 13|t
--> 14|f
--> 15|t
--> 16|f
--> 17|t
--> 18|f

select '12:13:14'::pg_snapshot;
--! 22P02 invalid input syntax for type pg_snapshot: "12:13:14"

select '31:12:'::pg_snapshot;
--! 22P02 invalid input syntax for type pg_snapshot: "31:12:"

select txid_visible_in_snapshot(13, '12:13:'), txid_snapshot_xmin('12:13:'), '12:16:14,14'::txid_snapshot;
--> f|12|12:16:14

select '18446744073709551615'::xid8, '0'::xid8 < '18446744073709551615'::xid8, '7'::xid8 = '7'::xid8;
--> 18446744073709551615|t|t

select '4294967301'::xid8::xid;
--> 5

select pg_current_xact_id_if_assigned() is null, txid_current_if_assigned() is null;
--> t|t

begin;
--> BEGIN

select pg_current_xact_id() = pg_current_xact_id(), pg_current_xact_id()::text = txid_current()::text;
--> t|t

select pg_current_xact_id_if_assigned() = pg_current_xact_id();
--> t

select pg_xact_status(pg_current_xact_id()), txid_status(txid_current());
--> in progress|in progress

select pg_visible_in_snapshot(pg_current_xact_id(), pg_current_snapshot());
--> f

commit;
--> COMMIT

select pg_snapshot_xmin(pg_current_snapshot()) <= pg_snapshot_xmax(pg_current_snapshot());
--> t

-- Also run with partitions.
create table event (id int, written xid8 default pg_current_xact_id());
--> CREATE TABLE

insert into event values (1), (2);
--> INSERT 0 2

select count(distinct written), bool_and(pg_xact_status(written) = 'committed'),
  bool_and(written < pg_snapshot_xmin(pg_current_snapshot())) from event;
--> 1|t|t

create index on event (written);
--> CREATE INDEX

select id from event where written = (select max(written) from event) order by id;
--> 1
--> 2

select min(written) = max(written) from event;
--> t
