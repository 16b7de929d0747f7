package security

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/icebergpy"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const salariesPath = "/iceberg/v1/namespaces/hr/tables/pay"

// lake is a secured node with two workers, which write the topic salaries to the table hr.pay.
type lake struct {
	sharedNode
	workers []string
	rows    int
}

// call returns the status and the body of a response.
func (l *lake) call(worker int, user, method, path string) string {
	request, err := http.NewRequestWithContext(l.t.Context(), method, l.workers[worker]+path, nil)
	if err != nil {
		l.t.Fatal(err)
	}
	request.SetBasicAuth(user, "secret")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body) // the caller expects some content
	return fmt.Sprint(response.StatusCode, " ", strings.TrimSpace(string(body)))
}

func (l *lake) await(user, path, want string) {
	l.t.Helper()
	for worker := range l.workers {
		wait.Contains(l.t, waitTimeout, want, func() string { return l.call(worker, user, http.MethodGet, path) })
	}
}

func (l *lake) connect(command string) string { return command + " --connect " + l.workers[0] }

// produce writes one record to each partition, rounds times.
func (l *lake) produce(rounds int) {
	client := l.client("root", kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for i := range 2 * rounds {
		l.rows++
		record := &kgo.Record{Topic: privateTopic, Partition: int32(i % 2)}
		record.Value = fmt.Appendf(nil, `{"id":%d}`, l.rows)
		if err := client.ProduceSync(l.t.Context(), record).FirstErr(); err != nil {
			l.t.Fatal(err)
		}
	}
}

// awaitRows waits until the current snapshot has exactly the produced rows.
func (l *lake) awaitRows() {
	l.t.Helper()
	wait.For(l.t, waitTimeout, func() error {
		var table struct {
			Metadata struct {
				Snapshots []struct{ Summary map[string]string }
			}
		}
		response := l.call(1, "root", http.MethodGet, salariesPath)
		_ = json.Unmarshal([]byte(strings.TrimPrefix(response, "200 ")), &table) // an error has no snapshots
		all := table.Metadata.Snapshots
		isComplete := len(all) > 0 && all[len(all)-1].Summary["total-records"] == fmt.Sprint(l.rows)
		return wait.Expect(isComplete, "want %d rows, got %.600s", l.rows, response)
	})
}

func (l *lake) awaitFailure(want string) {
	l.t.Helper()
	l.await("root", "/connectors/lake/status", want)
}

func startLake(t *testing.T) *lake {
	l := &lake{sharedNode: startSharedNode(t, node.SetFlags("transaction.state.log.num.partitions=1")...)}
	warehouse := filepath.Join(t.TempDir(), "tables")
	for range 2 {
		settings := append(scramLogin(), "offset.storage.partitions=1", "moldau.tables.warehouse="+warehouse)
		l.workers = append(l.workers, node.Service(t, "connect", l.Kafka, settings...))
	}
	if info, err := os.Stat(warehouse); err != nil || info.Mode()&0o007 != 0 {
		t.Errorf("other users can read the warehouse: %v, %v", info, err)
	}
	l.succeeds("root", "topic create "+privateTopic+" --partitions 2")
	l.succeeds("root", "acl add --allow alice --operation read --topic "+privateTopic)
	file := filepath.Join(t.TempDir(), "lake.properties")
	config := "name=lake connector.class=iceberg-sink tasks.max=2 value.converter.schemas.enable=false " +
		"restart.delay.max.ms=1000 iceberg.tables=hr.pay iceberg.control.commit.interval-ms=0 topics=" + privateTopic
	if err := os.WriteFile(file, []byte(strings.ReplaceAll(config, " ", "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	l.succeeds("root", l.connect("connector create "+file))
	return l
}

func TestBuiltinCatalog(t *testing.T) {
	t.Parallel()
	l := startLake(t)
	for range 8 {
		l.produce(2)
		l.awaitRows()
	}

	// bob receives the responses of an empty catalog.
	l.await("alice", salariesPath, `200 {"metadata-location"`)
	l.await("alice", "/iceberg/v1/namespaces", `200 {"namespaces":[["hr"]]}`)
	l.await("nobody", salariesPath, "401")
	for path, want := range map[string]string{
		"/iceberg/v1/namespaces": `200 {"namespaces":[]}`, "/iceberg/v1/namespaces/hr": "404",
		"/iceberg/v1/namespaces/hr/tables": "404", "/tables": "200 []",
		salariesPath: strings.ReplaceAll(l.call(0, "bob", http.MethodGet, salariesPath+"2"), "pay2", "pay"),
	} {
		if got := l.call(0, "bob", http.MethodGet, path); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}
	if out := l.succeeds("alice", l.connect("table list")); !strings.Contains(out, "hr.pay") {
		t.Errorf("alice's tables are %s", out)
	}
	l.fails("alice", l.connect("table drop hr.pay"), "connect-configs")
	l.fails("alice", l.connect("table recover"), "connect-configs")
	l.fails("root", l.connect("table drop hr.pay"), "stop or delete")
	t.Run("readers", func(t *testing.T) { l.readers(t) })

	// The catalog's topic is lost.
	admin := kadm.NewClient(l.client("root"))
	if _, err := admin.DeleteTopic(t.Context(), "_moldau-tables"); err != nil {
		t.Fatal(err)
	}
	l.succeeds("root", "topic create _moldau-tables --partitions 1 --config cleanup.policy=compact --if-not-exists")
	l.await("root", "/tables", "200 []")
	l.produce(1)
	l.awaitFailure("moldau table recover")
	if out := l.succeeds("root", l.connect("table recover")); out != "recovered hr.pay\n" {
		t.Errorf("got %s", out)
	}
	l.awaitRows()

	// The readers of a recreated topic do not see the earlier rows, and the table receives no more.
	if _, err := admin.DeleteTopic(t.Context(), privateTopic); err != nil {
		t.Fatal(err)
	}
	l.succeeds("root", "topic create "+privateTopic+" --partitions 2")
	l.await("alice", salariesPath, "404")
	l.rows = 0
	l.produce(1)
	l.awaitFailure("recreated")
	l.succeeds("root", l.connect("connector stop lake"))
	l.succeeds("root", l.connect("table drop hr.pay"))
	wait.For(t, waitTimeout, func() error {
		out, err := l.run("root", l.connect("connector offsets lake --reset"))
		return wait.Expect(err == nil, "%s", out)
	})
	l.succeeds("root", l.connect("connector resume lake"))
	l.awaitRows()
	l.await("alice", salariesPath, "200")
}

// readers signs in as docs/reference/iceberg-catalog.md describes.
func (l *lake) readers(t *testing.T) {
	peer.Heavy(t)
	python, uri := icebergpy.Find(t), l.workers[1]+"/iceberg"
	want := fmt.Sprintf("[(%d, %d)]", l.rows, l.rows*(l.rows+1)/2)
	header := "Basic " + base64.StdEncoding.EncodeToString([]byte("alice:secret"))
	if got := python.DuckDB(fmt.Sprintf(`ATTACH '' AS m (TYPE iceberg, ENDPOINT '%s',
		AUTHORIZATION_TYPE 'none', EXTRA_HTTP_HEADERS MAP {'Authorization': '%s'});
		SELECT count(*), sum(id) FROM m.hr.pay`, uri, header)); got != want {
		t.Errorf("DuckDB returns %s, want %s", got, want)
	}
	if got := python.Run(`import sys, pyiceberg.catalog
auth = {"type": "basic", "basic": {"username": "alice", "password": "secret"}}
table = pyiceberg.catalog.load_catalog("m", uri=sys.argv[1], auth=auth).load_table("hr.pay")
ids = table.scan().to_arrow()["id"].to_pylist()
print([(len(ids), sum(ids))])`, uri); got != want {
		t.Errorf("PyIceberg returns %s, want %s", got, want)
	}
}
