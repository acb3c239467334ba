-- The abbreviation of a time zone is never a format, and can be long.
set timezone = '<%s%n%s>-2';
--> SET

select right(timeofday(), 6), to_char(timestamptz '2020-01-01 00:00+00', 'TZ tz');
--> %S%N%S|%S%N%S %s%n%s

select length(set_config('timezone', '<' || repeat('Z', 200) || '>-2', false));
--> 204

select length(to_char(timestamptz '2020-01-01 00:00+00', 'YYYY')), timestamptz '2020-01-01 00:00+00';
--> 4|2020-01-01 02:00:00+02

do $$begin perform to_char(now(), 'TZtz'), timeofday(); exception when datetime_field_overflow then null; end$$;
--> DO

reset timezone;
--> RESET
