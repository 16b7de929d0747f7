package worker

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/connect/sdk"
)

func TestStalledWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		var trace atomic.Value
		trace.Store("")
		w := New(Config{}, Edges{Clock: sysclock.New(), Report: func(_ TaskID, _ State, text string) { trace.Store(text) }})
		task := &task{run: &run{Worker: w, log: slog.New(slog.NewTextHandler(&log, nil))}}
		task.observer = &observer{task: task}
		w.running[task.id] = task.run
		stop := task.watchWrites(t.Context())
		expectAfter := func(d time.Duration, want string) {
			t.Helper()
			time.Sleep(d) // virtual time
			synctest.Wait()
			if retrying := w.Stats()[task.id].Retrying; trace.Load() != want || retrying != (want != "") {
				t.Fatalf("retrying is %v, and the status is %q", retrying, trace.Load())
			}
		}
		for range 60 { // a busy task always has a write in progress
			writes := task.unacknowledged.add()
			expectAfter(time.Second, "")
			writes.Add(-1)
		}

		client, err := kgo.NewClient(append(producerOpts(), kgo.SeedBrokers("127.0.0.1:1"), kgo.Dialer(func(context.Context, string, string) (net.Conn, error) {
			return nil, &net.OpError{Op: "dial", Err: errors.New("connection refused")}
		}))...)
		if err != nil {
			t.Fatal(err)
		}
		to := &sender{client: client, backlog: &task.unacknowledged}
		if _, err := to.send(t.Context(), &kgo.Record{Topic: "t", Context: t.Context()}, func(error, bool) error { return nil }); err != nil {
			t.Fatal(err)
		}
		expectAfter(2*retryReportTime, stallTrace)
		expectAfter(time.Minute, stallTrace)
		client.Close() // completes the write
		expectAfter(retryReportTime, "")
		stop()
		if n := strings.Count(log.String(), "has not acknowledged"); n != 1 {
			t.Errorf("the log has %d warnings: %s", n, &log)
		}
	})
}

// A validation that takes too long reports a timeout, not a cancellation.
func TestValidationTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := &sdk.Connector{Name: "slow", Kind: sdk.Source, Check: func(ctx context.Context, _ *sdk.Config) []sdk.Problem {
			<-ctx.Done()
			return []sdk.Problem{{Key: "name", Text: ctx.Err().Error()}}
		}}
		w := New(Config{Connectors: Connectors{slow}}, Edges{Clock: sysclock.New(), Secrets: &Secrets{}})
		v := w.Validate(t.Context(), map[string]string{"name": "a", "connector.class": "slow"})
		if len(v.Problems) != 1 || v.Problems[0].Text != context.DeadlineExceeded.Error() {
			t.Errorf("the problems are %v", v.Problems)
		}
	})
}
