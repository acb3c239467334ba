-- Orders of a web shop, about 900 bytes each. Identifiers, amounts and times are pseudo-random, and equal on
-- every server.
INSERT INTO documents
SELECT g, jsonb_build_object(
    'id', md5('order' || g)::uuid,
    'created_at', timestamp '2026-01-01' + g * interval '7.013 seconds',
    'status', (ARRAY['pending', 'paid', 'shipped', 'delivered', 'returned'])[1 + r % 5],
    'customer', jsonb_build_object(
        'id', r % 1000003,
        'email', left(md5('mail' || r), 8) || '@example.com',
        'language', (ARRAY['en', 'de', 'fr', 'es'])[1 + r / 5 % 4],
        'newsletter', r % 3 = 0),
    'shipping_address', jsonb_build_object(
        'street', 1 + r % 211 || ' ' || (ARRAY['High', 'Station', 'Church', 'Park', 'Mill'])[1 + r / 7 % 5] || ' Road',
        'city', (ARRAY['Leeds', 'Hamburg', 'Lyon', 'Valencia', 'Turin', 'Utrecht', 'Porto'])[1 + r / 11 % 7],
        'postal_code', (10000 + r / 13 % 89999)::text),
    'payment', jsonb_build_object(
        'method', (ARRAY['card', 'invoice', 'transfer'])[1 + r / 17 % 3],
        'currency', 'EUR',
        'reference', left(md5('payment' || g), 12)),
    'items', (
        SELECT jsonb_agg(jsonb_build_object(
            'sku', 'SKU-' || r / i % 50021,
            'name', (ARRAY['Blue', 'Compact', 'Classic', 'Wireless', 'Organic'])[1 + r / i % 5] || ' '
                || (ARRAY['desk lamp', 'kettle', 'backpack', 'keyboard', 'towel', 'notebook'])[1 + r / i % 6],
            'quantity', 1 + r / i % 3,
            'unit_price', round(r / i % 19997 / 100.0, 2)))
        FROM generate_series(1, 1 + r / 19 % 5) i))
FROM (SELECT g, hashint4(g) & 2147483647 AS r FROM {series}) numbers
