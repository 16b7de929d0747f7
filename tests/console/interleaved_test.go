package console

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// search returns the summary of a search.
func (l *ledger) search(topic, query string) string {
	l.Helper()
	return l.summarize(json.NewDecoder(strings.NewReader(l.get("/topics/"+topic+"/records?"+query))), 1000)
}

// checkNewest checks that markers and aborted records do not make the older records of another
// partition appear among the newest.
func checkNewest(l *ledger) {
	_, err := l.admin.CreateTopic(l.Context(), 2, 1, nil, "newest")
	l.must(err)
	client, at := l.client(kgo.TransactionalID("newest"), kgo.RecordPartitioner(kgo.ManualPartitioner())), time.Now().Add(-time.Hour)
	write := func(partition int32, how kgo.TransactionEndTry, values ...string) {
		l.must(client.BeginTransaction())
		for _, v := range values {
			at = at.Add(time.Second)
			l.must(client.ProduceSync(l.Context(), &kgo.Record{Topic: "newest", Partition: partition, Value: []byte(v), Timestamp: at}).FirstErr())
		}
		l.must(client.EndTransaction(l.Context(), how))
	}
	write(1, kgo.TryCommit, "old1", "old2", "old3", "old4")
	write(0, kgo.TryCommit, "new1", "new2")
	write(0, kgo.TryAbort, "x", "x", "x", "x")
	write(0, kgo.TryCommit, "new3")
	l.awaitAPI("/topics/newest/records?from=oldest", `"found":7,"looked":15`)
	for limit, want := range map[int]string{3: "new3 new2 new1", 4: "new3 new2 new1 old4", 9: "new3 new2 new1 old4 old3 old2 old1"} {
		if got := l.search("newest", fmt.Sprint("limit=", limit)); got != want {
			l.Errorf("limit %d: got %q, want %q", limit, got, want)
		}
	}
}

// TestInterleavedTransactions reads the transactions of several producers from every offset, on
// three brokers.
func TestInterleavedTransactions(t *testing.T) {
	peer.Heavy(t)
	cluster := node.StartCluster(t)
	l := newLedger(t, cluster.Kafka()[0], node.Service(t, "console", cluster.Seeds(), quickConsole()...))
	_, err := l.admin.CreateTopic(t.Context(), 1, 3, nil, "mixed")
	l.must(err)
	type written struct {
		offset int64
		state  string
	}
	var all []*written
	var clients [3]*kgo.Client
	var pending [3][]*written
	for i := range clients {
		clients[i] = l.client(kgo.TransactionalID(fmt.Sprint("p", i)), kgo.TransactionTimeout(15*time.Minute))
	}
	random := rand.New(rand.NewPCG(1, 2))
	for step := range 70 {
		i := random.IntN(len(clients))
		if staysOpen := i == 0 && step > 30; len(pending[i]) > 0 && random.IntN(2) == 0 && !staysOpen {
			commit := random.IntN(2) == 0
			l.must(clients[i].EndTransaction(t.Context(), kgo.TransactionEndTry(commit)))
			l.awaitComplete(fmt.Sprint("p", i))
			for _, w := range pending[i] {
				w.state = map[bool]string{false: ":aborted"}[commit]
			}
			pending[i] = nil
			continue
		}
		if len(pending[i]) == 0 {
			l.must(clients[i].BeginTransaction())
		}
		padding := strings.Repeat(" ", random.IntN(200_000)) // spreads a transaction over several responses
		rec, err := clients[i].ProduceSync(t.Context(), &kgo.Record{Topic: "mixed", Value: fmt.Append(nil, len(all), padding)}).First()
		l.must(err)
		w := &written{rec.Offset, ":open"}
		all, pending[i] = append(all, w), append(pending[i], w)
	}
	stable := slices.IndexFunc(all, func(w *written) bool { return w.state == ":open" })
	expect := func(query string, want []string) {
		t.Helper()
		got, _, _ := strings.Cut(l.search("mixed", query), "+")
		if !slices.Equal(strings.Fields(got), want) {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
	var marked, committed []string // from record i to the end
	for i, w := range slices.Backward(all) {
		if marked = slices.Insert(marked, 0, fmt.Sprint(i, w.state)); i < stable && w.state == "" {
			committed = slices.Insert(committed, 0, fmt.Sprint(i))
		}
		expect(fmt.Sprint("from=offset&at=", w.offset), committed)
		expect(fmt.Sprint("from=offset&uncommitted=1&at=", w.offset), marked)
		var one struct{ Transaction string }
		l.must(json.Unmarshal([]byte(l.get(fmt.Sprint("/topics/mixed/record?partition=0&offset=", w.offset))), &one))
		if one.Transaction != strings.TrimPrefix(w.state, ":") {
			t.Errorf("offset %d: got %q, want %q", w.offset, one.Transaction, w.state)
		}
	}
	slices.Reverse(marked)
	slices.Reverse(committed)
	for _, limit := range []int{1, 3, 7, 100} {
		expect(fmt.Sprint("limit=", limit), committed[:min(limit, len(committed))])
		expect(fmt.Sprint("uncommitted=1&limit=", limit), marked[:min(limit, len(marked))])
	}
}
