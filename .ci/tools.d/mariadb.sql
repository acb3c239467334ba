-- The database that pgloader moves, with the types and values that need a conversion.

CREATE DATABASE shop CHARACTER SET utf8mb4;
USE shop;
CREATE TABLE customers (
    id int unsigned AUTO_INCREMENT PRIMARY KEY,
    email varchar(100) NOT NULL UNIQUE,
    name varchar(60) NOT NULL DEFAULT '',
    active tinyint(1) NOT NULL DEFAULT 1,
    born date,
    joined datetime(6),
    channels set('mail', 'phone'),
    settings json,
    note mediumtext,
    FULLTEXT (note)
) COMMENT 'People who order';
CREATE TABLE orders (
    id bigint AUTO_INCREMENT PRIMARY KEY,
    customer_id int unsigned NOT NULL,
    state enum('new', 'paid') NOT NULL DEFAULT 'new',
    total decimal(10, 2) NOT NULL,
    changed timestamp NOT NULL DEFAULT CURRENT_TIMESTAMP ON UPDATE CURRENT_TIMESTAMP,
    KEY (customer_id, state),
    FOREIGN KEY (customer_id) REFERENCES customers (id) ON DELETE CASCADE
);
CREATE TABLE order_lines (
    order_id bigint,
    line smallint,
    weight double,
    label blob,
    PRIMARY KEY (order_id, line),
    FOREIGN KEY (order_id) REFERENCES orders (id) ON DELETE CASCADE
);
INSERT INTO customers VALUES
    (1, 'eve@example.org', 'Eve O''Neil', 1, '1990-05-17', '2024-02-29 12:00:00.123456', 'mail,phone',
        '{"row": 4}', 'two\nlines, a\ttab and a \\'),
    (2, 'li@example.org', 'Lí 李 ⛴ 🚢', 0, '0000-00-00', '0000-00-00 00:00:00', '', NULL, NULL);
INSERT INTO orders (customer_id, state, total)
    SELECT 1 + seq % 2, 1 + (seq % 3 = 0), seq / 4 FROM seq_1_to_20000;
INSERT INTO order_lines SELECT id, seq, id / 8, unhex(md5(id)) FROM orders, seq_1_to_2;
