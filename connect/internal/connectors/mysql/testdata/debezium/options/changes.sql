-- mysql: SET binlog_rows_query_log_events = ON;
BEGIN;
UPDATE orders SET price = 10, paid = 0;
INSERT INTO items VALUES (3, 'c'), (4, 'd');
DELETE FROM orders;
COMMIT;
UPDATE items SET name = 'e' WHERE id = 4;
TRUNCATE TABLE items;
INSERT INTO items VALUES (5, 'the end');
