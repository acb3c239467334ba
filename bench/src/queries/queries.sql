-- post_by_id: 4711
select * from posts where id = $1 limit 21

-- user_by_email: User77@example.org | 1
select * from users where email = $1 limit $2

-- user_by_email_ignoring_case: USER77@example.org
select id, name from users where lower(email) = lower($1)

-- users_by_id_array: {5,17,230,999,1500,2100,3333,4000}
select id, email from users where id = any ($1::int[]) order by id

-- first_page: 20
select id, slug from posts order by id desc limit $1

-- page_by_offset: 20 | 2000
select id, slug from posts order by id limit $1 offset $2

-- page_by_id: 15000
select id, slug from posts where id < $1 order by id desc limit 20

-- page_by_time_and_id: 1 | 2023-11-18 00:00+00 | 13000
select id, slug from posts where author_id = $1 and (created_at, id) < ($2, $3) order by created_at desc, id desc limit 20

-- page_by_expanded_cursor: 2023-11-18 00:00+00 | 13000
select id from posts where created_at < $1 or (created_at = $1 and id < $2) order by created_at desc, id desc limit 20

-- page_by_composite_key: 500 | 100
select * from follows where (follower_id, followee_id) > ($1, $2) order by follower_id, followee_id limit 50

-- page_with_optional_cursor: 20000
select id from posts where ($1::int is null or id > $1) order by id limit 20

-- page_with_tie_breaker: published
select id, slug from posts where status = $1 order by created_at desc, id desc limit 20

-- page_of_large_tenant: 1
select id, slug from posts where tenant_id = $1 order by id desc limit 20

-- page_of_small_tenant: 77
select id, name from users where tenant_id = $1 order by id desc limit 20

-- page_with_author: 20
select p.id, p.slug, u.name from posts p join users u on u.id = p.author_id order by p.id desc limit $1

-- page_with_three_joins: published
select p.id, u.name, t.name, m.name from posts p join users u on u.id = p.author_id join tenants t on t.id = p.tenant_id
left join users m on m.id = u.manager_id where p.status = $1 order by p.id desc limit 20

-- page_with_comment_counts: 20
select p.id, (select count(*) from comments c where c.post_id = p.id) from posts p where p.id > 1 order by p.id limit $1

-- page_with_annotated_counts: 20
select p.id, count(c.id) from posts p left join comments c on c.post_id = p.id where p.id > 1 group by p.id order by p.id limit $1

-- page_of_distinct_parents: 20
select distinct p.id from posts p join comments c on c.post_id = p.id where p.id > 1 order by p.id limit $1

-- page_with_nested_json: 77
select p.id, c.ids::text from posts p left join lateral (select jsonb_agg(id order by id) as ids from
(select id from comments where post_id = p.id order by id desc limit 3) x) c on true where p.id > $1 order by p.id limit 20

-- page_without_comments: 20
select id from posts p where not exists (select 1 from comments c where c.post_id = p.id) order by id desc limit $1

-- preload_comments: 11 | 12 | 13 | 14 | 15
select id, post_id, body from comments where post_id in ($1, $2, $3, $4, $5) order by id

-- preload_by_tuples: 1 | 2 | 5 | 7
select * from memberships where (user_id, group_id) in ((1, 0), (1, 7), ($1, $2), ($3, $4)) order by 1, 2

-- comments_of_popular_post: 1
select c.id, u.name from comments c join users u on u.id = c.user_id where c.post_id = $1 order by c.id desc limit 20

-- feed_by_join: 77
select p.id from posts p join follows f on f.followee_id = p.author_id where f.follower_id = $1 order by p.created_at desc, p.id desc limit 20

-- feed_by_subquery: 77
select id from posts where author_id in (select followee_id from follows where follower_id = $1) order by created_at desc, id desc limit 20

-- feed_by_exists: 77
select id from posts p where exists (select 1 from follows f where f.followee_id = p.author_id and f.follower_id = $1) order by id desc limit 20

-- feed_by_lateral: 77
select p.id from follows f, lateral (select id from posts where author_id = f.followee_id order by created_at desc, id desc limit 2) p
where f.follower_id = $1 order by p.id

-- feed_of_two_kinds: 20
select * from (select 'post' as kind, id, created_at from posts union all select 'event', id, at from events) x
order by created_at desc, kind, id limit $1

-- mutual_follows: 77
select count(*) from follows a join follows b on b.follower_id = a.followee_id where a.follower_id = $1

-- follows_in_either_direction: 77
select * from follows where follower_id = $1 or followee_id = $1 order by 1, 2

-- latest_post_of_each_author: {5,17,230,999}
select distinct on (author_id) author_id, id from posts where author_id = any ($1::int[]) order by author_id, created_at desc, id desc

-- top_comments_by_window: {11,12,13,14}
select id from (select id, row_number() over (partition by post_id order by id desc) as n from comments where post_id = any ($1::int[])) x
where n <= 2 order by id

