-- Run on `sextant dev --base-port 24600`.
create extension btree_gist;
create table rates (
    room int,
    valid daterange,
    price int constraint positive check (price > 0) not enforced,
    doubled int generated always as (price * 2),
    note text,
    notice interval,
    primary key (room, valid without overlaps)
);
insert into rates values (1, '[2027-01-01,2027-02-01)', -5, default, null, 'infinity');
alter table rates add constraint has_note not null note not valid;
create role clerk;
grant set on parameter log_statement to clerk;
