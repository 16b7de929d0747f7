package coord

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// repliesWaitingMax is the maximum number of pending requests per coordinator. These are joins and
// syncs that wait for other members, and responses that wait for the high watermark. Further
// requests are rejected with COORDINATOR_NOT_AVAILABLE.
const repliesWaitingMax = 1 << 20

// State is the lifecycle state of a Runtime.
type State uint8

const (
	// Idle means that this broker does not lead the partition. Requests fail with NOT_COORDINATOR.
	Idle State = iota
	// Loading means that the log is being read. Requests fail with COORDINATOR_LOAD_IN_PROGRESS.
	Loading
	// Active means that the state machine handles requests.
	Active
	// Failed means that an append failed and the log must be reloaded with Begin. Requests fail
	// with COORDINATOR_NOT_AVAILABLE, which clients retry.
	Failed
)

func (s State) String() string {
	return [...]string{"idle", "loading", "active", "failed"}[s]
}

// Log is the partition in which the coordinator stores its state. The shard that runs the Runtime
// leads this partition.
type Log interface {
	// Takes reports whether Append would currently accept records. The Runtime calls it before it
	// calls the state machine.
	Takes() bool
	// Append appends one batch and returns the offset of its last record. It never blocks and does
	// not retain b or the bytes that b refers to. It returns an error and appends nothing if the
	// broker is no longer the leader, the batch is too large (ErrTooLarge) or there is no space.
	//
	// Append may call the Runtime's Committed and Fail methods. The resulting replies are then
	// returned by the outer Runtime call that triggered the append.
	Append(t Times, b Batch) (last int64, err error)
	// TakesOf returns the error with which the log would reject a transactional batch from p, or
	// ErrNone. If marker is not nil, it checks the marker instead.
	TakesOf(p Producer, marker *Marker) kafka.ErrorCode
}

// ErrTooLarge is returned by Log.Append for a batch that exceeds both max.message.bytes and
// BatchBytesMin. The Runtime never splits a batch. State machines check the size first (see Fits), so the
// Runtime treats this error like any other failed append.
var ErrTooLarge = errors.New("coordinator record batch exceeds max.message.bytes")

// Config configures a Runtime.
type Config struct {
	// New creates an empty state machine.
	New func() Machine
	// Log stores the records.
	Log Log
	// Events receives the state machine's events.
	Events event.Sink
	// CommitTimeout is how long a response waits for the high watermark
	// (offsets.commit.timeout.ms). After the timeout the request fails with
	// COORDINATOR_NOT_AVAILABLE, as in Kafka. The state change is not undone, and its records may
	// still be committed.
	CommitTimeout time.Duration
	// Send sends a state machine's request to a broker. It must not block. The response must be
	// passed to Answered. Send may be nil if the state machine sends no requests.
	Send func(Send)
}

// Runtime manages the lifecycle of one partition's coordinator. Create it with NewRuntime. No
// method blocks. A returned slice of replies is valid until the next call.
type Runtime struct {
	cfg     Config
	state   State
	machine Machine
	err     error // the cause, in state Failed

	maxMessageBytes int // the topic's max.message.bytes

	checkedAt clock.Mono    // time of the last call to Log.Takes
	closed    bool          // the last call to Log.Takes returned false
	paused    time.Duration // total time for which the log was closed; the state machine's clock lags by this much

	end           int64 // one past the last record loaded or appended
	highWatermark int64
	requests      map[Token]Request // requests without a response
	waiting       []waiting         // sorted by after, then in order of creation
	waitingFrom   int               // index of the first live entry in waiting
	sends         []waitingSend     // sorted by after
	appending     bool              // Log.Append is running and may call back
	failure       error             // passed to Fail during an append
	ready         []Reply           // the result of the current call
}

// waiting is a reply that is sent when the high watermark reaches after. It times out at until.
type waiting struct {
	after int64
	until clock.Mono
	reply Reply
}

// waitingSend is a request that is sent when the high watermark reaches after. It never times out,
// because nothing else would send it.
type waitingSend struct {
	after int64
	send  Send
}

// NewRuntime returns an idle Runtime.
func NewRuntime(cfg Config) (*Runtime, error) {
	if cfg.New == nil || cfg.Log == nil || cfg.Events == nil || cfg.CommitTimeout <= 0 {
		return nil, fmt.Errorf("coordinator runtime: Config needs New, Log, Events and a positive CommitTimeout")
	}
	return &Runtime{cfg: cfg}, nil
}

// State returns the lifecycle state.
func (r *Runtime) State() State { return r.state }

