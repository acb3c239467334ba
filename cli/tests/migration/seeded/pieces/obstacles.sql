-- Objects because of which `start` must refuse, and name the `cause`.

-- # unsupported-type
create type mood_range as range (subtype = mood);
create table phases (id int primary key, moods mood_range);
-- cause: mood_range

-- # violated-check
create table debts (n int primary key);
insert into debts values (-1);
alter table debts add constraint no_debts check (n > 0) not valid;
-- cause: no_debts

-- # replica-trigger
create trigger fires_again before update on items for each row execute function suppress_redundant_updates_trigger();
alter table items enable always trigger fires_again;
-- cause: fires_again
