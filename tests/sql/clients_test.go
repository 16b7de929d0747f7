package sql

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/tests/confluent"
)

// The unmodified Python and npm clients for ksqlDB run statements, inserts, pull queries and push
// queries.
func TestCommunityClients(t *testing.T) {
	peer.Heavy(t)
	n := startNode(t)
	for name, command := range map[string]func(t *testing.T, url string) *exec.Cmd{
		"python": func(t *testing.T, url string) *exec.Cmd {
			return exec.Command(confluent.KSQL(t), filepath.Join("testdata", "clients.py"), url)
		},
		"javascript": func(t *testing.T, url string) *exec.Cmd {
			return confluent.KSQLJavaScript(t, filepath.Join("testdata", "clients.cjs"), url)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := startServer(t, n.Kafka, "ksql.service.id="+name, "ksql.output.topic.name.prefix="+name)
			run(t, s, "CREATE STREAM clicks (page STRING KEY, n INT) WITH (KAFKA_TOPIC='"+name+"', VALUE_FORMAT='JSON', PARTITIONS=1);"+
				"CREATE TABLE totals AS SELECT page, SUM(n) AS total FROM clicks GROUP BY page; INSERT INTO clicks VALUES ('a', 1); INSERT INTO clicks VALUES ('a', 2);")
			awaitRows(t, s, "SELECT * FROM totals;", `["a",3]`)
			if out, err := command(t, s.URL).CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
		})
	}
}
