package linearizability

import (
	"fmt"
	"slices"

	"github.com/moldau/moldau/linearizability/history"
)

// checkLogOrder checks that the operations on each partition are consistent with a single log.
// Offsets order the appends, so no search is needed.
func checkLogOrder(r *run) {
	for _, event := range r.events {
		if event.Kind == history.EventCorrupt {
			r.violation("corrupt", nil, "at %s a client received a batch that no producer can have written: %s", seconds(event.At), event.Name)
		}
	}
	for _, p := range r.parts {
		c := &logOrder{
			run: r, p: p, model: map[int64]observation{}, epochs: map[epochOffset]observation{}, offsets: map[uint64]observation{}, under: map[valueOffset]recordObservation{},
		}
		for _, op := range p.scans {
			c.scan(op)
		}
		for _, op := range p.produces {
			c.ack(op)
		}
		for _, op := range p.reads {
			c.read(op)
		}
		c.highWatermarks()
		c.latest()
		c.checkFinal()
	}
}

// logOrder is the checker state for one partition.
type logOrder struct {
	*run
	p       *partition
	model   map[int64]observation       // the reconstructed committed log, by offset
	epochs  map[epochOffset]observation // by leader epoch and offset, including the uncommitted tails of replicas
	offsets map[uint64]observation      // the first observation of each value
	under   map[valueOffset]recordObservation
}

type epochOffset struct {
	epoch  int32
	offset int64
}

type valueOffset struct {
	value  uint64
	offset int64
}

// recordObservation is an observation with the complete record.
type recordObservation struct {
	observation
	record *history.Record
}

// observation is a value at an offset, with the operation that reported it.
type observation struct {
	value  uint64
	offset int64
	op     *history.Op
	read   bool // a consumer read it; false if only a produce response reported it
}

// scan checks a replica's log against the records observed for each leader epoch. The tail may be
// uncommitted, but each leader epoch has only one log.
func (c *logOrder) scan(op *history.Op) {
	for i := range op.Read.Records {
		record := &op.Read.Records[i]
		a := c.appends[record.Value]
		if (a == nil || a.part != c.p) && !c.misdirected(op) {
			c.violation("phantom", []*history.Op{op}, "%s offset %d: the log of node %d has value %x, which was never sent to it", c.p, record.Offset, op.Node, record.Value)
			return
		}
		c.atEpoch(record, op)
		if a != nil && a.attempts == 1 && !a.repeats {
			c.underEpoch(record, op)
		}
	}
	c.contiguous(op)
}

// ack records the observations in a produce response.
func (c *logOrder) ack(op *history.Op) {
	if !op.OK() || op.Produce.Acks == 0 {
		return
	}
	for i := range op.Produce.Records {
		if offset := ackedOffset(op, i); offset >= 0 {
			value := op.Produce.Records[i].Value
			c.observe(observation{value: value, offset: offset, op: op}, Expect(c.p.topic.Durability, op.Produce.Acks))
		}
	}
}

// read records and checks the records that a consumer received.
func (c *logOrder) read(op *history.Op) {
	for i := range op.Read.Records {
		record := &op.Read.Records[i]
		a := c.appends[record.Value]
		if (a == nil || a.part != c.p) && c.misdirected(op) {
			c.note("%s offset %d: value %x belongs to another log and came from a misdirected write", c.p, record.Offset, record.Value)
			continue
		}
		switch {
		case a == nil:
			c.violation("phantom", []*history.Op{op}, "%s offset %d: value %x was never sent", c.p, record.Offset, record.Value)
			continue
		case a.part != c.p:
			c.violation("misplaced", []*history.Op{op, a.first}, "%s offset %d: value %x was sent to %s", c.p, record.Offset, record.Value, a.part)
			continue
		case a.attempts == 0:
			c.violation("failed-write", []*history.Op{op, a.first}, "%s offset %d: value %x exists, although its append was rejected", c.p, record.Offset, record.Value)
		case op.Return < a.first.Invoke:
			c.violation("read-before-write", []*history.Op{op, a.first}, "%s offset %d: value %x was read before it was sent", c.p, record.Offset, record.Value)
		case record.Key != a.sent.Key || (!c.p.topic.AppendTime && a.sent.TimestampMs > 0 && record.TimestampMs != a.sent.TimestampMs):
			c.violation("altered", []*history.Op{op, a.first}, "%s offset %d: value %x was sent with key %q timestamp %d and read with key %q timestamp %d",
				c.p, record.Offset, record.Value, a.sent.Key, a.sent.TimestampMs, record.Key, record.TimestampMs)
		}
		c.stamped(record, a, op)
		c.atEpoch(record, op)
		c.underEpoch(record, op)
		c.observe(observation{value: record.Value, offset: record.Offset, op: op, read: true}, c.p.committed())
	}
	if op.Kind == history.KindFetch {
		c.contiguous(op)
	}
	c.below(op)
}

