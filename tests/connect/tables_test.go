package connect

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/icebergjvm"
	"github.com/moldau/moldau/internal/testkit/icebergpy"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// TestQueryTopicAsTable runs the commands and the queries of docs/how-to/query-a-topic-as-an-iceberg-table.md.
func TestQueryTopicAsTable(t *testing.T) {
	peer.Heavy(t)
	python := icebergpy.Find(t)
	s := newTableSite(t, node.Options{})
	root, err := node.Root()
	s.must(err)
	page, err := os.ReadFile(filepath.Join(root, "docs", "how-to", "query-a-topic-as-an-iceberg-table.md"))
	s.must(err)
	blocks := func(language string) (text string) {
		for _, m := range regexp.MustCompile("(?s)\n```"+language+"\n(.*?)```").FindAllSubmatch(page, -1) {
			text += string(m[1])
		}
		return strings.ReplaceAll(text, "http://127.0.0.1:8083", s.worker.URL)
	}
	s.run(blocks("sh"))
	if got := python.DuckDB(blocks("sql")); got != "[('coffee', 1), ('tea', 2)]" {
		t.Errorf("DuckDB returns %s", got)
	}
	if got := python.Run(blocks("python")); got != "[{'id': 1, 'item': 'tea'}, {'id': 3, 'item': 'tea'}]" {
		t.Errorf("Python prints %s", got)
	}

	s.produce("orders", "key=no schema")
	s.await("moldau table list", `errors.orders +orders +- +1 `)
	got := s.duckDB(python, `SELECT decode(key), decode(value), _kafka.offset, _kafka.headers[1].key
		FROM m.errors.orders WHERE error LIKE '%schema%' AND _kafka.timestamp > '2020-01-01'`)
	if got != "[('key', 'no schema', 3, 'h')]" {
		t.Errorf("the invalid records are %s", got)
	}
	if rows := icebergjvm.Start(t, s.worker.URL+"/iceberg").Run(t, "rows topics.orders"); len(rows) != 3 ||
		!strings.HasPrefix(rows[1], "2|coffee|null|Record(0, 1, 20") {
		t.Errorf("Java returns %q", rows)
	}
}

func (s *tableSite) duckDB(python icebergpy.Python, query string) string {
	const attach = "ATTACH '' AS m (TYPE iceberg, ENDPOINT '%s/iceberg', AUTHORIZATION_TYPE 'none'); %s"
	return python.DuckDB(fmt.Sprintf(attach, s.worker.URL, query))
}

// TestTopicTableSurvivesKills kills the worker while an append table in MinIO receives valid and invalid records and
// new columns. Each offset must then be in exactly one of the two tables.
func TestTopicTableSurvivesKills(t *testing.T) {
	peer.Heavy(t)
	python, minio := icebergpy.Find(t), sdktest.MinIO(t)
	if err := os.Mkdir(filepath.Join(minio.Dir, "lake"), 0o700); err != nil { // creates the bucket
		t.Fatal(err)
	}
	settings := []string{fmt.Sprint("moldau.tables.s3.endpoint=http://127.0.0.1:", minio.Port)}
	for setting := range strings.FieldsSeq("warehouse=s3://lake/w s3.path-style-access=true s3.access-key-id=test " +
		"s3.secret-access-key=secret-word client.region=us-east-1") {
		settings = append(settings, "moldau.tables."+setting)
	}
	s := newTableSite(t, node.Options{}, settings...)
	s.create("events", "-p 3")
	s.register("events-value", idField)
	const partitions = 3
	kills := 20
	if isMeasuring() {
		kills = 100
	}
	var valid, invalid int
	produce := func(column int) {
		var records []*kgo.Record
		for i := range 99 {
			value := strings.ReplaceAll(envelope(i), `"id"`, fmt.Sprintf(`"c%d"`, column))
			if i%10 == 0 {
				value, invalid = "no schema", invalid+1
			} else {
				valid++
			}
			record := &kgo.Record{Topic: "events", Partition: int32(i % partitions), Value: []byte(value)}
			records = append(records, record)
		}
		s.must(s.client.ProduceSync(t.Context(), records...).FirstErr())
	}
	for kill := range kills {
		before := s.run("moldau table list | awk '/^topics/ { print $4 }'")
		wait.True(t, waitTimeout, "a commit", func() bool {
			produce(kill)
			return s.run("moldau table list | awk '/^topics/ { print $4 }'") != before
		})
		for range kill % 20 {
			produce(kill)
		}
		s.must(s.worker.Process.Kill())
		s.worker = node.StartService(t, "connect", s.brokers, s.settings...)
	}
	s.awaitRows("events", valid, fmt.Sprintf(`errors.events +events +- +%d `, invalid))
	got := python.Run(`import sys, pyiceberg.catalog
keys = {"s3.access-key-id": "test", "s3.secret-access-key": "secret-word"}
catalog = pyiceberg.catalog.load_catalog("m", uri=sys.argv[1], **keys)
names = "topics.events", "errors.events"
tables = [catalog.load_table(name).scan().to_arrow()["_kafka"].to_pylist() for name in names]
print(*map(len, tables), len({(r["partition"], r["offset"]) for rows in tables for r in rows}))`,
		s.worker.URL+"/iceberg")
	if want := fmt.Sprint(valid, invalid, valid+invalid); got != want {
		t.Errorf("the valid, the invalid and the distinct records are %s, want %s", got, want)
	}
	t.Logf("after %d kills, the valid, the invalid and the distinct records are %s", kills, got)
}
