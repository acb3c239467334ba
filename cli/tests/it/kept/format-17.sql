-- The kept data folder of format 17 has a clone whose protection groups were added in a batch. It was started with --pages-per-pg 64.
-- After these statements: sextant clone main --to copy --copy, and an engine that ran until the clone had copied all pages.
create table wide as select g as n, repeat('x', 900) as filler from generate_series(1, 800) g;