// stamped checks that a broker-assigned timestamp is a time that some broker's clock may have shown
// by then. After a clock jump, a broker continues from its previous time until it receives a
// heartbeat response. A broker whose clock is too skewed to be trusted uses its estimate of the
// other brokers' clocks, which may be off by up to the trusted skew.
func (c *logOrder) stamped(record *history.Record, a *appended, op *history.Op) {
	if !c.p.topic.AppendTime || a.first.Invoke > op.Return {
		return
	}
	heeded := c.h.Header.HeededMaxMs
	least, greatest := c.wallRange(0, op.Return)
	if greatest = max(greatest, c.extrapolatedWall(op.Return)); record.TimestampMs < least-heeded || record.TimestampMs > greatest+heeded {
		c.violation("append-time", []*history.Op{op, a.first}, "%s offset %d: value %x has timestamp %d, outside the range of all clocks, %d to %d",
			c.p, record.Offset, record.Value, record.TimestampMs, least, greatest)
	}
}

// misdirected reports whether a write that was meant for another log may have landed in this log
// before the operation returned. A complete batch is valid in any log, because the format does not
// identify its log.
func (c *logOrder) misdirected(op *history.Op) bool {
	return slices.ContainsFunc(c.events, func(e *history.Event) bool {
		return e.Kind == history.EventDamage && e.Name == history.Misdirected && e.Topic == c.p.key.Topic && e.Partition == c.p.key.Partition && e.At <= op.Return
	})
}

// atEpoch checks that a leader epoch and offset have the same value on all replicas and across
// restarts, regardless of faults.
func (c *logOrder) atEpoch(record *history.Record, op *history.Op) {
	if record.Epoch < 0 {
		return
	}
	key := epochOffset{record.Epoch, record.Offset}
	before, there := c.epochs[key]
	if !there {
		c.epochs[key] = observation{value: record.Value, offset: record.Offset, op: op}
	} else if before.value != record.Value {
		c.violation("divergence", []*history.Op{before.op, op}, "%s epoch %d offset %d has two values, %x and %x", c.p, record.Epoch, record.Offset, before.value, record.Value)
	}
}

// underEpoch checks that every observation of a record has the leader epoch and the other fields
// with which it was appended. If the record was sent twice, a lost log tail may have held it at the
// same offset with another epoch. No checksum covers the epoch.
func (c *logOrder) underEpoch(record *history.Record, op *history.Op) {
	if record.Epoch < 0 {
		return
	}
	key := valueOffset{record.Value, record.Offset}
	s := recordObservation{observation{value: record.Value, offset: record.Offset, op: op}, record}
	before, there := c.under[key]
	switch {
	case !there:
		c.under[key] = s
	case *before.record == *record, c.lossExcused(before.observation, s.observation, c.p.committed()):
	case before.record.Epoch != record.Epoch && !c.maybeCorrupt(c.p.key, before.op) && !c.maybeCorrupt(c.p.key, op):
		c.violation("two-epochs", []*history.Op{before.op, op}, "%s offset %d: value %x has two leader epochs, %d and %d", c.p, record.Offset, record.Value, before.record.Epoch, record.Epoch)
	case form(before.record) != form(record):
		c.violation("two-forms", []*history.Op{before.op, op}, "%s offset %d: value %x appears with %s and with %s", c.p, record.Offset, record.Value, form(before.record), form(record))
	}
}

// form formats the fields of a record other than its value.
func form(r *history.Record) string {
	return fmt.Sprintf("key %q timestamp %d producer %d/%d sequence %d", r.Key, r.TimestampMs, r.ProducerID, r.ProducerEpoch, r.Sequence)
}

