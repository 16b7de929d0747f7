package logdir

import (
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/recovery"
)

// Recovered is a partition that Open found in the directory.
type Recovered struct {
	Topic string // from the directory name
	ID    kafka.TopicPartition
	State seglog.State
	// Err is set if the partition directory has no readable partition.metadata. Such a partition
	// cannot be adopted.
	Err error

	below         []recovery.File // segments below the log start offset, to be removed
	waiting       recovery.WaitingEntries
	unsyncedNames []string   // .log files whose directory entries may not be durable
	part          *Partition // set if the partition was opened before Adopt
	// incomplete is set if some index entries, leader epochs or the producer snapshot are not yet
	// in the files. A clean shutdown must write them.
	incomplete bool
	corrupt    bool // the partition directory has seglog.CorruptFile
}

// Recovered lists the partitions that Open found, ordered by topic name and partition. Adopt
// removes a log's State from the list but keeps its start offset, end offset and evidence, because
// the broker may have to register again at any time.
func (d *Dir) Recovered() []Recovered {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.recovered)
}

// Adopt transfers a recovered partition to the caller. Each partition can be adopted once.
func (d *Dir) Adopt(id kafka.TopicPartition, o Options) (*Partition, seglog.State, error) {
	d.mu.Lock()
	i, ok := d.byID[id]
	if !ok {
		d.mu.Unlock()
		return nil, seglog.State{}, fmt.Errorf("adopt %s: %w", id, ErrNotFound)
	}
	delete(d.byID, id)
	r := d.recovered[i]
	left := seglog.State{LogStart: r.State.LogStart, End: r.State.End, Evidence: r.State.Evidence}
	d.recovered[i] = Recovered{Topic: r.Topic, ID: r.ID, State: left}
	d.mu.Unlock()
	p := r.part
	if p == nil {
		p = d.open(&r)
	}
	p.SetOptions(o)
	if e := &r.State.Evidence; e.SyncedThrough == 0 && e.End > 0 {
		d.lane.in.Offer(laneMsg{call: func(l *lane) { l.change(p) }}) // so that the next marks include its records
	}
	return p, r.State, nil
}

// open creates the Partition for a recovered log.
func (d *Dir) open(r *Recovered) *Partition {
	p := d.newPartition(r.Topic, r.ID, Options{}, &r.State)
	p.lane.used = r.incomplete
	p.cleaned.Store(d.cleaned[seglog.PartitionName{Topic: r.Topic, Partition: r.ID.Partition}])
	segs := p.segments()
	for _, s := range segs {
		if slices.Contains(r.unsyncedNames, seglog.FileName(s.base, seglog.LogSuffix)) {
			s.entryDurable.Store(false)
		}
	}
	last := len(segs) - 1
	segs[last].index.Found(&r.State.Segments[last], r.waiting.Offsets, r.waiting.Times)
	for i, f := range r.below {
		s := d.newSegment(p, f.Base)
		s.entryDurable.Store(true)
		if s.end = segs[0].base; i+1 < len(r.below) {
			s.end = r.below[i+1].Base
		}
		p.lane.detached = append(p.lane.detached, s)
	}
	if r.corrupt {
		p.restoreHoles()
		defer p.notifyCorrupt()
	}
	d.mu.Lock()
	d.parts[r.ID] = p
	d.mu.Unlock()
	for _, s := range p.lane.detached {
		d.background.put(job{kind: jobDetachedSegment, segment: s})
	}
	return p
}

// unadopted lists the recovered partitions that were never adopted.
func (d *Dir) unadopted() []Recovered {
	d.mu.Lock()
	defer d.mu.Unlock()
	var list []Recovered
	for _, r := range d.recovered {
		if _, ok := d.byID[r.ID]; ok && r.Err == nil {
			list = append(list, r)
		}
	}
	return list
}