// Err returns the cause of the failure in state Failed, and nil in other states.
func (r *Runtime) Err() error { return r.err }

// Machine returns the state machine, or nil if the Runtime is idle or failed. It is meant for
// metrics and tests. Callers must not modify the state machine, because that would break the
// ordering guarantees.
func (r *Runtime) Machine() Machine { return r.machine }

// Census returns the state machine's counts, or nil if the Runtime is not active.
func (r *Runtime) Census() []Count {
	if r.state != Active {
		return nil
	}
	return r.machine.Census()
}

// Kept returns up to atMost committed offsets. It returns nil if the Runtime is not active or the
// state machine stores no offsets.
func (r *Runtime) Kept(atMost int) []Kept {
	if k, ok := r.machine.(Keeper); ok && r.state == Active {
		return k.Kept(atMost)
	}
	return nil
}

// Waiting returns the number of requests that have no response yet.
func (r *Runtime) Waiting() int { return len(r.requests) }

// SetMaxMessageBytes sets the topic's max.message.bytes. Call it before the first Begin and
// whenever the value changes.
func (r *Runtime) SetMaxMessageBytes(n int) {
	r.maxMessageBytes = n
	if r.machine != nil {
		r.machine.SetMaxMessageBytes(n)
	}
}

// Begin starts a load after this broker becomes the leader or after a failure. start is the log
// start offset. Any existing state machine is dropped first.
func (r *Runtime) Begin(start int64) []Reply {
	invariant.Check(!r.appending, "Begin called during an append")
	if invariant.Enabled {
		defer r.auditDropped(kafka.ErrNotCoordinator)()
	}
	r.ready = r.ready[:0]
	r.drop(kafka.ErrNotCoordinator)
	r.machine = r.cfg.New()
	r.machine.SetMaxMessageBytes(r.maxMessageBytes)
	r.state, r.err = Loading, nil
	r.end, r.highWatermark = start, 0
	return r.ready
}

// Replay passes one record to the state machine during a load. Records must be passed in offset
// order, without control batches. Compaction and control batches may leave gaps between offsets. An
// error means that the state machine cannot decode the record. The caller decides whether to
// continue.
func (r *Runtime) Replay(rec Record, offset int64) error {
	invariant.Check(r.state == Loading, "replay in state %s", r.state)
	invariant.Check(offset >= r.end, "replay of offset %d after %d", offset, r.end)
	r.end = offset + 1
	return r.machine.Replay(rec, offset)
}

// Loaded completes the load and starts handling requests. end is the log end offset, up to which
// records were replayed.
func (r *Runtime) Loaded(t Times, topics Cluster, end, highWatermark int64) {
	invariant.Check(r.state == Loading, "loaded in state %s", r.state)
	invariant.Check(end >= r.end, "load ended at offset %d, but records up to %d were replayed", end, r.end)
	r.end, r.highWatermark = end, highWatermark
	r.state = Active
	r.machine.Loaded(r.machineTimes(t), topics)
}

// machineTimes checks whether the log accepts appends and converts t to the state machine's clock.
func (r *Runtime) machineTimes(t Times) Times {
	if r.closed {
		r.paused += t.Mono.Sub(r.checkedAt)
	}
	r.checkedAt, r.closed = t.Mono, !r.cfg.Log.Takes()
	t.Mono = t.Mono.Add(-r.paused)
	return t
}

// Handle processes one request.
func (r *Runtime) Handle(t Times, topics Cluster, req Request) (replies []Reply) {
	if invariant.Enabled {
		defer r.auditHandled(r.state, req, &replies)
	}
	r.ready = r.ready[:0]
	now := r.machineTimes(t)
	if code := r.rejectCode(&req); code != kafka.ErrNone {
		return append(r.ready, Reply{req.Token, r.anyMachine().Refuse(req.Body, code)})
	}
	if req.Txn != nil || req.Marker != nil {
		if code := r.checkTxn(&req); code != kafka.ErrNone {
			return append(r.ready, Reply{req.Token, r.machine.Refuse(req.Body, code)})
		}
	}
	_, taken := r.requests[req.Token]
	invariant.Check(!taken, "token %d is in use", req.Token)
	if r.requests == nil {
		r.requests = make(map[Token]Request)
	}
	r.requests[req.Token] = req
	r.apply(t, r.machine.Handle(now, topics, req))
	return r.ready
}

// checkTxn returns the error with which the log would reject the request's transactional batch or
// marker, or ErrNone.
func (r *Runtime) checkTxn(req *Request) kafka.ErrorCode {
	if req.Marker != nil {
		return r.cfg.Log.TakesOf(req.Marker.Producer, req.Marker)
	}
	return r.cfg.Log.TakesOf(*req.Txn, nil)
}

