-- rails_find read simple,prepared
SELECT "users".* FROM "users" WHERE "users"."id" = :user LIMIT 1;

-- rails_find_by_email read simple,prepared
SELECT "users".* FROM "users" WHERE "users"."email" = 'user<user>@example.com' LIMIT 1;

-- rails_uniqueness read simple
SELECT 1 AS one FROM "users" WHERE "users"."email" = 'user<user>@example.com' AND "users"."id" != :other LIMIT 1;

-- rails_has_many read simple,prepared
SELECT "orders".* FROM "orders" WHERE "orders"."user_id" = :user ORDER BY "orders"."created_at" DESC LIMIT 10;

-- rails_preload read simple
SELECT "products".* FROM "products" WHERE "products"."id" IN (:product, :product2, :product3, :tenant);

-- rails_count read prepared
SELECT COUNT(*) FROM "orders" WHERE "orders"."user_id" = :user AND "orders"."state" = 'paid';

-- rails_through read simple,prepared
SELECT "products".* FROM "products" INNER JOIN "order_items" ON "products"."id" = "order_items"."product_id"
WHERE "order_items"."order_id" = :order;

-- rails_create write simple,prepared
BEGIN;
INSERT INTO "orders" ("user_id", "tenant_id", "state", "total") VALUES (:user, :tenant, 'cart', :product) RETURNING "id";
COMMIT;

-- rails_update_counters write prepared
UPDATE "users" SET "logins" = COALESCE("logins", 0) + 1, "updated_at" = now() WHERE "users"."id" = :user;

-- rails_upsert write simple
INSERT INTO "counters" ("name", "value") VALUES ('page<user>', 1)
ON CONFLICT ("name") DO UPDATE SET "value" = "counters"."value" + excluded."value" RETURNING "name";