// observe checks that each offset has one value and each value has one offset, unless the earlier
// record may legitimately have been lost in between. e is the guarantee of the newer observation.
func (c *logOrder) observe(s observation, e Expectation) {
	if before, there := c.model[s.offset]; !there {
		c.model[s.offset] = s
	} else if before.value != s.value {
		if !c.lossExcused(before, s, e) {
			c.violation("inconsistent", []*history.Op{before.op, s.op}, "%s offset %d has two values, %x and %x", c.p, s.offset, before.value, s.value)
		}
		if s.op.Invoke >= before.op.Invoke {
			c.model[s.offset] = s
		}
	} else if s.read && !before.read {
		c.model[s.offset] = s
	}
	before, there := c.offsets[s.value]
	if !there {
		c.offsets[s.value] = s
		return
	}
	if a := c.appends[s.value]; before.offset != s.offset && a != nil && !a.repeats && !c.lossExcused(before, s, e) {
		c.violation("two-offsets", []*history.Op{before.op, s.op}, "%s value %x appears at two offsets, %d and %d", c.p, s.value, before.offset, s.offset)
	}
}

// lossExcused reports whether one of two conflicting observations may legitimately have been lost.
// That requires a fault between the first of their appends and the later observation.
func (c *logOrder) lossExcused(one, other observation, e Expectation) bool {
	from := min(one.op.Invoke, other.op.Invoke)
	for _, s := range []observation{one, other} {
		if a := c.appends[s.value]; a != nil {
			from = min(from, a.first.Invoke)
		}
		if acksOf(s.op) == 1 && c.staleLeader(c.p, s.op.Node, s.op.Return) {
			return true
		}
	}
	to := max(one.op.Return, other.op.Return)
	return c.excused(c.p, e, from, to) || c.excused(c.p, Expect(c.p.topic.Durability, acksOf(one.op)), from, to)
}

// acksOf returns the acks level at which an operation confirms a record: its own setting for an
// append, and -1 for a read.
func acksOf(op *history.Op) int16 {
	if op.Produce != nil {
		return op.Produce.Acks
	}
	return -1
}

// contiguous checks that a read returns consecutive offsets, starting at the requested position.
func (c *logOrder) contiguous(op *history.Op) {
	want := op.Read.Position
	for i := range op.Read.Records {
		offset := op.Read.Records[i].Offset
		switch {
		case want >= 0 && offset < want:
			c.violation("disorder", []*history.Op{op}, "%s returned offset %d, expected %d", c.p, offset, want)
			return
		case want >= 0 && offset > want && !c.p.topic.Sparse && !c.droppedByRepair(c.p, offset-1, op):
			c.violation("gap", []*history.Op{op}, "%s returned offset %d, expected %d", c.p, offset, want)
			return
		}
		want = offset + 1
	}
}

// below checks that a consumer receives only records below the high watermark, and with
// read_committed only records below the last stable offset.
func (c *logOrder) below(op *history.Op) {
	read := op.Read
	n := len(read.Records)
	if read.LastStable >= 0 && read.HighWatermark >= 0 && read.LastStable > read.HighWatermark {
		c.violation("above-high-watermark", []*history.Op{op}, "%s last stable offset %d is above the high watermark %d", c.p, read.LastStable, read.HighWatermark)
	}
	if n == 0 {
		return
	}
	last := read.Records[n-1].Offset
	if read.HighWatermark >= 0 && last >= read.HighWatermark {
		c.violation("above-high-watermark", []*history.Op{op}, "%s offset %d was read, but the high watermark was %d", c.p, last, read.HighWatermark)
	}
	if read.Committed && read.LastStable >= 0 && last >= read.LastStable {
		c.violation("above-last-stable", []*history.Op{op}, "%s offset %d was read, but the last stable offset was %d", c.p, last, read.LastStable)
	}
	if read.LogStart >= 0 && read.Records[0].Offset < read.LogStart && read.Position >= read.LogStart {
		c.violation("below-log-start", []*history.Op{op}, "%s offset %d was read, but the log start offset was %d", c.p, read.Records[0].Offset, read.LogStart)
	}
}
