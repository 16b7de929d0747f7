BEGIN; INSERT INTO people VALUES (3, '5500', 'abc', '\x01', 'eva@example.com', '1'); UPDATE shard_1 SET v = 'b'; DELETE FROM people WHERE id = 1; COMMIT;
UPDATE large SET n = 2;
UPDATE shard_1 SET id = 2;
BEGIN; INSERT INTO limits VALUES (2, 'NaN', '-infinity', 'infinity', '-1 day'); SELECT pg_logical_emit_message(true, 'outbox', 'hello'); SELECT pg_logical_emit_message(true, 'private', 'secret'); COMMIT;
SELECT pg_logical_emit_message(false, 'audit', 'outside');
INSERT INTO signals VALUES ('1', 'execute-snapshot', '{"data-collections": ["public.people"], "additional-conditions": [{"data-collection": "public.people", "filter": "id > 2"}]}');