-- rails_job_queue write prepared
INSERT INTO jobs (queue, arguments) VALUES ('mail', jsonb_build_object('user', :user::int));
DELETE FROM jobs WHERE id = (SELECT id FROM jobs WHERE queue = 'mail' AND run_at <= now() ORDER BY priority, run_at, id
    LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING arguments;

-- django_get read simple
SELECT "users"."id", "users"."tenant_id", "users"."email", "users"."name", "users"."is_active", "users"."preferences", "users"."created_at"
FROM "users" WHERE "users"."id" = :user LIMIT 21;

-- django_session read simple
SELECT "sessions"."session_key", "sessions"."data", "sessions"."expires_at" FROM "sessions"
WHERE ("sessions"."expires_at" > now() AND "sessions"."session_key" = 'key<user>') LIMIT 21;

-- django_select_related read simple
SELECT "orders"."id", "orders"."total", "orders"."state", "users"."id", "users"."email", "users"."name"
FROM "orders" INNER JOIN "users" ON ("orders"."user_id" = "users"."id") WHERE "orders"."id" = :order LIMIT 21;

-- django_page read simple
SELECT COUNT(*) AS "__count" FROM "users" WHERE ("users"."is_active" AND "users"."tenant_id" = :tenant);
SELECT "users"."id", "users"."name" FROM "users" WHERE ("users"."is_active" AND "users"."tenant_id" = :tenant)
ORDER BY "users"."id" ASC LIMIT 20 OFFSET 20;

-- django_annotate read simple
SELECT "orders"."id", SUM("order_items"."quantity") AS "items" FROM "orders"
LEFT OUTER JOIN "order_items" ON ("orders"."id" = "order_items"."order_id") WHERE "orders"."user_id" = :user GROUP BY "orders"."id";

-- django_exists read simple
SELECT "users"."id", EXISTS(SELECT 1 AS "a" FROM "orders" U0 WHERE U0."user_id" = ("users"."id") LIMIT 1) AS "has_orders"
FROM "users" WHERE "users"."id" = :user LIMIT 21;

-- django_save write simple
UPDATE "users" SET "name" = 'User <other>', "is_active" = true, "preferences" = '{"theme": <tenant>}'::jsonb WHERE "users"."id" = :user;

-- django_select_for_update write simple
BEGIN;
SELECT "products"."id", "products"."stock" FROM "products" WHERE "products"."id" = :product LIMIT 21 FOR UPDATE;
UPDATE "products" SET "stock" = ("products"."stock" - 1) WHERE "products"."id" = :product;
COMMIT;

-- django_savepoint write simple
BEGIN;
SAVEPOINT "s1";
INSERT INTO "events" ("tenant_id", "user_id", "kind") VALUES (:tenant, :user, 'login');
RELEASE SAVEPOINT "s1";
COMMIT;

-- django_bulk_create write simple
INSERT INTO "events" ("tenant_id", "user_id", "kind") VALUES <rows>;

-- prisma_find_unique read unnamed,prepared
SELECT "public"."users"."id", "public"."users"."email", "public"."users"."name" FROM "public"."users"
WHERE ("public"."users"."id" = :user AND 1=1) LIMIT :one OFFSET :zero;

-- prisma_include read unnamed,prepared
SELECT "public"."orders"."id", "public"."orders"."total" FROM "public"."orders" WHERE "public"."orders"."id" = :order LIMIT :one OFFSET :zero;
SELECT "public"."order_items"."id", "public"."order_items"."quantity" FROM "public"."order_items"
WHERE "public"."order_items"."order_id" IN (:order) OFFSET :zero;

-- prisma_relation_join read prepared
SELECT t1.id, t1.email, o.data FROM users AS t1 LEFT JOIN LATERAL (
    SELECT COALESCE(JSONB_AGG(data), '[]') AS data
    FROM (SELECT JSONB_BUILD_OBJECT('id', t2.id, 'total', t2.total) AS data FROM orders AS t2 WHERE t1.id = t2.user_id LIMIT 5) t3
) AS o ON true WHERE t1.id = :user LIMIT :one;

-- prisma_cursor read prepared
SELECT id, total FROM orders WHERE tenant_id = :tenant AND id >= (SELECT id FROM orders WHERE id = :order)
ORDER BY id ASC LIMIT 20 OFFSET :one;

-- prisma_aggregate read unnamed
SELECT COUNT(*), SUM("total") FROM (SELECT "total" FROM "orders" WHERE "user_id" = :user OFFSET :zero) AS "sub";

-- prisma_nested_create write prepared
BEGIN;
INSERT INTO orders (user_id, tenant_id, state, total) VALUES (:user, :tenant, 'cart', 0) RETURNING id AS made \gset
INSERT INTO order_items (order_id, product_id, quantity) VALUES (:made, :product, 1), (:made, :product2, 2);
SELECT id, total FROM orders WHERE id = :made LIMIT :one OFFSET :zero;
COMMIT;

-- prisma_update write unnamed
UPDATE "public"."sessions" SET "expires_at" = now() + interval '1 day' WHERE ("session_key" = 'key<user>' AND 1=1) RETURNING "session_key";

-- postgrest_public_read read unnamed,prepared
begin;
select set_config('search_path', 'public', true), set_config('role', 'web_anon', true), set_config('request.method', 'GET', true),
    set_config('request.jwt.claims', '{"tenant": <tenant>}', true);
with pgrst_source as (select products.* from products where products.id = :product)
select null::bigint as total_result_set, pg_catalog.count(t) as page_total, coalesce(json_agg(t), '[]') as body
from (select * from pgrst_source) t;
commit;

-- postgrest_policy_read read unnamed,prepared
begin;
select set_config('search_path', 'public', true), set_config('role', 'web_user', true), set_config('request.method', 'GET', true),
    set_config('request.jwt.claims', '{"tenant": <tenant>}', true);
with pgrst_source as (select orders.* from orders order by orders.id desc limit 10)
select null::bigint as total_result_set, pg_catalog.count(t) as page_total, coalesce(json_agg(t), '[]') as body
from (select * from pgrst_source) t;
commit;

-- postgrest_two_roles read prepared
begin;
select set_config('search_path', 'public', true), set_config('role', case :user % 2 when 0 then 'web_user' else 'web_anon' end, true), set_config('request.method', 'GET', true),
    set_config('request.jwt.claims', '{"tenant": <tenant>}', true);
with pgrst_source as (select products.* from products where products.sku = 'sku-<product>')
select null::bigint as total_result_set, pg_catalog.count(t) as page_total, coalesce(json_agg(t), '[]') as body
from (select * from pgrst_source) t;
commit;

-- postgrest_embed read prepared
begin;
select set_config('search_path', 'public', true), set_config('role', 'web_user', true), set_config('request.method', 'GET', true),
    set_config('request.jwt.claims', '{"tenant": <tenant>}', true);
with pgrst_source as (select orders.id, coalesce(items.list, '[]') as items from orders left join lateral (
    select json_agg(i) as list from (select quantity, product_id from order_items where order_id = orders.id) i
) items on true order by orders.id limit 5)
select null::bigint as total_result_set, pg_catalog.count(t) as page_total, coalesce(json_agg(t), '[]') as body
from (select * from pgrst_source) t;
commit;

-- postgrest_rpc read prepared
begin;
select set_config('search_path', 'public', true), set_config('role', 'web_user', true), set_config('request.method', 'GET', true),
    set_config('request.jwt.claims', '{"tenant": <tenant>}', true);
select order_count(:user);
commit;

-- postgrest_insert write prepared
begin;
select set_config('search_path', 'public', true), set_config('role', 'web_user', true), set_config('request.method', 'GET', true),
    set_config('request.jwt.claims', '{"tenant": <tenant>}', true);
with pgrst_source as (
    insert into events (tenant_id, user_id) select tenant_id, user_id
    from json_to_record('{"tenant_id": <tenant>, "user_id": 1}'::json) as body (tenant_id int, user_id bigint) returning 1
) select pg_catalog.count(*) from pgrst_source;
commit;

-- supabase_set_role read simple
begin;
set local role web_user;
select set_config('request.jwt.claims', '{"tenant": <tenant>}', true);
select id, total from orders where id = :order;
commit;
