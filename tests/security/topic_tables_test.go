package security

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// TestTopicTableNeedsNoGrant enables a table on a secured node. Its task reads the topic and the schemas, which the
// connectors of users cannot.
func TestTopicTableNeedsNoGrant(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write := func(name string, lines ...string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(strings.Join(lines, "\n")), 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	registry, worker := "http://"+ports.Address(t), "http://"+ports.Address(t)
	connect := write("connect.properties", "listeners="+worker, "moldau.tables.warehouse="+filepath.Join(dir, "tables"))
	services := "registry=" + write("registry.properties", "listeners="+registry) + ",connect=" + connect
	l := &lake{sharedNode: startSharedNode(t, "--with", services), workers: []string{worker}}
	l.succeeds("root", "topic create salaries -c moldau.table.enable=true -c moldau.table.commit.ms=100")
	l.succeeds("root", "acl add --allow alice --operation read --topic salaries")
	schema := write("s.avsc", `{"type":"record","name":"R","fields":[{"name":"cents","type":"int"}]}`)
	wait.For(t, waitTimeout, func() error {
		out, err := l.run("root", "schema register salaries-value "+schema+" --registry "+registry)
		return wait.Expect(err == nil, "%s", out)
	})
	record := &kgo.Record{Topic: "salaries", Value: []byte{0, 0, 0, 0, 1, 2}}
	if err := l.client("root").ProduceSync(t.Context(), record).FirstErr(); err != nil {
		t.Fatal(err)
	}
	wait.For(t, waitTimeout, func() error {
		out, _ := l.run("alice", l.connect("table list")) // the output tells the cause
		hasRow := regexp.MustCompile(`topics.salaries +salaries +RUNNING +1 .* 0 `).MatchString(out)
		return wait.Expect(hasRow, "%s", out)
	})
	secret := write("secret.avsc", `{"type":"record","name":"S","fields":[{"name":"layoff","type":"int"}]}`)
	l.succeeds("root", "schema register plans-value "+secret+" --registry "+registry)
	foreign := &kgo.Record{Topic: "salaries", Value: []byte{0, 0, 0, 0, 2, 2}}
	if err := l.client("root").ProduceSync(t.Context(), foreign).FirstErr(); err != nil {
		t.Fatal(err)
	}
	l.await("alice", "/tables", "topics.salaries lacks invalid records")
	const path = "/iceberg/v1/namespaces/topics/tables/salaries"
	l.await("alice", path, `"name":"cents"`)
	l.await("bob", path, "404")
	l.await("bob", "/tables", "200 []")
	l.await("root", "/metrics", `moldau_connect_table_rows{table="topics.salaries"} 1`)
	for _, user := range []string{"bob", ""} {
		if metrics := l.call(0, user, "GET", "/metrics"); strings.Contains(metrics, "salaries") {
			t.Errorf("the metrics reveal the table to %q", user)
		}
	}
	sink := write("sink.properties", "name=mine", "connector.class=iceberg-sink",
		"topics=salaries", "iceberg.tables=a.b")
	l.fails("root", l.connect("connector create "+sink), "moldau-connect-1")
}
