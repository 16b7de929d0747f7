package connect_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/connect/sdk"
)

// countingSink is a destination whose only history is its number of records, so later writes hide a restore.
type countingSink struct {
	task    atomic.Pointer[sdk.Task]
	records atomic.Int64
	fatal   bool
	// restoreInPut makes the next Put fail, and removes a record.
	restoreInPut atomic.Bool
}

func (s *countingSink) Put(ctx context.Context, records []sdk.Record) error {
	err := s.task.Load().VerifyWrites(ctx, false)
	if err != nil {
		return err
	}
	if s.restoreInPut.Swap(false) {
		s.records.Add(-1)
		return sdk.Retriable(errors.New("the connection was lost"))
	}
	s.records.Add(int64(len(records)))
	return nil
}

func (s *countingSink) Verify(_ context.Context, receipts []sdk.Receipt) error {
	for i := range receipts {
		r, now := &receipts[i], s.records.Load()
		old, _ := strconv.ParseInt(r.Text, 10, 64) // 0 at first
		if now < old {
			r.Loss, r.Fatal = "the counter is lower", s.fatal
		}
		if r.Written {
			r.Text = fmt.Sprint(now)
		}
	}
	return nil
}

func (*countingSink) Flush(context.Context) (map[sdk.TopicPartition]int64, error) { return nil, nil }
func (*countingSink) Close() error                                                { return nil }

// newCountingRig returns a rig whose sink has committed two records.
func newCountingRig(t *testing.T, to *countingSink) *rig {
	r := newRig(t, &sdk.Connector{Name: "counting", Kind: sdk.Sink, OpenSink: func(_ context.Context, task *sdk.Task) (sdk.SinkTask, error) {
		to.task.Store(task)
		return to, nil
	}})
	r.produce("a", "b")
	r.put("connector.class=counting", "topics=t")
	eventually(t, "2", r.committed)
	return r
}

func (r *rig) awaitStatus(text string) {
	r.t.Helper()
	eventually(r.t, text, func() string {
		status := r.must("GET", "/connectors/c/status", nil)
		if strings.Contains(status, text) {
			return text
		}
		return status
	})
}

// whileStopped calls f while the connector has no tasks.
func (r *rig) whileStopped(f func()) {
	r.must("PUT", "/connectors/c/stop", nil)
	r.awaitStatus(`"state":"STOPPED"`)
	eventually(r.t, "Empty", func() string {
		groups, _ := kadm.NewClient(r.client).DescribeGroups(r.t.Context(), "connect-c") // an error has no state
		return groups["connect-c"].State
	})
	f()
	r.must("PUT", "/connectors/c/resume", nil)
}

// An idle sink notices a restore. The report survives later writes and restarts, until the user sets the offsets.
func TestSinkReportsRestore(t *testing.T) {
	const report = "may lack records of t-0 before offset 2: the counter is lower"
	to := &countingSink{}
	r := newCountingRig(t, to)
	to.records.Store(1)
	r.awaitStatus(report)
	r.whileStopped(func() { r.produce("c", "d") })
	eventually(t, "4", r.committed)
	r.awaitStatus(report)
	eventually(t, "1", r.metric("task_problems"))
	r.whileStopped(func() {
		offset := sdk.Offset{Partition: map[string]any{"kafka_topic": "t", "kafka_partition": 0}, Offset: map[string]any{"kafka_offset": 4}}
		r.must("PATCH", "/connectors/c/offsets", map[string]any{"offsets": []sdk.Offset{offset}})
	})
	r.produce("e")
	eventually(t, "5", r.committed)
	eventually(t, "0", r.metric("task_problems"))
}

// A sink verifies its destination before it repeats a write.
func TestSinkVerifiesAfterError(t *testing.T) {
	to := &countingSink{}
	r := newCountingRig(t, to)
	to.restoreInPut.Store(true)
	r.produce("c")
	r.awaitStatus("may lack records of t-0 before offset 3")
}

// After a fatal loss, a sink writes nothing until its offsets are reset.
func TestSinkStopsAtFatalLoss(t *testing.T) {
	to := &countingSink{fatal: true}
	r := newCountingRig(t, to)
	r.whileStopped(func() {
		to.records.Store(0)
		r.produce("c", "d")
	})
	r.awaitStatus("may lack records of t-0")
	r.awaitFailures()
	if to.records.Load() != 0 || r.committed() != "2" {
		t.Errorf("the sink has written %d records, and has committed %s", to.records.Load(), r.committed())
	}
	r.whileStopped(func() { r.must("DELETE", "/connectors/c/offsets", nil) })
	eventually(t, "4 4", func() string { return fmt.Sprint(to.records.Load(), " ", r.committed()) })
}
