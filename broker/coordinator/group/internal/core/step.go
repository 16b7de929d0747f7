package core

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// Step holds the arguments and the result of the coordinator's current call, and the timers, jobs
// and requests that outlive the call. A coordinator has one Step, which all group types share.
type Step struct {
	// Groups holds the groups of all types.
	Groups Directory
	// MaxMessageBytes and Compression limit the records that a request may write.
	MaxMessageBytes int
	Compression     batch.Codec

	// Now is the time of the current call. Cluster is nil between calls and during a load.
	Now     coord.Times
	Cluster coord.Cluster
	// Out is the result of the current call.
	Out coord.Outcome

	Timers TimerQueue
	// Audit, if not nil, checks the current call at its end. Only the simulator sets it.
	Audit func()

	size  int // size in bytes of the last batch of Out.Records, uncompressed
	start int // index of the first record of the last batch
	mark  int // index of the record before which a new batch may start

	jobs     []func() bool // in arrival order
	sends    map[uint64]func(kmsg.Response)
	lastSend uint64
}

// Begin stores the arguments of a call and resets the outcome.
func (s *Step) Begin(t coord.Times, topics coord.Cluster) {
	s.Now, s.Cluster, s.Out = t, topics, coord.Outcome{}
	s.DiscardRecords()
}

// End returns the outcome of the call.
func (s *Step) End() coord.Outcome {
	if invariant.Enabled {
		if s.Audit != nil {
			s.Audit()
		}
	}
	out := s.Out
	s.Out, s.Cluster = coord.Outcome{}, nil
	return out
}

// Reply responds immediately. Use it only if the response exposes no log state or clients do not
// act on that state.
func (s *Step) Reply(req *coord.Request, resp kmsg.Response) {
	resp.SetVersion(req.Body.GetVersion())
	s.Out.Immediate = append(s.Out.Immediate, coord.Reply{Token: req.Token, Response: resp})
}

// ReplyCommitted responds after all records produced so far are committed.
func (s *Step) ReplyCommitted(req *coord.Request, resp kmsg.Response) {
	resp.SetVersion(req.Body.GetVersion())
	s.Out.Replies = append(s.Out.Replies, coord.Reply{Token: req.Token, Response: resp})
	s.Out.Barrier = true
}

// Record adds a record to the outcome. If the batch is full, the records since the last Checkpoint
// move to a new batch.
func (s *Step) Record(rec coord.Record) {
	s.size += s.SizeOf(rec)
	s.Out.Records = append(s.Out.Records, rec)
	if s.size > bound.Of("group.split-bytes", s.BatchBytes(), 64, 512) && s.mark > s.start {
		mark.Hit("group.batch-split")
		s.start = s.mark
		s.Out.Splits = append(s.Out.Splits, s.start)
		s.size = coord.BatchSize(s.Out.Records[s.start:])
	}
}

// Checkpoint allows a new batch to start at the next record. The state must be valid if the log
// ends at this point, because only a batch is atomic. The records between two checkpoints must fit
// into one batch.
func (s *Step) Checkpoint() { s.mark = len(s.Out.Records) }

// DiscardRecords removes all records from the outcome.
func (s *Step) DiscardRecords() {
	s.Out.Records, s.Out.Splits, s.start, s.mark, s.size = nil, nil, 0, 0, coord.BatchSize(nil)
}

// WithinLimit reports whether the records since the last Checkpoint, with the additional records,
// stay within the size that a request may write. A request that exceeds this size is rejected.
func (s *Step) WithinLimit(more ...coord.Record) bool {
	return coord.Fits(append(slices.Clip(s.Out.Records[s.mark:]), more...), s.MaxMessageBytes, s.Compression)
}

// HasRoom reports whether the given number of record bytes certainly fits into the outcome's first
// batch. It is used for work that cannot be rejected and must finish, in as many outcomes as
// necessary.
func (s *Step) HasRoom(bytes int) bool { return s.start == 0 && s.size+bytes <= s.BatchBytes() }

// Size returns the uncompressed size in bytes of the outcome's last batch.
func (s *Step) Size() int { return s.size }

// BatchBytes returns the maximum size of a batch.
func (s *Step) BatchBytes() int { return max(s.MaxMessageBytes, coord.BatchBytesMin) }

// SizeOf returns the size in bytes of rec as the outcome's next record.
func (s *Step) SizeOf(rec coord.Record) int { return coord.RecordSize(len(s.Out.Records)-s.start, rec) }

// Emit adds an event to the outcome.
func (s *Step) Emit(ev event.Event) { s.Out.Events = append(s.Out.Events, ev) }

// After sets t to fire after d, replacing any previous deadline.
func (s *Step) After(t *Timer, d time.Duration) { s.Timers.Arm(t, s.Now.Mono.Add(d)) }

// Defer queues work that may span several outcomes. The next Tick, which is due immediately, calls
// job. A job runs until the outcome is full or the work is done, and reports whether the work is
// done. An unfinished job delays the jobs after it, so a job must not wait for anything.
func (s *Step) Defer(job func() bool) { s.jobs = append(s.jobs, job) }

// HasJobs reports whether deferred work remains.
func (s *Step) HasJobs() bool { return len(s.jobs) > 0 }

// RunJobs runs the jobs in order until the outcome is full.
func (s *Step) RunJobs() {
	for len(s.jobs) > 0 && s.jobs[0]() {
		s.jobs[0] = nil
		s.jobs = s.jobs[1:]
	}
	if len(s.jobs) == 0 {
		s.jobs = nil
	}
}

// Send sends a request to a broker after all records produced so far are committed. A later call
// of the coordinator passes the response to done, or nil if no response arrived.
func (s *Step) Send(to int32, body kmsg.Request, done func(kmsg.Response)) {
	if s.sends == nil {
		s.sends = make(map[uint64]func(kmsg.Response))
	}
	s.lastSend++
	s.sends[s.lastSend] = done
	s.Out.Sends = append(s.Out.Sends, coord.Send{ID: s.lastSend, To: to, Body: body})
	s.Out.Barrier = true
}

// Received passes a response to the function that Send stored.
func (s *Step) Received(id uint64, resp kmsg.Response) {
	if done := s.sends[id]; done != nil {
		delete(s.sends, id)
		done(resp)
	}
}
