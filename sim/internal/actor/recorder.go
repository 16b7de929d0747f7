package actor

import (
	"bufio"
	"cmp"
	"encoding/json/jsontext"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/linearizability/history"
)

const (
	recorderBufferBytes = 64 << 10
	failuresMax         = 20 // failures retained as text; the rest are only counted
)

// Recorder writes a run's history and trace, interleaved, to one writer. All methods may be called
// concurrently, and lines appear in the order of the calls. Close returns the first write error. A
// trace line has this form:
//
//	{"trace":{"t":ns,"lane":"c1","what":"text"}}
//
// All other lines belong to the history.
type Recorder struct {
	// Ended, if not nil, receives each completed operation. It must not call the Recorder.
	Ended func(*history.Op)

	base  simcore.Timebase
	begin time.Time

	requests  atomic.Int64 // Counts.Requests
	groupLogs atomic.Int32 // the number of partitions of __consumer_offsets, or 0 until a client learns it

	mu                sync.Mutex
	buffer            *bufio.Writer
	writer            *history.Writer
	err               error
	closed            bool
	nextOp            int64
	nextReq           int64
	nextVal           uint64
	open              map[int64]*history.Op
	topics            []*Topic
	progress          map[string]*history.Progress
	members           history.Members
	groups            []string            // sorted
	altered           map[string][]string // settings by topic id, sorted
	counts            Counts
	damaged           map[history.TopicPartition]int64 // when the corruption was repaired, or math.MaxInt64
	flipped           map[history.TopicPartition]int64 // time of the last flipped read
	reported          []Copy                           // replicas that served corrupt data, until TakeReported
	coordinatorEpochs map[coordinatorKey]int32         // the latest epoch of each coordinator
	failures          []string
	line              []byte
}

// Counts holds the running totals of a run.
type Counts struct {
	Requests int64 // requests sent, including those that are not operations
	Ops      int64 // operations that ended
	OK       int64 // operations that succeeded
	Acked    int64 // appends acknowledged with acks 1 or -1
	Records  int64 // records read
	Rotten   int64 // responses with a corrupt batch
	Failures int64 // calls of Fail
}

// NewRecorder starts a history at the current time of base, which must be free of faults.
func NewRecorder(out io.Writer, base simcore.Timebase, header history.Header) (*Recorder, error) {
	r := &Recorder{
		base: base, begin: base.Now(), buffer: bufio.NewWriterSize(out, recorderBufferBytes),
		open: map[int64]*history.Op{}, progress: map[string]*history.Progress{}, altered: map[string][]string{},
		damaged: map[history.TopicPartition]int64{}, flipped: map[history.TopicPartition]int64{},
		coordinatorEpochs: map[coordinatorKey]int32{},
	}
	w, err := history.NewWriter(r.buffer, header) // reuses a buffer of this size instead of adding its own
	if err != nil {
		return nil, fmt.Errorf("workload: %w", err)
	}
	r.writer = w
	return r, nil
}

// Now returns the true time in nanoseconds since the start of the run.
func (r *Recorder) Now() int64 { return int64(r.base.Now().Sub(r.begin)) }

// Trace writes a trace line. The lane is a node, a client, "net" or "inject".
func (r *Recorder) Trace(lane, what string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return
	}
	b := append(r.line[:0], `{"trace":{"t":`...)
	b = strconv.AppendInt(b, r.Now(), 10)
	b = append(b, `,"lane":`...)
	b = appendText(b, lane)
	b = append(b, `,"what":`...)
	b = appendText(b, what)
	b = append(b, "}}\n"...)
	r.line = b
	_, err := r.buffer.Write(b)
	r.endLine(err)
}

// appendText appends s as a JSON string.
func appendText(b []byte, s string) []byte {
	b, _ = jsontext.AppendQuote(b, s) // an error only reports that invalid UTF-8 was replaced
	return b
}

// keep retains the first error. The caller holds the lock.
func (r *Recorder) keep(err error) { r.err = cmp.Or(r.err, err) }

