package streams_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/streams"
)

func TestTableThatMissedDeletionsStops(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	check(err)
	t.Cleanup(cluster.Close)
	configs := map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "0", "retention.ms": "-1"}
	check(cluster.CreateTopic("rows", 1, configs))
	x := alignmentOf(t, cluster.ListenAddrs())
	// run returns when the application has failed, or has committed an offset.
	run := func(offset int64, onDeleted func(streams.Deleted)) error {
		b := streams.New("app")
		streams.TableFrom(b, "rows", text{}, text{})
		cfg := streams.Config{Brokers: x.seeds, Logger: logger(t), OnDeleted: onDeleted}
		app, err := streams.NewApp(build(t, b), cfg)
		check(err)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		result := make(chan error, 1)
		go func() { result <- app.Run(ctx) }()
		wait.For(t, time.Minute, func() error {
			offsets, _ := kadm.NewClient(x.cl).FetchOffsets(ctx, "app")
			committed, _ := offsets.Lookup("rows", 0)
			return wait.Expect(len(result) > 0 || committed.At == offset, "the committed offset is %d", committed.At)
		})
		cancel()
		return <-result
	}
	x.write("rows", 0, 1, "a=1", "b=1")
	check(run(2, nil))

	writer, err := kgo.NewClient(kgo.SeedBrokers(x.seeds...), kgo.TransactionalID("writer"))
	check(err)
	defer writer.Close()
	check(writer.BeginTransaction())
	check(writer.ProduceSync(t.Context(), &kgo.Record{Topic: "rows", Key: []byte("b")}).FirstErr())
	check(writer.EndTransaction(t.Context(), kgo.TryAbort))
	x.write("rows", 0, 1, "c=1")
	check(run(5, nil)) // an aborted transaction has deleted nothing

	x.write("rows", 0, 1, "b", "d=1")
	cluster.Compact()
	err = run(7, nil)
	if err == nil || !strings.Contains(err.Error(), "a table could keep deleted rows") ||
		!strings.Contains(err.Error(), "delete.retention.ms") {
		t.Fatalf("got %v", err)
	}
	policy := []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("delete")}}
	_, err = kadm.NewClient(x.cl).AlterTopicConfigs(t.Context(), policy, "rows")
	check(err)
	err = run(7, nil)
	if err == nil || !strings.Contains(err.Error(), "a table could keep deleted rows") {
		t.Fatalf("without compaction, got %v", err)
	}
	var deleted streams.Deleted
	check(run(7, func(d streams.Deleted) { deleted = d }))
	if deleted != (streams.Deleted{Topic: "rows", From: 5, To: 6}) {
		t.Errorf("OnDeleted has received %v", deleted)
	}
}
