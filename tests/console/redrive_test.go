package console

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
)

// redriven is one line of a redrive response.
type redriven struct {
	Error   string
	Sent    int
	To      map[string]int
	Removed bool
	Done    bool
}

// TestRedriveDeletesWhatItSent checks that records are deleted from a dead letter queue only if
// they and all earlier records were sent.
func TestRedriveDeletesWhatItSent(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	url := node.Service(t, "console", n.Kafka, "schema.registry.url=", "connect.url=") + "/api/clusters/this%20cluster/topics/jobs.dlq/redrive?"
	client, err := kgo.NewClient(kgo.SeedBrokers(n.Kafka), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.TransactionalID("jobs"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	if _, err := admin.CreateTopics(t.Context(), 2, 1, nil, "jobs", "jobs.dlq"); err != nil {
		t.Fatal(err)
	}
	write := func(end kgo.TransactionEndTry) {
		t.Helper()
		if err := client.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		var list []*kgo.Record
		for i := range int32(20) {
			list = append(list, &kgo.Record{Topic: "jobs.dlq", Partition: i % 2, Value: fmt.Append(nil, i), Headers: []kgo.RecordHeader{{Key: "__connect.errors.topic", Value: []byte("jobs")}}})
		}
		if err := client.ProduceSync(t.Context(), list...).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if err := client.EndTransaction(t.Context(), end); err != nil {
			t.Fatal(err)
		}
	}
	write(kgo.TryCommit)
	write(kgo.TryAbort)

	redrive := func(query, body string, enough func(redriven) bool) (last redriven) {
		t.Helper()
		resp, err := http.Post(url+query, "application/json", strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		for lines := bufio.NewScanner(resp.Body); !enough(last) && lines.Scan(); {
			if err := json.Unmarshal(lines.Bytes(), &last); err != nil {
				t.Fatal(err)
			}
		}
		return last
	}
	start := func() (sum int64) {
		t.Helper()
		starts, err := admin.ListStartOffsets(t.Context(), "jobs.dlq")
		if err != nil {
			t.Fatal(err)
		}
		starts.Each(func(o kadm.ListedOffset) { sum += o.Offset })
		return sum
	}
	whole := func(redriven) bool { return false }
	for _, query := range []string{"from=offset&at=5", "from=time&at=2020-01-01", "from=oldest&q=1", "from=offset&at=5&partition=1&one=1"} {
		if got := redrive(query, `{"remove":true}`, whole); got.Error == "" || got.Sent > 0 || start() != 0 {
			t.Errorf("%s: %+v; the partitions begin at %d together, want 0", query, got, start())
		}
	}
	// Stopping a redrive loses nothing. The rate is too low for it to finish before it is stopped.
	if got := redrive("from=oldest", `{"remove":true,"rate":1}`, func(r redriven) bool { return r.Sent > 0 }); got.Sent == 0 || got.Done || got.To["jobs"] != got.Sent || start() != 0 {
		t.Errorf("stopped: %+v; the partitions begin at %d together, want 0", got, start())
	}
	if got := redrive("from=oldest", `{"remove":true}`, whole); got.Sent >= 20 || !got.Removed || start() != 20 {
		t.Errorf("%+v; the partitions begin at %d together, want 20: those that were sent", got, start())
	}
	(&ledger{T: t, brokers: n.Kafka}).expectOnce("jobs", kgo.ReadUncommitted(), numbers(0, 20))
}

// Neither a header nor a request can make the console change the topic of a service.
func TestInternalTopicsAreProtected(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	node.Service(t, "registry", n.Kafka, "kafkastore.topic=types")
	url := node.Service(t, "console", n.Kafka, "schema.registry.url=", "connect.url=", "moldau.console.sql.url=", "moldau.console.balancer.url=") + "/api/clusters/-/topics/"
	client, err := kgo.NewClient(kgo.SeedBrokers(n.Kafka))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	_, err = kadm.NewClient(client).CreateTopics(t.Context(), 1, 1, nil, "letters", "jobs", "docker-connect-configs", "__mine")
	if err != nil {
		t.Fatal(err)
	}
	for _, origin := range []string{"types", "docker-connect-configs", "jobs"} {
		letter := &kgo.Record{Topic: "letters", Key: []byte("{}"), Value: []byte("{}"), Headers: []kgo.RecordHeader{{Key: "__connect.errors.topic", Value: []byte(origin)}}}
		err := client.ProduceSync(t.Context(), letter).FirstErr()
		if err != nil {
			t.Fatal(err)
		}
	}
	const rejected = "types is an internal topic"
	for _, c := range []struct{ method, path, body, want string }{
		{"POST", "letters/redrive?from=oldest", `{}`, `"to":{"jobs":1}`},
		{"POST", "letters/redrive?from=oldest", `{"to":"types"}`, rejected},
		{"POST", "types/empty", `{}`, rejected},
		{"DELETE", "types", "", rejected},
		{"DELETE", "__mine", "", "200 OK"},
	} {
		req, err := http.NewRequestWithContext(t.Context(), c.method, url+c.path, strings.NewReader(c.body))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Content-Type", "application/json")
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err != nil || !strings.Contains(resp.Status+string(body), c.want) {
			t.Errorf("%s %s: got %s %s, want %s (%v)", c.method, c.path, resp.Status, body, c.want, err)
		}
	}
}
