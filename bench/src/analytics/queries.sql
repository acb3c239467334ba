-- count
select count(*) from plays;
-- count_filtered
select count(*) from plays where campaign_id > 0 and not is_muted;
-- integer_sums
select sum(seconds), avg(startup_ms), sum(bytes), count(age) from plays;
-- float_sums
select sum(bitrate * watched), avg(bitrate), avg(loudness) from plays;
-- numeric_sums
select sum(revenue), avg(revenue * seconds), max(revenue) from plays;
-- extremes
select min(started), max(started), min(title), max(page) from plays;
-- deviations
select device, stddev(bitrate), var_pop(startup_ms) from plays group by 1 order by 1;
-- many_sums
select sum(width * 2), sum(height + 1), sum(seeks + stalls), sum(seconds / 60), sum(resumed_at - seconds), sum(os), sum(tier), sum(age), sum(app_version), sum(bytes / 1024), sum(startup_ms % 100), sum(city_id) from plays;
-- distinct_viewers
select count(distinct viewer_id) from plays;
-- distinct_titles
select count(distinct title) from plays;
-- distinct_by_country
select country, count(distinct viewer_id) from plays group by 1 order by 2 desc, 1 limit 10;
-- distinct_several
select channel_id, count(*), avg(watched), count(distinct video_id), count(distinct city_id) from plays group by 1 order by 2 desc, 1 limit 10;
-- distinct_by_search
select search, count(distinct address) from plays where search <> '' group by 1 order by 2 desc, 1 limit 10;
-- distinct_rows
select distinct device, lang, tier from plays order by 1, 2, 3;
-- campaigns
select campaign_id, count(*), sum(revenue) from plays where campaign_id > 0 group by 1 order by 1;
-- remainder_key
select video_id % 10, count(*), sum(bitrate), max(title) from plays group by 1 order by 1;
-- models
select os, model, count(*), bool_or(is_live) from plays where model <> '' group by 1, 2 order by 3 desc, 1, 2 limit 10;
-- top_searches
select search, count(*) from plays where search <> '' group by 1 order by 2 desc, 1 limit 10;
-- top_viewers
select viewer_id, sum(seconds) from plays group by 1 order by 2 desc, 1 limit 10;
-- top_pages
select page, count(*) from plays group by 1 order by 2 desc, 1 limit 10;
-- viewer_devices
select viewer_id, device, count(*) from plays group by 1, 2 order by 3 desc, 1, 2 limit 10;
-- viewer_hours
select viewer_id, extract(hour from started), edge, count(*) from plays group by 1, 2, 3 order by 4 desc, 1, 2, 3 limit 10;
-- unique_groups
select play_id, address, count(*), sum(stalls), avg(height) from plays group by 1, 2 order by 3 desc, 1 limit 10;
-- long_visits
select count(*), max(total) from (select visit_id, sum(seconds) as total from plays group by 1 having sum(seconds) > 6000) v;
-- one_viewer
select play_id, title from plays where viewer_id = 7046029254011 order by 1;
-- like_count
select count(*) from plays where page like '%shorts%';
-- like_groups
select edge, min(page), max(title), count(*) from plays where title like '%Cooking%' and page not like '%/live/%' group by 1 order by 4 desc, 1 limit 10;
-- ilike_count
select count(*) from plays where search ilike '%TO AB%';
-- latest_rows
select * from plays where page like '%live%' order by started desc, play_id limit 10;
-- first_searches
select search from plays where search <> '' order by search limit 10;
-- top_computed
select play_id, bitrate * watched from plays order by 2 desc, 1 limit 100;
-- text_lengths
select channel_id, avg(length(title)), count(*) from plays group by 1 having count(*) > 20 order by 2 desc, 1 limit 20;
-- regexp_key
select regexp_replace(origin, '^https://([a-z0-9]+)[.].*$', '\1'), count(*), max(origin) from plays where origin <> '' group by 1 order by 2 desc, 1 limit 20;
-- function_keys
select upper(device), split_part(page, '/', 4), count(*) from plays group by 1, 2 order by 1, 2;
-- case_key
select case when age is null then 'unknown' when age < 30 then 'young' else 'older' end, coalesce(failure, 'none'), count(*), sum(case when seconds > 0 then bytes / seconds end) from plays group by 1, 2 order by 1, 2;
-- histogram
select floor(bitrate / 500), count(*), avg(watched) from plays group by 1 order by 1;
-- hourly
select date_trunc('hour', started), count(*), count(*) filter (where is_finished), avg(startup_ms) from plays group by 1 order by 1 limit 48;
-- weekdays
select extract(dow from play_date), tier, sum(revenue) from plays group by 1, 2 order by 1, 2;
-- week_titles
select title, count(*) from plays where play_date between '2026-03-01' and '2026-03-07' and not is_autoplay and country in ('AA', 'BC', 'DE', 'FG') group by 1 order by 2 desc, 1 limit 10;
-- deep_page
select origin, width, count(*) from plays where tier = 1 and stalls = 0 group by 1, 2 order by 3 desc, 1, 2 limit 10 offset 1000;
