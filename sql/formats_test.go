package sql_test

import (
	"fmt"
	"strings"
	"testing"
)

// startWithNulls returns a server whose stream items has an empty string and a row of NULLs.
func startWithNulls(t *testing.T) server {
	c := newCluster(t)
	s := c.start()
	s.run("CREATE STREAM items (k STRING KEY, g STRING, n INT) " +
		"WITH (KAFKA_TOPIC='items', VALUE_FORMAT='JSON', PARTITIONS=1);")
	c.write("items", "a", `{"g":"x","n":1}`)
	c.write("items", "b", `{"g":"","n":3}`)
	c.write("items", "c", `{}`)
	return s
}

const (
	itemMaxima = " AS SELECT k, MAX(n) AS m FROM items GROUP BY k;"
	itemCounts = " AS SELECT g, COUNT(*) AS c FROM items GROUP BY g;"
)

func TestRowThatTheFormatCannotHoldStopsItsQuery(t *testing.T) {
	cases := []struct{ with, query, want string }{
		{"KEY_FORMAT='DELIMITED'", itemCounts, "the value in the column G; use KEY_FORMAT='JSON'"},
		{"VALUE_FORMAT='KAFKA'", itemMaxima, "NULL in the column M; use VALUE_FORMAT='JSON'"},
		{"WRAP_SINGLE_VALUE=false", itemMaxima, "NULL in the column M; use WRAP_SINGLE_VALUE=true"},
		{"VALUE_FORMAT='DELIMITED'", itemMaxima, "NULL in the column M; use VALUE_FORMAT='JSON'"},
		{
			"VALUE_FORMAT='DELIMITED'", " AS SELECT k, COUNT(*) AS c, MAX(g) AS g FROM items GROUP BY k;",
			"the value in the column G; use VALUE_FORMAT='JSON'",
		},
	}
	s := startWithNulls(t)
	for i, x := range cases {
		s.run(fmt.Sprintf("CREATE TABLE t%d WITH (%s)%s", i, x.with, x.query))
	}
	for i, x := range cases {
		s.awaitResponse(fmt.Sprintf("EXPLAIN CTAS_T%d_%d;", i, i+1), x.want)
	}
	s.run(s.printed("CTAS_T3_4", skippingRemedy))
	s.awaitRows("SELECT COUNT(*), SUM(m) FROM t3;", "[2,4]")
}

func TestProtobufResultKeepsNulls(t *testing.T) {
	s := startWithNulls(t)
	const table = "TABLE maxima WITH (VALUE_FORMAT='PROTOBUF_NOSR')" + itemMaxima
	s.run("CREATE " + table + "CREATE OR REPLACE " + table)
	s.run("CREATE TABLE least AS SELECT COUNT(*) AS c, MIN(m) AS m FROM maxima;")
	s.awaitRows("SELECT c, m FROM least;", "[3,1]")
}

func TestNullKeyOfAStreamReadsBack(t *testing.T) {
	s := startWithNulls(t)
	s.run("CREATE STREAM keyed WITH (KEY_FORMAT='DELIMITED') AS SELECT n, k FROM items PARTITION BY n;")
	s.awaitRows("SELECT k, n FROM keyed;", `["a",1] ["b",3] ["c",null]`)
}

func TestDeclaredSourceRecognizesTheNullKey(t *testing.T) {
	s := startWithNulls(t)
	const with = " WITH (KAFKA_TOPIC='COUNTS', VALUE_FORMAT='JSON');"
	s.run("CREATE TABLE counts" + itemCounts)
	s.run("CREATE STREAM changes (g STRING KEY, c BIGINT)" + with)
	s.run("CREATE TABLE declared (g STRING PRIMARY KEY, c BIGINT)" + with)
	s.awaitRows("SELECT c FROM changes WHERE g IS NULL;", "[1]")
	contains(t, s.rows("SELECT * FROM declared;"), "the key denotes NULL")
}

