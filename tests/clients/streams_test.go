package clients

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

const (
	countedKeys    = 10
	countedRecords = 3000
	countingTime   = 4 * time.Minute
)

// Kafka Streams counts exactly once (exactly_once_v2) although it is killed while processing. Each
// count of each key appears once and in order.
func TestStreamsCountExactlyOnce(t *testing.T) {
	peer.Heavy(t)
	everywhere(t, streamsCountExactlyOnce)
}

func streamsCountExactlyOnce(t *testing.T, n *node.Node, _ int) {
	jars := kafkajvm.Streams(t)
	for _, topic := range []string{"in", "names", "out"} {
		createTopic(t, n, topic, 2)
	}
	ctx := within(t)
	c := franz(t, n)
	produce := func(topic string, records int) {
		for i := range records {
			key := strconv.Itoa(i % countedKeys)
			c.Produce(ctx, &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte("name")}, nil)
		}
		if err := c.Flush(ctx); err != nil {
			t.Fatal(err)
		}
	}
	produce("names", countedKeys)
	produce("in", countedRecords/2)
	state := t.TempDir()
	app := startCount(t, jars, n, state)
	readCommitted(t, n, "out", countedRecords/10)
	_ = app.Process.Kill() // in the middle of a transaction
	_ = app.Wait()
	produce("in", countedRecords/2)
	startCount(t, jars, n, state)
	ctx, cancel := context.WithTimeout(t.Context(), countingTime) // includes compiling the application
	defer cancel()
	next := make(map[string]int)
	r := franz(t, n, kgo.ConsumeTopics("out"), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	for left := countedRecords; left > 0; {
		fetches := r.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("%d counts are missing: %v", left, err)
		}
		fetches.EachRecord(func(rec *kgo.Record) {
			left--
			next[string(rec.Key)]++
			if want := fmt.Sprint(next[string(rec.Key)]); string(rec.Value) != want {
				t.Fatalf("key %s: count %s, want %s", rec.Key, rec.Value, want)
			}
		})
	}
}

// startCount starts the application. It is killed at the end of the test.
func startCount(t *testing.T, jars kafkajvm.Jars, n *node.Node, state string) *exec.Cmd {
	t.Helper()
	cmd := jars.Command(filepath.Join("testdata", "Count.java"), n.Kafka, state)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if t.Failed() {
			t.Logf("application output:\n%s", out.Bytes()[max(0, out.Len()-8000):])
		}
	})
	return cmd
}
