CREATE TABLE large (id int PRIMARY KEY, doc text, n int); ALTER TABLE large ALTER doc SET STORAGE EXTERNAL;
CREATE TABLE limits (id int PRIMARY KEY, n numeric(6,2), stamp timestamp, zoned timestamptz, span interval);
CREATE TABLE people (id int PRIMARY KEY, card text, note text, photo bytea, email text, phone varchar(12));
CREATE TABLE shard_1 (id int PRIMARY KEY, v text);
CREATE TABLE signals (id varchar(42) PRIMARY KEY, type varchar(32) NOT NULL, data text);
INSERT INTO large VALUES (1, repeat('x', 2100), 1);
INSERT INTO limits VALUES (1, 'NaN', 'infinity', '-infinity', '1 year 2 months 3 days 04:05:06.789');
INSERT INTO people VALUES (1, '4111', 'žluťoučký', '\x0102030405', 'ana@example.com 🐴', '555 1234'), (2, NULL, NULL, NULL, NULL, NULL);
INSERT INTO shard_1 VALUES (1, 'a');
