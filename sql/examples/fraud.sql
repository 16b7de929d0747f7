-- Fraud detection: bursts of payments, and cards that are used in two countries within a minute.
SET 'auto.offset.reset' = 'earliest';

CREATE STREAM payments (card STRING KEY, id INT, channel STRING, country STRING, amount DECIMAL(9, 2), ts BIGINT)
  WITH (KAFKA_TOPIC = 'payments', VALUE_FORMAT = 'JSON', PARTITIONS = 2, TIMESTAMP = 'ts');

CREATE TABLE bursts AS
  SELECT card, COUNT(*) AS attempts, SUM(amount) AS total
  FROM payments WINDOW TUMBLING (SIZE 1 MINUTE, GRACE PERIOD 1 DAY)
  GROUP BY card
  HAVING COUNT(*) >= 4;

-- Subqueries share the watermarks of their query. Streams that other queries write would not.
CREATE STREAM impossible_travel AS
  WITH withdrawals AS (SELECT * FROM payments WHERE channel = 'atm'),
    purchases AS (SELECT * FROM payments WHERE channel = 'shop')
  SELECT w.card AS card, w.id AS withdrawal, p.id AS purchase
  FROM withdrawals w JOIN purchases p WITHIN 1 MINUTE GRACE PERIOD 1 DAY ON w.card = p.card
  WHERE w.country <> p.country;