func TestInsertDoesNotAlterARow(t *testing.T) {
	s := newCluster(t).start()
	for name, x := range map[string]struct{ format, values, object, want string }{
		"texts":   {"DELIMITED", "('a', '', 1)", `{"k":"a","g":"","n":1}`, "cannot hold the value in the column G"},
		"numbers": {"PROTOBUF_NOSR", "('a', 'x', NULL)", `{"k":"a","g":"x"}`, "cannot hold NULL in the column N"},
	} {
		s.run(fmt.Sprintf("CREATE STREAM %s (k STRING KEY, g STRING, n INT) "+
			"WITH (KAFKA_TOPIC='%[1]s', VALUE_FORMAT='%s', PARTITIONS=1);", name, x.format))
		insert := "INSERT INTO " + name + " VALUES " + x.values + ";"
		s.rejects(insert, x.want, "SET 'moldau.sql.rules'='ksqldb'")
		body := fmt.Sprintf("{\"target\":%q}\n%s\n", name, x.object)
		_, text := s.read(s.Client.Post(s.URL+"/inserts-stream", typeDelimited, strings.NewReader(body)))
		contains(t, text, x.want)
		s.run("SET 'moldau.sql.rules'='ksqldb';" + insert)
		s.run("SET 'moldau.sql.strict'='true';" + insert)
		s.awaitRows("SELECT COUNT(*) FROM "+name+";", "[2]")
	}
}

func TestInsertDoesNotOmitAField(t *testing.T) {
	s := newCluster(t).start()
	s.run("CREATE STREAM points (p ARRAY<STRUCT<x INT>>) WITH (KAFKA_TOPIC='p', VALUE_FORMAT='JSON', PARTITIONS=1);")
	s.rejects("INSERT INTO points VALUES (ARRAY[STRUCT(x := 1, y := 2)]);", "has no field Y")
	s.run("INSERT INTO points VALUES (ARRAY[STRUCT(x := 1)]);")
}

func TestPullQueryOmitsASkippedRow(t *testing.T) {
	s := startWithNulls(t)
	s.run("CREATE TABLE latest (k STRING PRIMARY KEY, g STRING, n INT) " +
		"WITH (KAFKA_TOPIC='items', VALUE_FORMAT='JSON');")
	cases := []struct{ with, query, want string }{
		{"VALUE_FORMAT='KAFKA'", "SELECT k, n FROM latest", `["a",1] ["b",3]`},
		{"VALUE_FORMAT='DELIMITED', DEAD_LETTER_TOPIC='bad'", "SELECT * FROM latest", `["a","x",1] ["c",null,null]`},
		{"KEY_FORMAT='DELIMITED'", "SELECT g, COUNT(*) AS c FROM latest GROUP BY g", `["x",1] [null,1]`},
		{"WRAP_SINGLE_VALUE=false", "SELECT k, MAX(n) AS m FROM items GROUP BY k", `["a",1] ["b",3]`},
	}
	for i, x := range cases {
		s.run(fmt.Sprintf("SET 'moldau.sql.bad.records'='skip'; CREATE TABLE t%d WITH (%s) AS %s;", i, x.with, x.query))
	}
	for i, x := range cases {
		s.awaitRows(fmt.Sprintf("SELECT COUNT(*) FROM t%d;", i), "[2]") // reads the topic
		s.awaitRows(fmt.Sprintf("SELECT * FROM t%d;", i), x.want)
	}
}

func TestPullQueryNamesWhyItsTableStopped(t *testing.T) {
	s := startWithNulls(t)
	s.run("CREATE TABLE maxima WITH (VALUE_FORMAT='KAFKA')" + itemMaxima)
	const cause = "its query CTAS_MAXIMA_1 has failed: the query stopped at"
	await(t, cause, func() (string, bool) {
		got := s.rows("SET 'moldau.sql.pull.timeout.ms'='1'; SELECT * FROM maxima;")
		return got, strings.Contains(got, cause) && strings.Contains(got, "cannot hold NULL in the column M")
	})
}