// rejectCode returns the error with which req must currently be rejected, or ErrNone.
func (r *Runtime) rejectCode(req *Request) kafka.ErrorCode {
	switch {
	case r.state == Idle:
		return kafka.ErrNotCoordinator
	case r.state == Loading:
		return kafka.ErrCoordinatorLoadInProgress
	case r.state == Failed, len(r.requests) >= repliesWaitingMax, r.closed && (req.Unconfirmed || r.machine.Writes(req.Body)):
		return kafka.ErrCoordinatorNotAvailable
	}
	return kafka.ErrNone
}

// anyMachine returns a state machine for building error responses. Its state does not matter.
func (r *Runtime) anyMachine() Machine {
	if r.machine != nil {
		return r.machine
	}
	return r.cfg.New()
}

// Answered passes the response to a Send to the state machine. resp is nil if no response arrived.
func (r *Runtime) Answered(t Times, topics Cluster, id uint64, resp kmsg.Response) []Reply {
	r.ready = r.ready[:0]
	if r.state == Active {
		r.apply(t, r.machine.(Sender).Answered(r.machineTimes(t), topics, id, resp))
	}
	return r.ready
}

// Deleted notifies the state machine of deleted topics.
func (r *Runtime) Deleted(deleted []metaimage.TopicRef) {
	if r.state == Active {
		r.machine.Deleted(deleted)
	}
}

// Changed notifies the state machine of changed topics if it implements Watcher.
func (r *Runtime) Changed(topics []string) {
	if w, wants := r.machine.(Watcher); wants && r.state == Active {
		w.Changed(topics)
	}
}

// Tick fires the timers that are due. Call it at Deadline, and also periodically before then,
// because the Runtime notices that the log has closed or reopened only when it is called.
func (r *Runtime) Tick(t Times, topics Cluster) []Reply {
	if invariant.Enabled {
		defer r.auditTick(t)
	}
	r.ready = r.ready[:0]
	if r.state == Active {
		now := r.machineTimes(t)
		r.expire(t.Mono)
		if !r.closed {
			r.apply(t, r.machine.Tick(now, topics))
		}
	}
	return r.ready
}

// Deadline returns the time at which Tick must be called next, unless the log closes or reopens
// earlier.
func (r *Runtime) Deadline() (at clock.Mono, ok bool) {
	if r.state != Active {
		return 0, false
	}
	if !r.closed {
		at, ok = r.machine.Deadline()
		at = at.Add(r.paused)
	}
	if r.waitingFrom < len(r.waiting) {
		if until := r.waiting[r.waitingFrom].until; !ok || until < at {
			return until, true
		}
	}
	return at, ok
}

// Committed advances the high watermark to hw. Every record below hw is committed.
func (r *Runtime) Committed(hw int64) []Reply {
	if r.state != Active || hw <= r.highWatermark {
		return nil
	}
	r.highWatermark = hw
	if r.appending {
		return nil
	}
	r.ready = r.ready[:0]
	r.release()
	if invariant.Enabled {
		r.audit()
	}
	return r.ready
}

// release sends the replies and requests that the high watermark has passed.
func (r *Runtime) release() {
	for r.waitingFrom < len(r.waiting) && r.waiting[r.waitingFrom].after <= r.highWatermark {
		r.respond(r.next())
	}
	r.trim()
	left := 0
	for left < len(r.sends) && r.sends[left].after <= r.highWatermark {
		r.cfg.Send(r.sends[left].send)
		left++
	}
	r.sends = slices.Delete(r.sends, 0, left)
}

// expire fails the replies that have timed out. The first reply in the queue is the oldest.
func (r *Runtime) expire(now clock.Mono) {
	if invariant.Enabled {
		defer r.auditTimedOut(now)()
	}
	for r.waitingFrom < len(r.waiting) && r.waiting[r.waitingFrom].until <= now {
		reply := r.next()
		mark.Hit("coord.commit-timed-out")
		reply.Response = r.machine.Refuse(r.requests[reply.Token].Body, kafka.ErrCoordinatorNotAvailable)
		r.respond(reply)
	}
	r.trim()
}

// next removes and returns the first waiting reply.
func (r *Runtime) next() Reply {
	reply := r.waiting[r.waitingFrom].reply
	r.waiting[r.waitingFrom] = waiting{}
	r.waitingFrom++
	return reply
}

