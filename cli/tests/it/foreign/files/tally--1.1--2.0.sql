alter table tallies add note text;
