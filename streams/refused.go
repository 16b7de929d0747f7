package streams

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/streams/internal/engine"
)

// refusal is an answer of the cluster that a record would get again and again.
type refusal struct {
	topic string
	cause error
}

func (r refusal) Error() string {
	text := fmt.Sprintf("the topic %s refuses it: %v", r.topic, r.cause)
	if tooLarge(r.cause) {
		text += "; raise " + maxMessageBytes + " of that topic, and allow the application DescribeConfigs on it"
	}
	return text
}

func (r refusal) Unwrap() error { return r.cause }

// refuses tells whether an error is such an answer.
func refuses(err error) bool {
	return refusesAll(err) || tooLarge(err) ||
		errors.Is(err, kerr.InvalidRecord) || errors.Is(err, kerr.InvalidTimestamp) || errors.Is(err, kerr.PolicyViolation)
}

func tooLarge(err error) bool {
	return errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge)
}

// refusesAll tells whether any record for the topic would get it.
func refusesAll(err error) bool {
	return errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.InvalidTopicException) || errors.Is(err, kerr.TopicAuthorizationFailed)
}

// closedFor is how long nothing is written to a topic after such an answer. It may be
// made meanwhile.
const closedFor = 30 * time.Second

// trial finds the record whose results the cluster refuses. An answer is for a batch,
// and that may hold the results of many records. So the work since the last commit is
// done again with half as many records in a commit, until the one that is refused has
// a single one in it.
type trial struct {
	limit  int // records in a commit; 0 is no limit
	done   int // records since the last commit
	last   spot
	guilty map[spot]refusal
	topics map[string]closedTopic
	pause  time.Duration // after the last temporary failure, if nothing was committed since
}

// closedTopic is a topic that takes no record for now.
type closedTopic struct {
	why   refusal
	until time.Time
}

// closed tells tasks which topics those are; nil is none.
func (x *trial) closed() func(string) error {
	if len(x.topics) == 0 {
		return nil
	}
	return func(topic string) error {
		if c, ok := x.topics[topic]; ok && time.Now().Before(c.until) {
			return c.why
		}
		return nil
	}
}

// spot is where a record is.
type spot struct {
	topic     string
	partition int32
	offset    int64
}

func (x *trial) most() int {
	if x.limit > 0 {
		return x.limit
	}
	return 1 << 30
}

func (x *trial) did(t *engine.Task, n int) {
	if n > 0 {
		topic, offset := t.Last()
		x.done, x.last = x.done+n, spot{topic, t.Partition, offset}
	}
}

// passed takes larger steps after a commit.
func (x *trial) passed(offsets map[string]map[int32]engine.Offset) {
	x.done, x.pause = 0, 0
	if x.limit *= 2; x.limit > pollLenMax {
		x.limit = 0
	}
	for at := range x.guilty { //det:ok each for itself
		if offsets[at.topic][at.partition].Next > at.offset {
			delete(x.guilty, at)
		}
	}
}

// judge tells tasks which records were found guilty; nil is none.
func (x *trial) judge() func(*engine.Message) *engine.Failure {
	if len(x.guilty) == 0 {
		return nil
	}
	return func(m *engine.Message) *engine.Failure {
		if why, ok := x.guilty[spot{m.Topic, m.Partition, m.Offset}]; ok {
			return &engine.Failure{Stage: "write", Op: "To " + why.topic, Err: why}
		}
		return nil
	}
}

// refused undoes what came since the last commit, and does it again in smaller steps, or
// without the record that is to blame.
func (s *session) refused(ctx context.Context, why refusal) error {
	if tooLarge(why) {
		if err := s.resized(ctx, why.topic); err != nil {
			return err
		}
	}
	x := &s.trial
	_, before := x.guilty[x.last]
	all := refusesAll(why)
	if all {
		closed := x.closed()
		before = closed != nil && closed(why.topic) != nil
	}
	switch {
	case all && !before:
		if x.topics == nil {
			x.topics = map[string]closedTopic{}
		}
		x.topics[why.topic] = closedTopic{why, time.Now().Add(closedFor)}
	case x.done > 1 && !all:
		x.limit = x.done / 2
	case x.done == 0 || before: // nothing that could be left out: a timer's result, or the dead letter
		return permanent{s.unwritable(why)}
	default:
		if x.guilty == nil {
			x.guilty = map[spot]refusal{}
		}
		x.guilty[x.last], x.limit = why, 1
	}
	s.a.cfg.Logger.Info("work is done again, to find the record that is refused", "cause", why, "records", x.limit)
	return s.abort(ctx)
}

// unwritable describes a refused record that OnFailure cannot help with.
func (s *session) unwritable(why refusal) error {
	x := &s.trial
	switch {
	case why.topic != s.a.cfg.DeadLetters:
		return fmt.Errorf("a timer's result, or state, cannot be written: %w", why)
	case x.done == 1:
		return fmt.Errorf("the dead letter for the record %s-%d at offset %d cannot be written (OnFailure may return Skip instead): %w", x.last.topic, x.last.partition, x.last.offset, why)
	}
	return fmt.Errorf("a dead letter cannot be written (OnFailure may return Skip instead): %w", why)
}

// abort ends the transaction without effect, and takes the tasks back to the last commit.
func (s *session) abort(ctx context.Context) error {
	if s.txn != nil {
		s.inTxn = false
		if _, err := s.txn.End(ctx, kgo.TryAbort); err != nil {
			return fmt.Errorf("abort the transaction: %w", err)
		}
	}
	s.mu.Lock()
	s.err = nil
	s.mu.Unlock()
	return s.undo()
}