// trim reclaims the queue space of replies that were sent.
func (r *Runtime) trim() {
	switch {
	case r.waitingFrom == len(r.waiting):
		r.waiting, r.waitingFrom = r.waiting[:0], 0
	case r.waitingFrom > len(r.waiting)/2:
		n := copy(r.waiting, r.waiting[r.waitingFrom:])
		clear(r.waiting[n:])
		r.waiting, r.waitingFrom = r.waiting[:n], 0
	}
}

// Fail reports that the load failed or that an accepted append will never be committed, for example
// after a write error. The state machine is dropped, and its pending requests fail with
// COORDINATOR_NOT_AVAILABLE. Call Begin to reload.
func (r *Runtime) Fail(err error) []Reply {
	if r.appending {
		r.failure = err
		return nil
	}
	r.ready = r.ready[:0]
	r.fail(err)
	return r.ready
}

// Unload reports that this broker no longer leads the partition. The state machine is dropped, and
// its pending requests fail with NOT_COORDINATOR.
func (r *Runtime) Unload() []Reply {
	invariant.Check(!r.appending, "Unload called during an append")
	if invariant.Enabled {
		defer r.auditDropped(kafka.ErrNotCoordinator)()
	}
	r.ready = r.ready[:0]
	r.drop(kafka.ErrNotCoordinator)
	r.state, r.err = Idle, nil
	return r.ready
}

// apply executes an Outcome of the state machine.
func (r *Runtime) apply(t Times, out Outcome) {
	if invariant.Enabled {
		defer r.auditBarrier(out)
	}
	for _, ev := range out.Events {
		r.cfg.Events.Emit(ev)
	}
	for _, reply := range out.Immediate {
		r.respond(reply)
	}
	writes := len(out.Records) > 0 || out.Marker != nil
	for i, from := 0, 0; writes && i <= len(out.Splits); i++ {
		to := len(out.Records)
		if i < len(out.Splits) {
			to = out.Splits[i]
		}
		if err := r.append(t, Batch{Records: out.Records[from:to], Txn: out.Txn, Marker: out.Marker}); err != nil {
			r.fail(fmt.Errorf("append %d coordinator records at offset %d: %w", to-from, r.end, err))
			return
		}
		from = to
	}
	if !writes && (!out.Barrier || r.end <= r.highWatermark) {
		for _, reply := range out.Replies {
			r.respond(reply)
		}
		for _, send := range out.Sends {
			r.cfg.Send(send)
		}
		return
	}
	for i := range out.Sends {
		r.sends = append(r.sends, waitingSend{after: r.end, send: out.Sends[i]})
	}
	for _, reply := range out.Replies {
		r.waiting = append(r.waiting, waiting{after: r.end, until: t.Mono.Add(r.cfg.CommitTimeout), reply: reply})
	}
	r.release()
}

// append appends a batch to the log.
func (r *Runtime) append(t Times, b Batch) error {
	r.appending = true
	last, err := r.cfg.Log.Append(t, b)
	r.appending = false
	if err = errors.Join(err, r.failure); err != nil {
		r.failure = nil
		return err
	}
	invariant.Check(last >= r.end, "append returned offset %d, below the log end offset %d", last, r.end)
	r.end = last + 1
	return nil
}

// respond completes a pending request with reply.
func (r *Runtime) respond(reply Reply) {
	_, ok := r.requests[reply.Token]
	invariant.Check(ok, "reply for token %d, which has no pending request", reply.Token)
	delete(r.requests, reply.Token)
	r.ready = append(r.ready, reply)
}

// fail drops the state machine until the log is reloaded.
func (r *Runtime) fail(err error) {
	if invariant.Enabled {
		defer r.auditDropped(kafka.ErrCoordinatorNotAvailable)()
	}
	if r.state == Idle || r.state == Failed {
		return
	}
	r.drop(kafka.ErrCoordinatorNotAvailable)
	mark.Hit("coord.failed")
	r.state, r.err = Failed, err
}

// drop discards the state machine and fails all pending requests with code, in token order.
func (r *Runtime) drop(code kafka.ErrorCode) {
	left := make([]Request, 0, len(r.requests))
	for _, req := range r.requests { //det:ok sorted below
		left = append(left, req)
	}
	slices.SortFunc(left, func(a, b Request) int { return cmp.Compare(a.Token, b.Token) })
	for _, req := range left {
		mark.Hit("coord.unloaded-with-requests")
		r.ready = append(r.ready, Reply{req.Token, r.machine.Refuse(req.Body, code)})
	}
	r.machine, r.requests, r.waiting, r.waitingFrom, r.sends = nil, nil, nil, 0, nil
}
