create table items (id int primary key, name text not null, price numeric, tags text[], doc jsonb);
--> statement-breakpoint
alter table items add at timestamptz;
