package cluster

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

const (
	// ledgerPartitions is the number of partitions of "ledger". A transaction writes to each.
	ledgerPartitions = 6
	// lossMax is the time within which a committed transaction must reach a backup.
	lossMax = 15 * time.Second
	// loadTime ends shortly before a backup is due, when the most is lost.
	loadTime = 29 * time.Second
)

// transactionLog records the transactions of a test.
type transactionLog struct {
	mu        sync.Mutex
	committed map[string]time.Time
	aborted   map[string]bool
}

// write runs transactions until one fails. It aborts every fifth.
func (l *transactionLog) write(ctx context.Context, seeds []string, id string) {
	client, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return
	}
	closeClient := sync.OnceFunc(client.Close)
	defer closeClient()
	context.AfterFunc(ctx, closeClient) // only that fails the records that may have been written
	for n := 0; client.BeginTransaction() == nil; n++ {
		value, commit := fmt.Sprint(id, "-", n), n%5 != 4
		for p := range int32(ledgerPartitions) { // one at a time, so that most cuts fall into a transaction
			if client.ProduceSync(ctx, &kgo.Record{Topic: "ledger", Partition: p, Value: []byte(value)}).FirstErr() != nil {
				return
			}
		}
		if client.EndTransaction(ctx, kgo.TransactionEndTry(commit)) != nil {
			return
		}
		l.mu.Lock()
		if l.aborted[value] = !commit; commit {
			l.committed[value] = time.Now()
		}
		l.mu.Unlock()
	}
}

// Three nodes with the default backup interval are killed under load, and their disks are deleted.
func TestRestoreAfterLosingAllDisks(t *testing.T) {
	peer.Heavy(t)
	store := "file://" + t.TempDir()
	c := node.StartCluster(t, "--set", "moldau.store.url="+store, "--set", "moldau.backup.enable=true",
		"--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "--set", "super.users=User:ANONYMOUS")
	moldau := func(input string, args ...string) string {
		t.Helper()
		cmd := exec.Command(node.Binary(t), append(args, "-b", c.Seeds())...)
		cmd.Stdin = strings.NewReader(input)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("moldau %v: %v\n%s", args, err, out)
		}
		return string(out)
	}
	moldau("", "topic", "create", "ledger", "-p", fmt.Sprint(ledgerPartitions), "--config", "max.message.bytes=77777")
	moldau("", "topic", "create", "plain")
	moldau("a\nb\nc\n", "produce", "plain")
	moldau("", "group", "reset", "readers", "--topic", "plain", "--to-offset", "2")
	moldau("secret\n", "user", "set", "alice")
	moldau("", "acl", "add", "--allow", "alice", "--operation", "read", "--topic", "ledger")
	registry := node.Service(t, "registry", c.Seeds())
	httpText(t, http.MethodPost, registry+"/subjects/ledger-value/versions", `{"schema":"\"string\""}`)
	describe := func(registry string) string {
		return moldau("", "user", "list") + moldau("", "acl", "list") + moldau("", "config", "describe", "topic", "ledger") +
			moldau("", "consume", "plain", "-n", "3") + moldau("", "group", "describe", "readers") +
			httpText(t, http.MethodGet, registry+"/subjects/ledger-value/versions/1", "")
	}
	before := describe(registry)

	l := &transactionLog{committed: map[string]time.Time{}, aborted: map[string]bool{}}
	ctx, cancel := context.WithCancel(t.Context())
	var load sync.WaitGroup
	moldau("", "backup", "now")
	for i := range 4 {
		load.Go(func() { l.write(ctx, c.Kafka(), fmt.Sprint("writer", i)) })
	}
	time.Sleep(loadTime) // several periodic backups must be taken under load
	var dirs []string
	for _, id := range c.Up() {
		dirs = append(dirs, c.Node(id).Data)
	}
	killed := time.Now()
	c.KillAll()
	cancel()
	load.Wait()
	for _, dir := range dirs {
		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
	}
	own := "moldau.store.url=file://" + t.TempDir()
	for id := range int32(node.Nodes) {
		c.Set(id+1, "--restore", store, "--set", own)
	}
	if err := c.Restart(1, 2, 3); err != nil {
		t.Fatal(err)
	}

	l.check(t, readLedger(t, c.Kafka()), killed)
	if after := describe(node.Service(t, "registry", c.Seeds())); withoutCoordinator(after) != withoutCoordinator(before) {
		t.Errorf("before the loss:\n%s\nafter the restore:\n%s", before, after)
	}
	moldau("", "backup", "now")
	t.Log(moldau("", "backup", "verify"), moldau("", "backup", "status"), moldau("", "backup", "list"))
}

// withoutCoordinator removes the lines that name a group's coordinator, which may have moved.
func withoutCoordinator(text string) (kept string) {
	for line := range strings.Lines(text) {
		if !strings.Contains(strings.ToLower(line), "coordinator") {
			kept += line
		}
	}
	return kept
}

// readLedger counts the committed records of each transaction. It appends a last record to each
// partition, which a consumer reaches only if no transaction is open.
func readLedger(t *testing.T, seeds []string) map[string]int {
	client, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ConsumeTopics("ledger"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for p := range int32(ledgerPartitions) {
		if err := client.ProduceSync(ctx, &kgo.Record{Topic: "ledger", Partition: p, Value: []byte("last")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	counts := map[string]int{}
	for counts["last"] < ledgerPartitions {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { counts[string(r.Value)]++ })
		if ctx.Err() != nil {
			t.Fatalf("a transaction stays open: %d partitions were read to their end", counts["last"])
		}
	}
	return counts
}

func (l *transactionLog) check(t *testing.T, counts map[string]int, killed time.Time) {
	for value, n := range counts {
		if n != ledgerPartitions || l.aborted[value] {
			t.Errorf("transaction %s has %d of %d records; aborted: %t", value, n, ledgerPartitions, l.aborted[value])
		}
	}
	var lost time.Duration
	for value, at := range l.committed {
		if counts[value] == 0 {
			lost = max(lost, killed.Sub(at))
		}
	}
	t.Logf("%d of %d committed transactions were restored, and the last %v were lost", len(counts)-1, len(l.committed), lost)
	if lost > lossMax || len(counts) < 20 {
		t.Errorf("at most %v may be lost", lossMax)
	}
}

func httpText(t *testing.T, method, url, body string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("%s %s: %s %s: %v", method, url, resp.Status, text, err)
	}
	return string(text)
}
