CREATE EXTENSION citext; CREATE EXTENSION hstore; CREATE EXTENSION ltree;
CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy');
CREATE DOMAIN small AS int CHECK (VALUE < 1000);
CREATE TABLE types (
	id int PRIMARY KEY, i2 smallint, i4 int NOT NULL DEFAULT 7, i8 bigint, r real, d double precision, n numeric(10,3), any_n numeric, m money, b boolean, o oid,
	c char(5), v varchar(10) DEFAULT 'x', t text, ci citext, by bytea, u uuid, j json, jb jsonb, x xml, h hstore, lt ltree, e mood, dom small,
	da date, ti time, ti3 time(3), tz timetz, ts timestamp, ts3 timestamp(3), tstz timestamptz, iv interval,
	ip inet, ci4 cidr, ma macaddr, ma8 macaddr8, b1 bit(1), b3 bit(3), vb bit varying(12), p point, sv tsvector,
	i4r int4range, i8r int8range, nr numrange, tsr tsrange, tzr tstzrange, dr daterange,
	ai int[], ab bigint[], at text[], an numeric(5,2)[], ats timestamp[], atz timestamptz[], ad date[], ae mood[], au uuid[], aj jsonb[], abo boolean[], av varchar(3)[], aip inet[]
);
INSERT INTO types VALUES (
	1, -2, 3, 4000000000, 1.5, 0.1, 1234567.891, 12345678901234567890.00123, 1234.5, true, 4000000000,
	'ab', 'žluť', E'line\nžluťoučký 🐴', 'CiTeXt', '\x00ff10', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '{"a": [1, null]}', '{"b":  2}', '<a>1</a>', 'a=>1, b=>NULL', 'Top.Science', 'ok', 12,
	'2024-02-29', '12:34:56.789012', '01:02:03.456', '12:34:56.789+02', '2024-02-29 12:34:56.789012', '2024-02-29 12:34:56.789', '2024-02-29 12:34:56.789012+05:30', '1 year 2 months 3 days 04:05:06.789',
	'192.168.0.1/24', '10.0.0.0/8', '08:00:2b:01:02:03', '08:00:2b:01:02:03:04:05', '1', '101', '10101', '(1.5,-2)', 'a fat cat',
	'[1,5)', '[1,5)', '[1.5,2.5)', '[2024-01-01 00:00,2024-01-02 00:00)', '[2024-01-01 00:00+00,2024-01-02 00:00+00)', '[2024-01-01,2024-01-02)',
	'{1,2,NULL}', '{1}', '{a,"b, c",NULL,"NULL"}', '{1.5,2}', '{2024-02-29 12:00:00}', '{2024-02-29 12:00:00+02}', '{2024-02-29}', '{sad,happy}', '{a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11}', '{"{\"a\": 1}"}', '{t,f}', '{abc}', '{10.0.0.1}'
);
INSERT INTO types (id) VALUES (2);
INSERT INTO types (id, i2, i8, r, d, n, any_n, m, da, ti, ts, tstz, iv, t, by, ai, p) VALUES
	(3, -32768, -9223372036854775808, 'NaN', '-Infinity', -0.001, -1e20, -0.01, '1582-10-04', '24:00:00', '0044-03-15 12:00:00 BC', '9999-12-31 23:59:59.999999+00', '-1 day -00:00:01', '', '', '{}', '(0,0)'),
	(4, 32767, 9223372036854775807, 3.4e38, 1e300, 9999999.999, 0, 0, '1969-12-31', '00:00:00', '1969-12-31 23:59:59.999999', '1969-12-31 23:59:59.999999+00', '0', 'a	b', '\x80', NULL, NULL);
CREATE TABLE whole (id int PRIMARY KEY, v text, n numeric(6,2) NOT NULL); ALTER TABLE whole REPLICA IDENTITY FULL;
CREATE TABLE nokey (v int);
CREATE TABLE pairs (b text, a int, v text, PRIMARY KEY (a, b));
CREATE TABLE large (id int PRIMARY KEY, doc text, n int); ALTER TABLE large ALTER doc SET STORAGE EXTERNAL;
INSERT INTO whole VALUES (1, 'one', 1); INSERT INTO nokey VALUES (1); INSERT INTO pairs VALUES ('x', 1, 'v'); INSERT INTO large VALUES (1, repeat('ž', 3000), 1);
