package streams

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/kafkaclient/violation"
	"github.com/moldau/moldau/streams/internal/engine"
)

// rejection is a produce error that every retry of the record would get again.
type rejection struct {
	topic string
	cause error
}

func (r rejection) Error() string {
	text := fmt.Sprintf("the topic %s rejected the record: %v", r.topic, r.cause)
	if tooLarge(r.cause) {
		text += "; raise " + maxMessageBytes + " for that topic, and grant the application DescribeConfigs on it"
	}
	if errors.Is(r.cause, kerr.InvalidTimestamp) {
		text += "; the event time is too far from the broker's clock: raise " + timestampAfterMax + " or " + timestampBeforeMax + " for that topic"
	}
	return text
}

func (r rejection) Unwrap() error { return r.cause }

// RejectingTopic returns the topic that has rejected a record, given the Err of a Failure in the stage
// "write". It returns "" for any other error.
func RejectingTopic(err error) string {
	r, _ := errors.AsType[rejection](err)
	return r.topic
}

// isRejection reports whether every retry of the record would fail with err.
func isRejection(err error) bool {
	return rejectsAll(err) || tooLarge(err) ||
		errors.Is(err, kerr.InvalidRecord) || errors.Is(err, kerr.InvalidTimestamp) || errors.Is(err, kerr.PolicyViolation)
}

func tooLarge(err error) bool {
	return errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge)
}

// rejectsAll reports whether every record for the topic would fail with err.
func rejectsAll(err error) bool {
	return errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.InvalidTopicException) || errors.Is(err, kerr.TopicAuthorizationFailed)
}

// blockDuration is how long nothing is written to a topic after such an error. The topic may be
// created during that time.
const blockDuration = 30 * time.Second

// bisection finds the record whose results the cluster rejects. A produce error applies to a batch,
// which may hold the results of many records. The session therefore repeats the work since the last
// commit with half as many records per commit, until the rejected commit covers a single record.
// That record may also have released buffered records and fired punctuations. The session then
// halves the batches until the rejected results have a single cause.
type bisection struct {
	limit    int // records per commit; 0 means no limit
	done     int // records since the last commit
	last     position
	sent     int   // messages since the last commit, while there is a limit
	cuts     []int // earlier messages are awaited before each of these messages is sent
	culprits map[culprit]finding
	topics   map[string]blockedTopic
	pause    time.Duration // backoff after the last temporary failure; reset by a commit
}

// blockedTopic is a topic that currently rejects all records, or all records above a size. Tasks
// check it to attribute a failure immediately, even if many records have updated the same key of a
// store.
type blockedTopic struct {
	why   rejection
	bytes int // size of key and value at which records are rejected
	until time.Time
}

// closed returns the function with which tasks check for blocked topics, or nil if there are none.
func (x *bisection) closed() func(string, int) error {
	maps.DeleteFunc(x.topics, func(_ string, c blockedTopic) bool { return !time.Now().Before(c.until) })
	if len(x.topics) == 0 {
		return nil
	}
	return func(topic string, bytes int) error {
		if c, ok := x.topics[topic]; ok && bytes >= c.bytes {
			return c.why
		}
		return nil
	}
}

// position identifies an input record.
type position struct {
	topic     string
	partition int32
	offset    int64
	row       int32 // see engine.RowOf
}

// culprit is the cause of a rejection: an input record, or another engine.Cause.
type culprit struct {
	position position
	cause    engine.Cause
}

func culpritOf(at position, cause engine.Cause) culprit {
	if cause == engine.ByRecord {
		return culprit{position: at}
	}
	return culprit{cause: cause}
}

// finding is the rejection of a culprit. It applies until the record during which it was found is
// committed.
type finding struct {
	why    rejection
	during position
}

// suspect is the nth message since the last commit.
type suspect struct {
	n     int
	cause engine.Cause
}

// awaitCut waits for the earlier messages if a cut precedes the next one. It returns false if one of them has failed;
// nothing more must be sent then.
func (s *session) awaitCut() bool {
	if !slices.Contains(s.bisection.cuts, s.bisection.sent) {
		return true
	}
	ctx, cancel := context.WithTimeout(context.Background(), endTimeout)
	defer cancel()
	err := s.await(ctx)
	if err != nil {
		s.fail(err)
	}
	return err == nil
}

// trace returns the produce callback for a message during a bisection.
func (s *session) trace(m *engine.Message, done promise) promise {
	x := &s.bisection
	one := suspect{x.sent, m.Cause()}
	x.sent++
	return func(r *kgo.Record, err error) {
		if isRejection(err) {
			s.mu.Lock()
			s.suspects = append(s.suspects, one)
			s.mu.Unlock()
		}
		done(r, err)
	}
}

// blame returns the cause of the rejected messages. If they have several causes, it adds a cut
// between them and returns false.
func (x *bisection) blame(suspects []suspect) (engine.Cause, bool) {
	if len(suspects) == 0 {
		return engine.ByRecord, true
	}
	slices.SortFunc(suspects, func(a, b suspect) int { return a.n - b.n })
	suspects = slices.CompactFunc(suspects, func(a, b suspect) bool { return a.cause == b.cause })
	if len(suspects) > 1 {
		x.cuts = append(x.cuts, suspects[len(suspects)/2].n)
	}
	return suspects[0].cause, len(suspects) == 1
}