// endLine takes the result of writing a line. It flushes the line, so that a panic does not lose it.
// The caller holds the lock.
func (r *Recorder) endLine(err error) {
	r.keep(err)
	r.keep(r.buffer.Flush())
}

// Event writes a fault or a mark. A time of 0 means the current time.
func (r *Recorder) Event(e history.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return
	}
	if e.At == 0 {
		e.At = r.Now()
	}
	r.noteDamage(&e)
	r.endLine(r.writer.Event(e))
}

// Fail records a protocol violation that the history cannot express, such as an undecodable or
// unsolicited response. A run with failures is not ok.
func (r *Recorder) Fail(lane, what string) {
	r.Trace(lane, "FAILURE "+what)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counts.Failures++
	if len(r.failures) < failuresMax {
		r.failures = append(r.failures, lane+": "+what)
	}
}

// noteDamage records when clients may legitimately receive corrupt data. After a log is damaged,
// that applies to the reads of the partition until its repair. After a flipped read, it applies to the
// requests that were pending. The caller holds the lock.
func (r *Recorder) noteDamage(e *history.Event) {
	at := history.TopicPartition{Topic: e.Topic, Partition: e.Partition}
	switch {
	case e.Topic == "":
	case e.Kind == history.EventDamage:
		r.damaged[at] = math.MaxInt64
	case e.Kind == history.EventRepaired:
		r.damaged[at] = e.At
	case e.Kind == history.EventFlip:
		r.flipped[at] = e.At
	}
}

// flips reports whether a read of the operation's partition was flipped since the operation
// started. If so, response fields that no checksum covers are unreliable.
func (r *Recorder) flips(op *history.Op) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	at, any := r.flipped[history.TopicPartition{Topic: op.Topic, Partition: op.Partition}]
	return any && at >= op.Invoke
}

// doubted reports whether a fault may have given the operation corrupt data.
func (r *Recorder) doubted(op *history.Op) bool {
	if r.flips(op) {
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	until, damaged := r.damaged[history.TopicPartition{Topic: op.Topic, Partition: op.Partition}]
	return damaged && until >= op.Invoke
}

// DamagedAt reports whether the log of a partition is corrupt and has not been repaired.
func (r *Recorder) DamagedAt(at history.TopicPartition) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.damaged[at] == math.MaxInt64
}

// Copy identifies a node's replica of a partition.
type Copy struct {
	Node int32
	At   history.TopicPartition
}

// Report records that a replica served corrupt data, so that the operator can replace it.
func (r *Recorder) Report(c Copy) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.damaged[c.At] == math.MaxInt64 && !slices.Contains(r.reported, c) {
		r.reported = append(r.reported, c)
	}
}

// TakeReported returns the replicas that were reported since its last call.
func (r *Recorder) TakeReported() []Copy {
	r.mu.Lock()
	defer r.mu.Unlock()
	reported := r.reported
	r.reported = nil
	return reported
}

// rotten records a response with corrupt data. It notifies the checkers unless a fault explains the
// corruption.
func (r *Recorder) rotten(op *history.Op, what string) {
	r.mu.Lock()
	r.counts.Rotten++
	r.mu.Unlock()
	if r.doubted(op) {
		r.Trace(op.Client, "rotten: "+what)
		r.Report(Copy{op.Node, history.TopicPartition{Topic: op.Topic, Partition: op.Partition}})
		return
	}
	r.Event(history.Event{Kind: history.EventCorrupt, At: r.Now(), Node: op.Node, Topic: op.Topic, Partition: op.Partition, Name: what})
}

// Failures returns the first failures that were passed to Fail. Counts has the total.
func (r *Recorder) Failures() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.failures)
}

// Counts returns the current totals.
func (r *Recorder) Counts() Counts {
	r.mu.Lock()
	defer r.mu.Unlock()
	counts := r.counts
	counts.Requests = r.requests.Load()
	return counts
}

// Progressed reports whether a client has made progress since the given true time, as the liveness
// checker defines it.
func (r *Recorder) Progressed(client string, since int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.progress[client]
	return p != nil && p.Since(since)
}

