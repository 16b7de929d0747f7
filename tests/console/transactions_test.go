package console

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/console/api"
	"github.com/moldau/moldau/console/records"
	"github.com/moldau/moldau/console/watch"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework"
)

const quickCleaner = "log.cleaner.backoff.ms=100"

// ledger writes transactions to a cluster and checks what a console shows of them.
type ledger struct {
	*testing.T
	brokers, console string
	plain            *kgo.Client
	admin            *kadm.Client
}

func newLedger(t *testing.T, brokers, console string) *ledger {
	l := &ledger{T: t, brokers: brokers, console: console}
	l.plain = l.client()
	l.admin = kadm.NewClient(l.plain)
	return l
}

// quickConsole returns the properties of a console that polls often.
func quickConsole() []string {
	return []string{"schema.registry.url=", "connect.url=", "moldau.console.sql.url=", "moldau.console.refresh.ms=100"}
}

func (l *ledger) must(err error) {
	l.Helper()
	if err != nil {
		l.Fatal(err)
	}
}

func (l *ledger) client(opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(strings.Split(l.brokers, ",")...), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	l.must(err)
	l.Cleanup(client.Close)
	return client
}

func (l *ledger) create(topics ...string) {
	made, err := l.admin.CreateTopics(l.Context(), 1, 1, nil, topics...)
	l.must(err)
	l.must(made.Error())
}

// write produces one batch for each value.
func (l *ledger) write(client *kgo.Client, topic string, values ...string) {
	for _, v := range values {
		l.must(client.ProduceSync(l.Context(), &kgo.Record{Topic: topic, Value: []byte(v)}).FirstErr())
	}
}

// begin writes records in a new transaction. The returned function ends the transaction and waits
// for its marker.
func (l *ledger) begin(id, topic string, values ...string) (end func(kgo.TransactionEndTry)) {
	client := l.client(kgo.TransactionalID(id), kgo.TransactionTimeout(15*time.Minute))
	l.must(client.BeginTransaction())
	l.write(client, topic, values...)
	return func(how kgo.TransactionEndTry) {
		l.must(client.EndTransaction(l.Context(), how))
		l.awaitComplete(id)
	}
}

// awaitComplete waits for the markers of a transaction.
func (l *ledger) awaitComplete(id string) {
	l.await("the end of "+id, "true", func() string {
		d, _ := l.admin.DescribeTransactions(l.Context(), id)
		return fmt.Sprint(strings.HasPrefix(d[id].State, "Complete"))
	})
}

func (l *ledger) commit(group, topic string, offset int64) {
	offsets := kadm.Offsets{}
	offsets.AddOffset(topic, 0, offset, -1)
	l.must(l.admin.CommitAllOffsets(l.Context(), group, offsets))
}

// await polls until the result of get contains want.
func (l *ledger) await(what, want string, get func() string) {
	l.Helper()
	wait.For(l, waitTimeout, func() error {
		got := get()
		return wait.Expect(strings.Contains(got, want), "%s: got %.3000s, want %s", what, got, want)
	})
}

func (l *ledger) get(path string) string {
	_, text := call(l.T, l.console, "GET", path, "")
	return text
}

func (l *ledger) awaitAPI(path, want string) {
	l.Helper()
	l.await(path, want, func() string { return l.get(path) })
}

// awaitLag waits for a group's lag metric. A group without lag must have no time lag either.
func (l *ledger) awaitLag(address, group string, want int) {
	l.Helper()
	l.await("the lag of "+group+" at "+address, fmt.Sprintf("%d records, late: %t", want, want > 0), func() string {
		resp, err := http.Get(address + "/metrics")
		l.must(err)
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		l.must(err)
		values := map[string]string{}
		for line := range strings.Lines(string(text)) {
			if name, _, _ := strings.Cut(line, "{"); strings.Contains(line, `group="`+group+`"`) {
				values[name] = strings.TrimSpace(line[strings.LastIndex(line, " "):])
			}
		}
		return fmt.Sprintf("%s records, late: %t", values["moldau_group_lag_records"], values["moldau_group_behind_seconds"] != "0")
	})
}

