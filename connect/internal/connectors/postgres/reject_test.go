package postgres_test

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/internal/connectors/postgres"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// TestRejected checks that a row that cannot be converted is rejected individually, in a snapshot
// and while streaming. A year after 9999 is not a reason to reject a row.
func TestRejected(t *testing.T) {
	server := sdktest.Postgres(t)
	exec := connect(t, server)
	exec(`CREATE TABLE a (id int PRIMARY KEY, list int[], day date); INSERT INTO a VALUES (1, '{1}', '20260-01-02'), (2, '{{1},{2}}', NULL), (3, NULL, NULL), (4, '{{1},{2}}', NULL)`)
	b := sdktest.New(t, postgres.Source(), config(server, "snapshot.fetch.size", "2"))
	s := b.Open()
	defer s.Close()
	if got := texts(t, s.Read(2)); !strings.Contains(got, `{"id":1,"list":[1],"day":6680286}`) || !strings.Contains(got, `{"id":3}`) || len(b.Rejected) != 2 {
		t.Errorf("%d rows are rejected; got\n%s", len(b.Rejected), got)
	}
	exec(`INSERT INTO a VALUES (5, '{{1},{2}}', NULL), (6, NULL, NULL)`)
	if got := texts(t, s.Read(1)); !strings.Contains(got, `{"id":6} c`) || len(b.Rejected) != 3 {
		t.Errorf("%d rows are rejected; got\n%s", len(b.Rejected), got)
	}
}
