package monitoring

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/deploy/monitoring"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/ports"
)

const scrapeTimeout = 3 * time.Minute

// TestAlerts uses promtool to validate the rules and to check that each alert fires.
func TestAlerts(t *testing.T) {
	promtool := peer.Program(t, "promtool")
	dir := export(t)
	for _, args := range [][]string{{"check", "config", "prometheus.yml"}, {"test", "rules", "alerts_test.yml"}} {
		cmd := exec.Command(promtool, args...)
		cmd.Dir = filepath.Join(dir, "prometheus")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("promtool %v: %v\n%s", args, err, out)
		}
	}
}

// TestOperatorAlerts checks the rules for the Kubernetes operator. A standby is enough, and the targets of deleted pods disappear.
func TestOperatorAlerts(t *testing.T) {
	const test = `rule_files: [rules.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="moldau-operator",instance="a"}', values: 1x4 0x20}
      - {series: 'up{job="moldau-operator",instance="b"}', values: 1x10 stale}
      - {series: 'process_start_time_seconds{job="moldau-operator",instance="a"}', values: 0x15 1 2 3x10}
      - {series: 'moldau_operator_deleted_topics{job="moldau-operator",instance="a"}', values: 0x15 1x10}
    promql_expr_test:
      - {eval_time: 10m, expr: ALERTS}
      - eval_time: 20m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="MoldauOperatorDown"}', value: 1}
          - {labels: '{alertname="MoldauOperatorRestarting"}', value: 1}
          - {labels: '{alertname="MoldauManagedTopicDeleted"}', value: 1}
`
	promtool, dir := peer.Program(t, "promtool"), t.TempDir()
	objects, err := os.ReadFile("../../deploy/operator/install/monitoring.yaml")
	if err != nil {
		t.Fatal(err)
	}
	rules := objects[strings.LastIndex(string(objects), "  groups:"):]
	if err := errors.Join(os.WriteFile(filepath.Join(dir, "rules.yml"), rules, 0o600), os.WriteFile(filepath.Join(dir, "test.yml"), []byte(test), 0o600)); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(promtool, "test", "rules", filepath.Join(dir, "test.yml")).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// export writes the files with `moldau monitoring export`.
func export(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if out, err := exec.Command(node.Binary(t), "monitoring", "export", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return dir
}

// TestDashboardsShowSomething checks that every dashboard expression returns data for a node under
// load, a console, a Connect worker and a cluster with racks.
func TestDashboardsShowSomething(t *testing.T) {
	prometheus := peer.Program(t, "prometheus")
	n := node.Start(t, node.Options{Flags: node.SetFlags("moldau.store.url=file://"+t.TempDir(), "group.initial.rebalance.delay.ms=0")})
	if out, err := exec.Command(node.Binary(t), "topic", "create", "tiered", "-c", "remote.storage.enable=true", "--brokers", n.Kafka).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	load(t, n.Kafka)
	console := node.Service(t, "console", n.Kafka, "moldau.console.refresh.ms=200", "schema.registry.url=", "connect.url=")
	dir, address := t.TempDir(), ports.Address(t)
	config := fmt.Sprintf("global: {scrape_interval: 1s}\nscrape_configs:\n- job_name: moldau\n  static_configs: [{targets: [%q, %q]}]\n- job_name: console\n  static_configs: [{targets: [%q]}]\n- job_name: connect\n  static_configs: [{targets: [%q]}]\n",
		n.HTTP, leaderAcrossRacks(t), strings.TrimPrefix(console, "http://"), strings.TrimPrefix(pipeline(t, n.Kafka), "http://"))
	config = strings.ReplaceAll(config, "]}]", "], labels: {cluster: a}}]")
	if err := os.WriteFile(filepath.Join(dir, "p.yml"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(prometheus, "--config.file="+filepath.Join(dir, "p.yml"), "--storage.tsdb.path="+filepath.Join(dir, "data"), "--web.listen-address="+address)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })

	missing := monitoring.Expressions("a")
	maps.DeleteFunc(missing, func(name string, _ []string) bool { return needsAllServices(name) })
	for end := time.Now().Add(scrapeTimeout); len(missing) > 0 && time.Now().Before(end); {
		for _, name := range slices.Sorted(maps.Keys(missing)) {
			missing[name] = slices.DeleteFunc(missing[name], func(expr string) bool { return results(address, expr) > 0 })
			if len(missing[name]) == 0 {
				delete(missing, name)
			}
		}
	}
	for name, exprs := range missing {
		t.Errorf("%s shows nothing: %v", name, exprs)
	}
}

// leaderAcrossRacks starts a cluster whose load replicates through the store. It returns the HTTP address of
// the load's leader.
func leaderAcrossRacks(t *testing.T) string {
	t.Helper()
	leader := node.StartRacked(t, node.SetFlags("moldau.store.url=file://"+t.TempDir(), "group.initial.rebalance.delay.ms=0")...).Node(1)
	out, err := exec.Command(node.Binary(t), "topic", "create", "load", "-c", "moldau.replication.path=store", "-c", "moldau.leader.racks=zone-1", "--brokers", leader.Kafka).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	load(t, leader.Kafka)
	return leader.HTTP
}

// needsAllServices reports whether TestSecuredCluster checks a panel.
func needsAllServices(panel string) bool {
	dashboard, _, _ := strings.Cut(panel, ":")
	return slices.Contains([]string{"Moldau / Services", "Moldau / SQL", "Moldau / Mirrors"}, dashboard)
}

// pipeline starts a worker that copies the changes of a PostgreSQL table to a file, and a topic to an Iceberg
// table. It returns the worker's URL.
func pipeline(t *testing.T, brokers string) string {
	t.Helper()
	db := sdktest.Postgres(t)
	worker := node.Service(t, "connect", brokers, "moldau.tables.warehouse="+filepath.Join(t.TempDir(), "tables"))
	for _, args := range []string{
		"topic create rows -c moldau.table.enable=true -c moldau.table.commit.ms=100", "produce rows",
	} {
		cmd := exec.Command(node.Binary(t), append(strings.Fields(args), "--brokers", brokers)...)
		cmd.Stdin = strings.NewReader("row\n")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	conn, err := pgx.Connect(t.Context(), fmt.Sprintf("host=127.0.0.1 port=%d user=postgres dbname=postgres", db.Port))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	if _, err := conn.Exec(t.Context(), "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)"); err != nil {
		t.Fatal(err)
	}
	for _, body := range []string{
		fmt.Sprintf(`{"name":"in","config":{"connector.class":"PostgresConnector","database.hostname":"127.0.0.1","database.port":"%d","database.user":"postgres","database.dbname":"postgres","topic.prefix":"db"}}`, db.Port),
		fmt.Sprintf(`{"name":"out","config":{"connector.class":"file-sink","topics":"db.public.t","file":%q}}`, filepath.Join(t.TempDir(), "out")),
	} {
		resp, err := http.Post(worker+"/connectors", "application/json", strings.NewReader(body))
		if err != nil || resp.Body.Close() != nil || resp.StatusCode != http.StatusCreated {
			t.Fatal(body, resp, err)
		}
	}
	return worker
}

// results returns the number of series that an expression yields.
func results(address, expr string) int {
	resp, err := http.Get("http://" + address + "/api/v1/query?query=" + url.QueryEscape(expr))
	if err != nil {
		return 0
	}
	defer resp.Body.Close()
	var response struct {
		Data struct {
			Result []any `json:"result"`
		} `json:"data"`
	}
	if json.NewDecoder(resp.Body).Decode(&response) != nil {
		return 0
	}
	return len(response.Data.Result)
}

// load produces records and consumes them in a group until the test ends.
func load(t *testing.T, brokers string) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers), kgo.AllowAutoTopicCreation(), kgo.DefaultProduceTopic("load"), kgo.ConsumeTopics("load"), kgo.ConsumerGroup("readers"),
		kgo.AutoCommitInterval(100*time.Millisecond), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for ctx.Err() == nil {
			client.ProduceSync(ctx, kgo.StringRecord("a record of the load"))
			client.PollFetches(ctx)
		}
	}()
	t.Cleanup(func() { cancel(); <-ended; client.Close() })
}