-- search_by_prefix: post-1234%
select id from posts where slug like $1 order by id

-- search_by_concatenated_prefix: name123
select id from users where name like $1 || '%' order by id limit 10

-- search_by_either_column: User77@example.org | name700
select id from users where email = $1 or name = $2 order by id

-- search_with_optional_filters: null | 77 | null
select id from posts where ($1::text is null or status = $1) and ($2::int is null or author_id = $2) and ($3::int is null or score > $3) order by id

-- search_in_json: s42
select id from posts where attributes ->> 'source' = $1 order by id

-- search_by_rare_tag: tag77
select p.id from posts p join post_tags pt on pt.post_id = p.id join tags t on t.id = pt.tag_id where t.name = $1 order by p.id desc limit 20

-- search_by_common_tag: 1
select p.id from posts p join post_tags pt on pt.post_id = p.id where pt.tag_id = $1 order by p.id limit 20

-- search_through_left_joins: User77@example.org
select c.id, p.slug from comments c left join posts p on p.id = c.post_id left join users u on u.id = c.user_id where u.email = $1 order by c.id

-- search_with_unused_joins: 77
select p.id from posts p left join users u on u.id = p.author_id left join tenants t on t.id = p.tenant_id where p.tenant_id = $1 order by p.id limit 100

-- search_by_substring: %777%
select count(*) from users where email ilike $1

-- search_unreviewed: 50
select id from posts where reviewed_at is null order by id limit $1

-- search_by_time_range: 2023-11-16 00:00+00 | 2023-11-16 01:00+00
select id from posts where created_at >= $1 and created_at < $2 order by id

-- permission_check: 2 | 2024
select exists (select 1 from grants g join memberships m on m.group_id = g.group_id where m.user_id = $1 and g.post_id = $2)

-- permitted_posts: 77
select p.id from posts p where exists (select 1 from grants g join memberships m on m.group_id = g.group_id where g.post_id = p.id and m.user_id = $1)
order by p.id

-- permitted_by_subquery: 77
select id from posts where id in (select post_id from grants where group_id in (select group_id from memberships where user_id = $1)) order by id

-- own_or_permitted_posts: 77
select id from posts where author_id = $1 union select g.post_id from grants g join memberships m using (group_id) where m.user_id = $1 order by 1

-- chain_of_managers: 4711
with recursive chain as (select id, manager_id from users where id = $1
union all select u.id, u.manager_id from users u join chain on u.id = chain.manager_id) select id from chain order by id

-- all_reports: 77
with recursive team as (select id from users where id = $1 union all select u.id from users u join team on u.manager_id = team.id)
select count(*) from team

-- uniqueness_validation: User77@example.org | 77
select 1 from users where email = $1 and id <> $2 limit 1

-- next_job: queue1 | ready
select id from jobs where queue = $1 and state = $2 order by priority desc, run_at limit 1 for update skip locked

-- next_jobs_of_several_queues: {queue1,queue2} | 2030-01-01 00:00+00
select id from jobs where queue = any ($1::text[]) and state = 'ready' and run_at <= $2 order by priority desc, run_at limit 10

-- failed_jobs: failed
select id from jobs where state = $1 order by id desc limit 25

-- queue_lengths: ready
select queue, count(*) from jobs where state = $1 group by queue order by queue

-- newest_events: 20
select id from events order by at desc limit $1

-- events_of_a_user: 77
select id from events where user_id = $1 order by at desc limit 5

-- events_joined_from_a_user: User77@example.org
select e.id from users u join events e on e.user_id = u.id where u.email = $1 order by e.id

-- time_of_last_event: 2030-01-01 00:00+00
select max(at) from events where at < $1

-- events_by_kind: 2023-11-16 00:00+00 | 2023-11-17 00:00+00
select kind, count(*) from events where at >= $1 and at < $2 group by kind order by kind

-- posts_by_day: 2023-11-16 00:00+00 | 2023-11-19 00:00+00
select date_trunc('day', created_at at time zone 'UTC'), count(*), sum(score) from posts where created_at >= $1 and created_at < $2 group by 1 order by 1

-- count_of_small_tenant: 77
select count(*) from posts where tenant_id = $1

-- count_of_large_tenant: 1
select count(*) from posts where tenant_id = $1

-- counts_by_status: 77
select count(*) filter (where status = 'draft'), count(*) filter (where status = 'published') from posts where tenant_id = $1

-- highest_scores: published
select score from posts where status = $1 order by score desc limit 10

-- most_active_authors: 77
select author_id, count(*) from posts where tenant_id = $1 group by author_id order by 2 desc, 1 limit 10

-- users_by_plan: true
select t.plan, count(*) from users u join tenants t on t.id = u.tenant_id where u.is_active = $1 and u.deleted_at is null group by t.plan order by 1
