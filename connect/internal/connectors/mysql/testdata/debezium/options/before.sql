CREATE TABLE orders (id int PRIMARY KEY, price decimal(8,2), d date, t time(3), dt datetime(3), bin varbinary(4), big bigint unsigned, paid tinyint(1), hidden int, card varchar(16), note varchar(10), email varchar(20));
INSERT INTO orders VALUES (1, -0.5, '2024-02-29', '01:02:03.004', '2024-02-29 01:02:03.004', x'00ff', 18446744073709551615, 1, 1, '1234', 'note', 'a@b.c');
CREATE TABLE items (id int PRIMARY KEY, name varchar(10) NOT NULL);
INSERT INTO items VALUES (1, 'a'), (2, 'b');
