package postgres_test

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/internal/connectors/postgres"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// TestLargeUnchanged checks that a large value that an UPDATE did not change is taken from the old
// row if the WAL has it. Otherwise the event has the placeholder, even in an array. A value whose
// type cannot hold the placeholder is queried.
func TestLargeUnchanged(t *testing.T) {
	server := sdktest.Postgres(t)
	exec := connect(t, server)
	exec(`CREATE TABLE a (id int PRIMARY KEY, title text, body text, tags text[] NOT NULL, counts int[], sizes numeric[] NOT NULL);
		ALTER TABLE a ALTER body SET STORAGE EXTERNAL, ALTER tags SET STORAGE EXTERNAL, ALTER counts SET STORAGE EXTERNAL, ALTER sizes SET STORAGE EXTERNAL;
		INSERT INTO a VALUES (1, 'a', repeat('x', 9000), ARRAY[repeat('y', 9000)], array_fill(7, ARRAY[3000]), array_fill(7.5, ARRAY[3000]))`)
	s := sdktest.New(t, postgres.Source(), config(server, "unavailable.value.placeholder", "AB")).Open()
	defer s.Close()
	s.Read(1)
	exec(`UPDATE a SET title = 'b'`)
	if got, want := texts(t, s.Read(1)), `{"id":1,"title":"b","body":"AB","tags":["AB"],"counts":[65,66],"sizes":[{"scale":1,"value":"Sw=="},`; !strings.Contains(got, want) {
		t.Errorf("got\n%.300s\nwant\n%s", got, want)
	}
	exec(`ALTER TABLE a REPLICA IDENTITY FULL; UPDATE a SET title = 'c'`)
	if got := texts(t, s.Read(1)); strings.Contains(got, `"AB"`) || strings.Count(got, strings.Repeat("x", 9000)) != 2 || strings.Count(got, strings.Repeat("y", 9000)) != 2 {
		t.Errorf("with the whole old row comes\n%.300s", got)
	}
}

// An update of the key becomes a delete and an insert. Consumers have no earlier value under the new
// key, so the insert must not have the placeholder.
func TestLargeUnchangedWithNewKey(t *testing.T) {
	server := sdktest.Postgres(t)
	exec := connect(t, server)
	exec(`CREATE TABLE a (id int PRIMARY KEY, body text); ALTER TABLE a ALTER body SET STORAGE EXTERNAL; INSERT INTO a VALUES (1, repeat('x', 9000))`)
	s := sdktest.New(t, postgres.Source(), config(server)).Open()
	defer s.Close()
	s.Read(1)
	exec(`UPDATE a SET id = 2`)
	if got := texts(t, s.Read(3)); !strings.Contains(got, `{"id":2,"body":"`+strings.Repeat("x", 9000)) {
		t.Errorf("got\n%.600s", got)
	}
}
