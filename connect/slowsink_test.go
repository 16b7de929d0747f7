package connect_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/connect"
	"github.com/moldau/moldau/connect/sdk"
)

// stuckSink blocks in its first Put until the worker cancels it. It counts the calls of that task's
// Flush that follow.
type stuckSink struct {
	state    *stuckState
	canceled bool
}

type stuckState struct {
	started atomic.Bool
	cause   atomic.Value
	flushes atomic.Int32
}

func (s *stuckSink) Put(ctx context.Context, _ []sdk.Record) error {
	if s.state.started.Swap(true) {
		return nil
	}
	<-ctx.Done()
	s.canceled = true
	s.state.cause.Store(context.Cause(ctx).Error())
	return sdk.Partly(1, ctx.Err())
}

func (s *stuckSink) Flush(context.Context) (map[sdk.TopicPartition]int64, error) {
	if s.canceled {
		s.state.flushes.Add(1)
	}
	return nil, nil
}

func (*stuckSink) Close() error { return nil }

// A write ends when its task is evicted, or when a rebalance cannot wait for it. Only a task that is
// still a member flushes afterwards. Neither case is a failure.
func TestStuckWriteIsCanceled(t *testing.T) {
	for _, c := range []struct {
		err  *kerr.Error
		want string
	}{{kerr.UnknownMemberID, "the task has lost its partitions 0"}, {kerr.RebalanceInProgress, "a rebalance cannot wait any longer for the sink 1"}} {
		t.Run(c.err.Message, func(t *testing.T) {
			state := &stuckState{}
			r := newRig(t, &sdk.Connector{Name: "stuck", Kind: sdk.Sink, OpenSink: func(context.Context, *sdk.Task) (sdk.SinkTask, error) { return &stuckSink{state: state}, nil }})
			r.cluster.ControlKey(kmsg.Heartbeat.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
				if r.cluster.KeepControl(); req.(*kmsg.HeartbeatRequest).Group != "connect-c" || !state.started.Load() || state.cause.Load() != nil {
					return nil, nil, false
				}
				resp := req.ResponseKind().(*kmsg.HeartbeatResponse)
				resp.ErrorCode = c.err.Code
				return resp, nil, true
			})
			r.produce("a", "b")
			r.put("connector.class=stuck", "topics=t", "restart.max=0", "consumer.override.max.poll.interval.ms=2000")
			eventually(t, "2", r.committed)
			cause, _ := state.cause.Load().(string)
			if got := fmt.Sprint(cause[:strings.IndexAny(cause+":", ":,")], " ", state.flushes.Load()); got != c.want || r.metric("task_failures_total")() != "0" {
				t.Errorf("got %q, want %q without a failure", got, c.want)
			}
		})
	}
}

func TestPollProperties(t *testing.T) {
	var largest, timeout atomic.Int32
	r := newRig(t, &sdk.Connector{Name: "counting", Kind: sdk.Sink, OpenSink: func(context.Context, *sdk.Task) (sdk.SinkTask, error) {
		return faultySink{put: func(records []sdk.Record) error {
			largest.Store(max(largest.Load(), int32(len(records))))
			return nil
		}}, nil
	}})
	r.cluster.ControlKey(kmsg.JoinGroup.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		if join := req.(*kmsg.JoinGroupRequest); join.Group == "connect-c" {
			timeout.Store(join.RebalanceTimeoutMillis)
		}
		return nil, nil, false
	})
	r.produce("a", "b", "c", "d", "e")
	r.put("connector.class=counting", "topics=t", "consumer.override.max.poll.records=2", "consumer.override.max.poll.interval.ms=700000")
	if eventually(t, "5", r.committed); largest.Load() != 2 || timeout.Load() != 700000 {
		t.Errorf("batches of %d records, and a rebalance timeout of %d ms", largest.Load(), timeout.Load())
	}
	if _, reply := r.call("PUT", "/connectors/c/config", map[string]string{"connector.class": "counting", "topics": "t", "consumer.override.max.poll.records": "0"}); !strings.Contains(reply, "from 1 to") {
		t.Error(reply)
	}
}

// A sink that fails may have discarded the records of its earlier calls of Put.
func TestFatalPutCommitsNoBufferedRecord(t *testing.T) {
	for name, fail := range map[string]func() error{"error": func() error { return errors.New("down") }, "panic": func() error { panic("down") }} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, &sdk.Connector{Name: "buffering", Kind: sdk.Sink, OpenSink: func(context.Context, *sdk.Task) (sdk.SinkTask, error) {
				var buffered bool
				return faultySink{
					put: func(records []sdk.Record) error {
						buffered = records[0].Offset == 0
						if buffered {
							return nil
						}
						return fail()
					},
					flush: func() (map[sdk.TopicPartition]int64, error) {
						if buffered {
							return map[sdk.TopicPartition]int64{}, nil
						}
						return nil, nil
					},
				}, nil
			}})
			r.produce("a", "b")
			r.put("connector.class=buffering", "topics=t", "consumer.override.max.poll.records=1")
			if r.awaitFailures(); r.committed() != "0" {
				t.Errorf("the committed offset is %s", r.committed())
			}
		})
	}
}

// hoardingSink confirms records only after Drain.
type hoardingSink struct{ faultySink }

func (s hoardingSink) Drain(context.Context) error { return s.put(nil) }

func TestUntilIdleDrains(t *testing.T) {
	r := newRig(t)
	r.produce("a", "b")
	var drained atomic.Bool
	sink := hoardingSink{faultySink{
		put: func(records []sdk.Record) error {
			drained.Store(records == nil)
			return nil
		},
		flush: func() (map[sdk.TopicPartition]int64, error) {
			if drained.Load() {
				return nil, nil
			}
			return map[sdk.TopicPartition]int64{}, nil
		},
	}}
	err := runStandalone(t, r.cluster.ListenAddrs()[0], &connect.Standalone{
		Idle: time.Millisecond, Configs: []map[string]string{{"name": "c", "connector.class": "hoarding", "topics": "t", "value.converter": "string"}},
		Custom: []*sdk.Connector{{Name: "hoarding", Kind: sdk.Sink, OpenSink: func(context.Context, *sdk.Task) (sdk.SinkTask, error) { return sink, nil }}},
	})
	if !errors.Is(err, connect.ErrIdle) || r.committed() != "2" {
		t.Errorf("it ended with %v at offset %s", err, r.committed())
	}
}
