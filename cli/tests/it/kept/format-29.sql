-- Run on `sextant dev --base-port 24400 --log-file-bytes 8388608`.
create table notes (id int primary key, body text);
insert into notes values (1, 'one'), (2, 'two');
-- `sextant clone main --to copied --copy --no-endpoint`. An engine named "copier" served that volume until the archive
-- had its `copied-LSN`, and was stopped. A replica of main named "lost" was killed, and `sextant health` reported it.