// summarize reads search results until it has limit records, and lists their values and marks.
func (l *ledger) summarize(from *json.Decoder, limit int) string {
	l.Helper()
	var list []string
	for len(list) < limit && from.More() {
		var update struct {
			Records  []records.View
			Progress records.Progress
			Done     bool
			Error    string
		}
		if err := from.Decode(&update); err != nil || update.Error != "" {
			l.Fatal(err, update.Error)
		}
		for _, r := range update.Records {
			list = append(list, strings.TrimSuffix(strings.TrimSpace(r.Value.Text)+":"+r.Transaction, ":"))
		}
		if update.Done && update.Progress.Withheld > 0 {
			list = append(list, fmt.Sprint("+", update.Progress.Withheld))
		}
	}
	return strings.Join(list, " ")
}

// compact creates a topic in which compaction has left 3 of 101 records.
func (l *ledger) compact(topic string) {
	_, err := l.admin.CreateTopic(l.Context(), 1, 1, map[string]*string{"cleanup.policy": new("compact"), "segment.ms": new("60000"), "min.cleanable.dirty.ratio": new("0")}, topic)
	l.must(err)
	for i := range 101 {
		r := &kgo.Record{Topic: topic, Key: fmt.Append(nil, i%2), Value: fmt.Append(nil, i), Timestamp: time.Now().Add(-time.Hour)}
		if i == 100 { // the later timestamp rolls the segment
			r.Key, r.Timestamp = []byte("last"), time.Now()
			_, err := l.admin.AlterTopicConfigs(l.Context(), []kadm.AlterConfig{{Name: "max.compaction.lag.ms", Value: new("1000")}}, topic)
			l.must(err)
		}
		l.must(l.plain.ProduceSync(l.Context(), r).FirstErr())
	}
	l.awaitAPI("/topics/"+topic+"/records?from=oldest", `"found":3,"looked":101`)
}

func TestTransactions(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{Flags: []string{"--set", quickCleaner}})
	checkTransactions(t, n.Kafka, "http://"+strings.TrimPrefix(n.HTTP, "http://"))
}

func TestTransactionsOnApacheKafka(t *testing.T) {
	peer.Heavy(t)
	brokers := framework.StartKafka(t, framework.Config{Properties: []string{quickCleaner}}).Address()
	checkTransactions(t, brokers)
}

// checkTransactions checks a console, and the lag metrics of the brokers at the given addresses.
func checkTransactions(t *testing.T, brokers string, metrics ...string) {
	shared := newLedger(t, brokers, node.Service(t, "console", brokers, quickConsole()...))
	run := func(name string, check func(*ledger)) {
		t.Run(name, func(t *testing.T) {
			l := *shared
			l.T = t
			check(&l)
		})
	}
	run("records", checkMarkedRecords)
	run("live", checkLiveTail)
	run("counts", checkCounts)
	run("overview", checkOpenTransaction)
	run("newest", checkNewest)
	// This check comes last because it kills a second console, which the overview then reports.
	run("lag", func(l *ledger) { checkLag(l, append(metrics, l.console)) })
}