func (x *bisection) most() int {
	if x.limit > 0 {
		return x.limit
	}
	return 1 << 30
}

func (x *bisection) did(t *engine.Task, n int) {
	if n > 0 {
		topic, offset := t.Last()
		x.done, x.last = x.done+n, position{topic, t.Partition, offset, engine.LastRow(t)}
	}
}

// passed doubles the limit after a successful commit.
func (x *bisection) passed(offsets map[string]map[int32]engine.Offset) {
	x.done, x.sent, x.pause = 0, 0, 0
	if x.limit *= 2; x.limit > pollLenMax {
		x.limit, x.cuts = 0, nil
	}
	maps.DeleteFunc(x.culprits, func(_ culprit, v finding) bool {
		return offsets[v.during.topic][v.during.partition].Next > v.during.offset
	})
}

// configure passes the results of the bisection to a task.
func (x *bisection) configure(t *engine.Task) {
	t.Traced, t.Refused, t.Closed = x.limit > 0 || len(x.culprits) > 0, x.failureFunc(), x.closed()
}

// failureFunc returns the function with which tasks look up known culprits, or nil if there are
// none.
func (x *bisection) failureFunc() func(*engine.Message, engine.Cause) *engine.Failure {
	if len(x.culprits) == 0 {
		return nil
	}
	return func(m *engine.Message, cause engine.Cause) *engine.Failure {
		if v, ok := x.culprits[culpritOf(position{m.Topic, m.Partition, m.Offset, engine.RowOf(m)}, cause)]; ok {
			return &engine.Failure{Stage: "write", Op: "To " + v.why.topic, Err: v.why}
		}
		return nil
	}
}

// handleRejection rolls back to the last commit. The work is then repeated in smaller steps, or
// without the culprit.
func (s *session) handleRejection(ctx context.Context, why rejection) error {
	if tooLarge(why) {
		if err := s.resized(ctx, why.topic); err != nil {
			return err
		}
	}
	why.cause = violation.Explain(ctx, s.cl, why.topic, why.cause)
	x := &s.bisection
	s.mu.Lock()
	suspects := s.suspects
	s.mu.Unlock()
	if !x.narrow(why, int(s.batchBytes(why.topic)), suspects) {
		return permanent{s.unwritable(why)}
	}
	s.a.cfg.Logger.Info("reprocessing to find the rejected record", "cause", why, "records", x.limit)
	return s.abort(ctx)
}

// narrow takes one step toward the cause of a rejection. It returns false if nothing can be
// excluded, as with the result of a wall-clock punctuation or a dead letter.
func (x *bisection) narrow(why rejection, batchBytes int, suspects []suspect) bool {
	closed := blockedTopic{why: why, until: time.Now().Add(blockDuration)}
	if tooLarge(why) {
		closed.bytes = batchBytes - batchHeaderBytes // bisection finds records just below this size
	}
	if was, known := x.topics[why.topic]; (rejectsAll(why) || tooLarge(why)) && (!known || closed.bytes < was.bytes) {
		if x.topics == nil {
			x.topics = map[string]blockedTopic{}
		}
		x.topics[why.topic] = closed
		return true
	}
	if rejectsAll(why) || x.done == 0 {
		return false
	}
	if x.done > 1 || x.limit == 0 {
		x.limit = max(1, x.done/2)
		return true
	}
	x.limit = 1
	cause, found := x.blame(suspects)
	if !found {
		return true
	}
	who := culpritOf(x.last, cause)
	if _, before := x.culprits[who]; before || cause == engine.ByWallTimer {
		return false
	}
	if x.culprits == nil {
		x.culprits = map[culprit]finding{}
	}
	x.culprits[who], x.cuts = finding{why, x.last}, nil
	return true
}

// unwritable returns the error for a rejected record that OnFailure cannot handle.
func (s *session) unwritable(why rejection) error {
	x := &s.bisection
	switch {
	case why.topic != s.a.cfg.DeadLetters:
		return fmt.Errorf("cannot write state or the result of a punctuation: %w", why)
	case x.done == 1:
		return fmt.Errorf("cannot write the dead letter for the record %s-%d at offset %d (OnFailure may return Skip instead): %w", x.last.topic, x.last.partition, x.last.offset, why)
	}
	return fmt.Errorf("cannot write a dead letter (OnFailure may return Skip instead): %w", why)
}

// abort aborts the transaction and rolls the tasks back to the last commit.
func (s *session) abort(ctx context.Context) error {
	if s.txn != nil {
		s.inTxn = false
		if _, err := s.txn.End(ctx, kgo.TryAbort); err != nil {
			return fmt.Errorf("cannot abort the transaction: %w", err)
		}
	}
	s.mu.Lock()
	s.err, s.suspects = nil, nil
	s.mu.Unlock()
	return s.undo()
}
