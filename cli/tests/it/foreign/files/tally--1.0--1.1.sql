drop function old();
create view totals as select sum(n) from tallies;