func checkMarkedRecords(l *ledger) {
	l.create("pay", "pay.dlq")
	const topic, path = "pay.dlq", "/topics/pay.dlq"
	padding := strings.Repeat(" ", 700_000) // puts records and their markers into different responses
	l.begin("a", topic, "c1")(kgo.TryCommit)
	l.begin("a", topic, "a1")(kgo.TryAbort)
	l.write(l.plain, topic, "p1")
	endOpen := l.begin("b", topic, "o1")
	l.begin("a", topic, "a2"+padding, "a3"+padding, "a4"+padding)(kgo.TryAbort)
	l.begin("a", topic, "c2"+padding, "c3"+padding)(kgo.TryCommit)
	l.write(l.plain, topic, "p2")
	search := func(query, want string) {
		l.Helper()
		if got := l.search(topic, query); got != want {
			l.Errorf("%s: got %q, want %q", query, got, want)
		}
	}
	search("from=oldest", "c1 p1 +9")
	search("from=oldest&committed=1&uncommitted=1", "c1 p1 +9")
	search("", "p1 c1 +9")
	search("from=offset&at=13", "+1")
	search("from=oldest&uncommitted=1", "c1 a1:aborted p1 o1:open a2:aborted a3:aborted a4:aborted c2 c3 p2")
	search("uncommitted=1&q=a", "a4:aborted a3:aborted a2:aborted a1:aborted")
	for query, want := range map[string]string{
		"/record?partition=0&offset=2": `"transaction":"aborted"`, "/record?partition=0&offset=5": `"transaction":"open"`, "/record?partition=0&offset=6": `"transaction":"aborted"`,
		"/records?keyFormat=roman": "invalid format", "/records?valueFormat=hex": `"display":{"type":"hex","text":"6331"}`,
	} {
		if got := l.get(path + query); !strings.Contains(got, want) {
			l.Errorf("%s: got %.300s, want %s", query, got, want)
		}
	}
	for form, mark := range map[string]string{"jsonl": `"transaction":"`, "csv": "transaction:"} {
		export := path + "/export?from=oldest&limit=4&form=" + form
		if file := l.get(export); !strings.Contains(file, "p1") || strings.Contains(file, "a1") || strings.Contains(file, "o1") {
			l.Errorf("%s: the default export is %s", form, file)
		}
		file := l.get(export + "&uncommitted=1")
		status, response := call(l.T, l.console, "POST", "/topics/pay/import", file)
		if strings.Count(file, mark+"aborted") != 1 || strings.Count(file, mark+"open") != 1 || status != http.StatusBadRequest || !strings.Contains(response, "aborted transaction") {
			l.Errorf("%s: the import of %s returns %d %s", form, file, status, response)
		}
	}
	if _, got := call(l.T, l.console, "POST", path+"/redrive?from=oldest&uncommitted=1", `{"to":"pay"}`); !strings.Contains(got, `"sent":2,`) || strings.Contains(got, `"sent":3`) || !strings.Contains(got, `"withheld":9`) {
		l.Errorf("the redrive returns %s", got)
	}
	endOpen(kgo.TryCommit)
	search("from=oldest", "c1 p1 o1 c2 c3 p2")
	search("from=oldest&uncommitted=1", "c1 a1:aborted p1 o1 a2:aborted a3:aborted a4:aborted c2 c3 p2")
}

// checkLiveTail checks that a tail shows the records of a transaction that was open when it started.
func checkLiveTail(l *ledger) {
	l.create("tail")
	tail := func(query string) *json.Decoder {
		resp, err := (&http.Client{Timeout: waitTimeout}).Get(l.console + "/api/clusters/this%20cluster/topics/tail/records?from=live" + query)
		l.must(err)
		l.Cleanup(func() { _ = resp.Body.Close() })
		return json.NewDecoder(resp.Body)
	}
	endEarly := l.begin("early", "tail", "early")
	committed, all := tail(""), tail("&uncommitted=1")
	endLate := l.begin("late", "tail", "late")
	if got := l.summarize(all, 1); got != "late:open" {
		l.Errorf("with uncommitted records: got %q", got)
	}
	for withheld := int64(0); withheld != 2; {
		var update struct{ Progress records.Progress }
		l.must(committed.Decode(&update))
		withheld = update.Progress.Withheld
	}
	endLate(kgo.TryAbort)
	endEarly(kgo.TryCommit)
	l.write(l.plain, "tail", "plain")
	if got := l.summarize(committed, 2); got != "early plain" {
		l.Errorf("got %q", got)
	}
}

