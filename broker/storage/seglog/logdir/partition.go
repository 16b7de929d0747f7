package logdir

import (
	"math"
	"slices"
	"sync/atomic"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/tail"
	"github.com/moldau/moldau/internal/base/longlock"
	"github.com/moldau/moldau/internal/simhook/yield"
)

// Partition represents the files of one partition. Its read methods may be called from any
// goroutine.
type Partition struct {
	d     *Dir
	topic string
	id    kafka.TopicPartition

	dirPath atomic.Pointer[string] // path of the partition directory; changes on deletion
	segs    atomic.Pointer[[]*segment]
	options atomic.Pointer[Options]
	bound   atomic.Pointer[binding]
	hw      atomic.Int64
	start   atomic.Int64 // durable log start offset
	cleaned atomic.Int64 // compacted up to here
	cuts    atomic.Int64 // incremented when a truncation starts, and again when the files are truncated
	swaps   atomic.Int64 // incremented before and after a cleaned segment is published
	expired atomic.Int64 // swaps during the last exchange that removed tombstones or markers, or 0
	ends    readEnds
	unread  atomic.Pointer[[]unreadablePosition]
	deleted atomic.Bool
	filesMu longlock.Lock // guards the small files in the partition directory, and the names of detached segments
	damaged bool          // see RecordDamage; guarded by filesMu
	// unelectable is the negation of the last value passed to SetElectable.
	unelectable atomic.Bool
	// voidFrom is the offset from which bytes were handed to the committer but could not be written.
	voidFrom atomic.Int64
	// obsolete is set while another log directory has the valid log, and successor is that log once
	// a move is committed: see future.go.
	obsolete  atomic.Bool
	successor atomic.Pointer[Partition]

	corruption corruptionState
	readers    tail.Readers

	lane    laneState   // owned by the append lane
	commit  commitState // owned by the committer
	pending *item       // handed over by the lane and not yet taken by a turn; guarded by the committer's lock
}

// binding identifies the receiver of completions.
type binding struct {
	box *outbox
	key uint64
}

// ID returns the topic id and partition number.
func (p *Partition) ID() kafka.TopicPartition { return p.id }

// Topic returns the topic name in the directory name.
func (p *Partition) Topic() string { return p.topic }

// Dir returns the log directory that contains the partition.
func (p *Partition) Dir() *Dir { return p.d }

// Bind sets the sink and key for completions. Call it before the first operation, and when the
// replica moves to another shard with no operations outstanding.
func (p *Partition) Bind(sink Sink, key uint64) {
	p.bound.Store(&binding{box: p.d.outboxFor(sink), key: key})
}

// SetOptions replaces the options, effective from the next turn.
func (p *Partition) SetOptions(o Options) {
	for ; p != nil; p = p.successor.Load() {
		p.options.Store(&o)
	}
}

// SetHighWatermark stores hw for replication-offset-checkpoint, which is written lazily. After a
// restart the value is only a hint.
func (p *Partition) SetHighWatermark(hw int64) {
	if p.hw.Swap(hw) != hw {
		p.d.hwChanged.Store(true)
	}
}

// SetElectable records whether the replica is in the ISR or ELR. A restart that waits for space keeps the
// old log only while it is: see seglog.Op.Electable.
func (p *Partition) SetElectable(electable bool) { p.unelectable.Store(!electable) }

// HighWatermark returns the last value passed to SetHighWatermark.
func (p *Partition) HighWatermark() int64 { return p.hw.Load() }

// Version returns a number that changes whenever the log is truncated or cleaned. It returns -1
// while a cleaned segment replaces others.
func (p *Partition) Version() int64 {
	p = p.current()
	if swaps := p.swaps.Load(); swaps%2 == 0 {
		return swaps + p.cuts.Load()
	}
	return -1
}

func (p *Partition) path() string { return *p.dirPath.Load() }

// segments returns the published segment list, oldest first.
func (p *Partition) segments() []*segment {
	yield.Point()
	return *p.segs.Load()
}

func (p *Partition) publish(segs []*segment) {
	yield.Point()
	p.segs.Store(&segs)
}

// newPartition builds the in-memory state of a partition from its recovered state.
func (d *Dir) newPartition(topic string, id kafka.TopicPartition, o Options, st *seglog.State) *Partition {
	p := &Partition{d: d, topic: topic, id: id}
	path := d.cfg.Path + "/" + seglog.FolderName(topic, id.Partition)
	p.dirPath.Store(&path)
	p.SetOptions(o)
	p.hw.Store(st.HighWatermark)
	p.start.Store(st.LogStart)
	p.voidFrom.Store(math.MaxInt64)
	segs := make([]*segment, len(st.Segments))
	for i := range st.Segments {
		info := &st.Segments[i]
		s := &segment{p: p, base: info.Base}
		s.size.Store(info.Size)
		s.index.Found(info, nil, nil)
		s.entryDurable.Store(info.Size > 0)
		segs[i] = s
	}
	p.publish(segs)
	p.lane = laneState{
		infos:  append([]seglog.Segment(nil), st.Segments...),
		end:    st.End,
		start:  st.LogStart,
		epochs: seglog.NewEpochCache(st.Epochs),
	}
	if len(st.Producers) > 0 {
		p.lane.producers = seglog.NewProducerTable(0, st.Producers)
	}
	p.commit = commitState{durable: st.End, marked: st.End}
	return p
}

// outbox collects the completions for one sink, in separate lists for the append lane and the
// committer.
type outbox struct {
	sink   Sink
	lane   []Completion
	commit []Completion
}

func (d *Dir) outboxFor(sink Sink) *outbox {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, b := range d.boxes {
		if b.sink == sink {
			return b
		}
	}
	b := &outbox{sink: sink}
	d.boxes = append(d.boxes, b)
	list := slices.Clone(d.boxes)
	d.boxList.Store(&list)
	return b
}
