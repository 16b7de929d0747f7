package worker

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/connect/convert"
	"github.com/moldau/moldau/connect/internal/transform"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/base/longlock"
)

// task is one run of a task, from its start until it stops or fails.
type task struct {
	*run
	plan               *Plan
	chain              *transform.Chain
	key, value, header convert.Converter
	registeredKeys     bool // the keys start with a schema ID
	given              *sdk.Task
	observer           *observer
	holds              holds
	unacknowledged     backlog
	call               call
	stallTime          time.Duration
	unjoined           atomic.Bool     // a sink has waited for its group for stallTime
	idleSince          clock.Mono      // when the task last started or received records
	topics             map[string]bool // topics already reported

	deadLetterMu longlock.Lock
	deadLetters  *sender // nil before the first dead letter
}

func (r *run) newTask(plan *Plan) (t *task, err error) {
	t = &task{run: r, plan: plan, topics: map[string]bool{}, stallTime: stallTime}
	if plan.Connector.Kind == sdk.Sink { // twice the intended duration of a batch
		t.stallTime = max(stallTime, plan.consumerMillis("max.poll.interval.ms", pollInterval)/5)
	}
	t.observer = &observer{task: t, gauges: map[sdk.Gauge]float64{}, problems: map[string]string{}}
	t.chain, _ = transform.Compile(plan.raw) // already validated with the plan
	t.registeredKeys = slices.Contains([]string{"avro", "jsonschema", "protobuf"}, plan.keyConverter())
	if t.key, err = plan.converter("key.converter", &r.Edges); err != nil {
		return nil, err
	}
	if t.value, err = plan.converter("value.converter", &r.Edges); err != nil {
		return nil, err
	}
	if t.header, err = plan.converter("header.converter", &r.Edges); err != nil {
		return nil, err
	}
	t.given = &sdk.Task{
		Connector: r.id.Connector, ID: r.id.Task, Config: plan.Own, Logger: r.log, Standalone: r.Standalone,
		Now:     func() time.Time { return time.UnixMilli(r.Clock.Wall()) },
		Sleep:   t.sleep,
		Offset:  func(partition map[string]any) map[string]any { return r.Offsets.lookup(r.id.Connector, partition) },
		Offsets: func() []sdk.Offset { return r.Offsets.Of(r.id.Connector) },
		Reject:  t.reject, Observer: t.observer, Memory: r.Memory,
	}
	t.given.HasRun = func() bool { return r.UsedTopics != nil && len(r.UsedTopics(r.id.Connector)) > 0 }
	r.lastObserver.Store(t.observer)
	return t, nil
}

func (t *task) seen(topic string) bool {
	if t.topics[topic] {
		return true
	}
	t.topics[topic] = true
	t.Topic(t.id, topic)
	return false
}

// reject implements sdk.Task.Reject. If the record may not be skipped, reject holds the record, so
// that its offset is not committed even if the connector ignores the error.
func (t *task) reject(ctx context.Context, r sdk.Record, reason error) error {
	if reason == nil {
		reason = errors.New("the connector rejected the record")
	}
	stage := "TASK_PUT"
	if t.plan.Connector.Kind == sdk.Source {
		stage = "TASK_POLL"
	}
	raw, _ := r.Origin.(*kgo.Record)
	err := reason
	if r.Truncate == nil { // a skipped truncate would leave the whole copy wrong
		err = t.tolerate(ctx, stage, raw, reason)
	}
	if err != nil && raw != nil {
		t.holds.add(partitionOf(raw), raw.Offset, err)
	} else if err != nil {
		t.holds.add(r.From, r.Offset, err)
	}
	return err
}