func checkLag(l *ledger, metrics []string) {
	l.create("lag")
	expect := func(group string, want int) {
		l.Helper()
		for _, address := range metrics {
			l.awaitLag(address, group, want)
		}
	}
	l.begin("lag", "lag", "0", "1")(kgo.TryCommit)
	l.begin("lag", "lag", "3", "4", "5", "6", "7", "8")(kgo.TryAbort)
	l.commit("at-commit-marker", "lag", 2)
	l.commit("at-abort-marker", "lag", 9)
	l.commit("at-record", "lag", 1)
	expect("at-commit-marker", 0)
	expect("at-abort-marker", 0)
	expect("at-record", 9)
	l.awaitAPI("/group?name=at-commit-marker", `"committed":2,"end":10,"lag":0,"behind":{"ms":0}`)
	l.write(l.plain, "lag", "10")
	expect("at-commit-marker", 1)

	// A console that starts later dates the lag by the first unread record, not by the marker.
	l.create("lag-old")
	l.begin("lag", "lag-old", "0")(kgo.TryCommit)
	l.must(l.plain.ProduceSync(l.Context(), &kgo.Record{Topic: "lag-old", Timestamp: time.Now().Add(-time.Hour)}).FirstErr())
	l.commit("old", "lag-old", 1)
	l.console = node.Service(l.T, "console", l.brokers, quickConsole()...)
	var group struct{ Offsets []watch.Offset }
	l.must(json.Unmarshal([]byte(l.get("/group?name=old")), &group))
	if o := group.Offsets; len(o) != 1 || o[0].Lag != 1 || o[0].Behind.AtLeast || o[0].Behind.Ms < time.Hour.Milliseconds()/2 {
		l.Errorf("the first snapshot has %+v, want one record that is an hour old", o)
	}
}

func checkCounts(l *ledger) {
	l.create("count-plain", "count-mixed")
	l.write(l.plain, "count-plain", "0", "1")
	l.begin("count", "count-mixed", "0")(kgo.TryCommit)
	l.write(l.plain, "count-mixed", "2")
	l.compact("count-compact")
	l.commit("compacted", "count-compact", 5)
	l.awaitLag(l.console, "compacted", 3)
	for topic, want := range map[string]string{"count-plain": `"records":2,"bytes"`, "count-mixed": `"records":3,"atMost":true`, "count-compact": `"records":101,"atMost":true`} {
		l.awaitAPI("/topics?q="+topic, want)
		l.awaitAPI("/topics/"+topic, fmt.Sprintf(`"atMost":%t`, topic != "count-plain"))
	}
	_, err := l.admin.AlterTopicConfigs(l.Context(), []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("delete")}}, "count-compact")
	l.must(err)
	l.await("the new policy", "delete", func() string {
		configs, _ := l.admin.DescribeTopicConfigs(l.Context(), "count-compact")
		for _, topic := range configs {
			if i := slices.IndexFunc(topic.Configs, func(c kadm.Config) bool { return c.Key == "cleanup.policy" }); i >= 0 {
				return topic.Configs[i].MaybeValue()
			}
		}
		return ""
	})
	l.awaitAPI("/topics/count-compact", `"atMost":true`) // the gaps remain
}

// shiftedClock is a clock whose wall time is ahead.
type shiftedClock struct {
	clock.Clock
	aheadMs atomic.Int64
}

func (c *shiftedClock) Wall() int64 { return c.Clock.Wall() + c.aheadMs.Load() }

func checkOpenTransaction(l *ledger) {
	l.create("blocked")
	end := l.begin("stuck", "blocked", "0")
	on := &shiftedClock{Clock: sysclock.New()}
	watcher := watch.New(l.admin, nil, on, slog.New(slog.DiscardHandler), 50*time.Millisecond)
	ctx, stop := context.WithCancel(l.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() { watcher.Run(ctx) })
	server := httptest.NewServer(api.New(api.Config{Clock: on, Clusters: []*api.Cluster{{Name: "this cluster", Client: l.plain, Watch: watcher}}}))
	defer server.Close()
	l.console = server.URL
	l.await("the open transaction", "stuck", func() string { return fmt.Sprint(watcher.Picture().Transactions) })
	withoutIssues := "Healthy. No issues found."
	if strings.Contains(l.Name(), "ApacheKafka") { // its brokers give no health report
		withoutIssues = "Health unknown. Some checks could not run."
	}
	l.awaitAPI("/overview", withoutIssues)
	on.aheadMs.Store(time.Hour.Milliseconds())
	l.awaitAPI("/overview", `{"level":"warn","text":"Transaction stuck has been open for 6`)
	l.awaitAPI("/overview", `minutes. Consumers of blocked with isolation.level=read_committed cannot read past it.","page":"topic","name":"blocked",`)
	end(kgo.TryAbort)
	l.await("the overview", "false", func() string { return fmt.Sprint(strings.Contains(l.get("/overview"), "has been open")) })
}