// Converged reports whether the groups of the clients have converged, as the checker of groups defines it.
func (r *Recorder) Converged(clients []string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	var topics []history.Topic
	for _, t := range r.topics {
		if !t.Gone() {
			topics = append(topics, t.declared())
		}
	}
	_, why := r.members.Unconverged(clients, topics)
	return why == ""
}

// NewRequest returns a new request number, which all operations of one request share.
func (r *Recorder) NewRequest() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.nextReq++
	return r.nextReq
}

// NewValue returns a number that no other record of the run has.
func (r *Recorder) NewValue() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.nextVal++
	return r.nextVal
}

// Begin starts an operation and sets its ID and invocation time. The caller fills in the results
// before End and must not modify the operation afterwards.
func (r *Recorder) Begin(op *history.Op) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.nextOp++
	op.ID, op.Invoke, op.Return, op.Outcome = r.nextOp, r.Now(), history.Never, history.OutcomeMaybe
	r.open[op.ID] = op
}

// End completes an operation and writes it. at is the true time at which the response arrived or
// the operation was abandoned.
func (r *Recorder) End(op *history.Op, outcome history.Outcome, code int16, at int64) {
	op.Outcome, op.Code, op.Return = outcome, code, max(at, op.Invoke)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.open[op.ID] != op {
		return // the run is over
	}
	delete(r.open, op.ID)
	r.counts.Ops++
	r.noteGroup(op)
	r.noteAltered(op)
	if op.OK() {
		r.counts.OK++
		if op.Produce != nil && op.Produce.Acks != 0 {
			r.counts.Acked++
		}
		if op.Read != nil {
			r.counts.Records += int64(len(op.Read.Records))
		}
	}
	if r.progress[op.Client] == nil {
		r.progress[op.Client] = new(history.Progress)
	}
	r.progress[op.Client].Take(op)
	r.members.Take(op)
	if r.Ended != nil {
		r.Ended(op)
	}
	r.endLine(r.writer.Op(op))
}

// Drop discards an operation that did not take place.
func (r *Recorder) Drop(op *history.Op) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.open, op.ID)
}

// noteGroup records the name of an operation's group. The caller holds the lock.
func (r *Recorder) noteGroup(op *history.Op) {
	name := ""
	switch {
	case op.Group != nil:
		name = op.Group.Group
	case op.Offset != nil:
		name = op.Offset.Group
	}
	if i, known := slices.BinarySearch(r.groups, name); name != "" && !known {
		r.groups = slices.Insert(r.groups, i, name)
	}
}

// noteAltered records the setting that an operation may have changed. The caller holds the lock.
func (r *Recorder) noteAltered(op *history.Op) {
	if op.Kind != history.KindAlterConfig || op.Outcome == history.OutcomeFailed {
		return
	}
	names := r.altered[op.Topic]
	if i, known := slices.BinarySearch(names, op.Config.Name); !known {
		r.altered[op.Topic] = slices.Insert(names, i, op.Config.Name)
	}
}

// Altered returns the sorted names of a topic's settings that may have been changed.
func (r *Recorder) Altered(t *Topic) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.altered[t.Text()])
}

// Groups returns the sorted names of the groups that operations have referred to.
func (r *Recorder) Groups() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.groups)
}

// Answered completes an operation with the outcome that its error code implies.
func (r *Recorder) Answered(op *history.Op, code int16, at int64) {
	r.End(op, history.Classify(op.Kind, code), code, at)
}

// Close writes the open operations, the topics and the last line, and flushes. All actors must have
// returned.
func (r *Recorder) Close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return r.err
	}
	r.closed = true
	for _, id := range slices.Sorted(maps.Keys(r.open)) {
		r.keep(r.writer.Op(r.open[id]))
	}
	clear(r.open)
	for _, t := range r.topics {
		r.keep(r.writer.Topic(t.declared()))
	}
	r.keep(r.writer.End(r.Now()))
	if r.err != nil {
		return fmt.Errorf("workload: %w", r.err)
	}
	return nil
}
