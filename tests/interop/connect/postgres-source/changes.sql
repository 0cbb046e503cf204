-- The changes that the source streams after its snapshot of tables.sql.
SET search_path = inventory, public;
BEGIN;
INSERT INTO customers (first_name, email) VALUES ('Anne', 'a@x');
UPDATE customers SET note = 'new' WHERE id = 1;
UPDATE customers SET note = note WHERE id = 1;
UPDATE customers SET id = 20 WHERE id = 2;
INSERT INTO ignored VALUES (2);
DELETE FROM customers WHERE id = 3;
COMMIT;
UPDATE numbers SET id = id;
UPDATE texts SET id = id;
UPDATE times SET id = id;
UPDATE arrays SET id = id;
UPDATE shapes SET id = id;
UPDATE functions SET id = id;
INSERT INTO defaults DEFAULT VALUES;
UPDATE required SET a = 2;
DELETE FROM required;

INSERT INTO toasted SELECT 1, 1, x, x::bytea, ARRAY[x], array_fill(1, '{600}'), hstore('k', x)
	FROM repeat('x', 2100) x;
UPDATE toasted SET n = 2;
ALTER TABLE toasted REPLICA IDENTITY FULL;
UPDATE toasted SET n = 3;

UPDATE regions SET code = 'b';
UPDATE regions SET id = 2;
DELETE FROM regions;

UPDATE keyless SET a = 2;
DELETE FROM keyless;
UPDATE indexed SET b = 'two';
UPDATE indexed SET a = 2;
DELETE FROM indexed;
INSERT INTO only_unique VALUES (2, 'two');
UPDATE "Odd name-1" SET "1st č" = 'two';
INSERT INTO parted VALUES (2);
COPY keyless FROM STDIN WITH (FORMAT csv);
3,three
4,four
\.
TRUNCATE keyless, indexed;

CREATE TABLE later (id int PRIMARY KEY, e mood);
INSERT INTO later VALUES (1, 'ok');
SELECT pg_logical_emit_message(true, 'outbox', 'in a transaction');
SELECT pg_logical_emit_message(false, 'audit', 'on its own');
INSERT INTO the_end VALUES (3);
