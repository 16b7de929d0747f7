package watch

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/client/admin/groupinfo"
)

const (
	// stalledMax and movingMax limit the lookups per poll, for offsets that have not changed since
	// the previous poll and for other offsets.
	stalledMax, movingMax = 400, 100
	lookupConcurrency     = 4
	// retryPolls is the number of polls after which a failed lookup is repeated.
	retryPolls = 12
	// recheckPolls is the same for a successful lookup. Compaction may have removed the record.
	recheckPolls = 120
	// positionsMax limits the readers whose lookups are remembered. Further readers get no lookup.
	positionsMax = 100_000
)

// Record identifies a record by its position, together with the leader that can serve it.
type Record struct {
	Topic     string
	ID        kadm.TopicID
	Leader    int32
	Partition int32
	Offset    int64
}

// Dater returns the timestamp of a record, in milliseconds since the Unix epoch.
type Dater func(ctx context.Context, r Record) (int64, error)

// Finder returns the first committed record at or after a position.
type Finder func(ctx context.Context, from Record) (Unread, error)

// Unread is the result of a Finder.
type Unread struct {
	Found     bool
	Offset    int64 // of the record, or at which the Finder stopped without finding a record
	Timestamp int64 // milliseconds since the Unix epoch; 0 or less if unknown
}

func (d Dater) find(ctx context.Context, from Record) (Unread, error) {
	at, err := d(ctx, from)
	return Unread{Found: true, Offset: from.Offset, Timestamp: at}, err
}

// reader identifies a group and one partition that it consumes.
type reader struct {
	group     string
	topic     kadm.TopicID
	name      string // of the topic; old brokers have no topic IDs
	partition int32
}

// position is the result of the lookups for a lagging reader.
type position struct {
	old bool // the lag is older than the history of end offsets
	// next is the result of a lookup at the offset from. It is valid if looked is set.
	next   Unread
	from   int64
	looked bool
	due    int // the poll in which the lookup is repeated
}

// unread tracks the first unread record of each lagging reader. Offsets alone overstate the lag,
// because transaction markers, aborted records and compacted records have offsets too. The
// record's timestamp dates a lag that began before the watcher started. Only the polling goroutine
// uses this type.
type unread struct {
	find      Finder
	positions map[reader]*position
}

// lag returns the lag of a position. The argument ends is the history of the partition's
// end offset.
func (u *unread) lag(of reader, p groupinfo.Position, part *Partition, ends *Series, now int64) (int64, Lateness) {
	first, at := p.Next(part.Start), u.positions[of]
	known := at != nil && at.looked && at.from <= first
	if known {
		first = max(first, at.next.Offset)
	}
	lag := p.Lag(part.Start, part.End, first)
	if lag == 0 || p.Committed < 0 { // without an offset, auto.offset.reset may skip the old records
		return lag, Lateness{}
	}
	l := lateness(ends, first, part.End, now)
	if at != nil {
		at.old = l.AtLeast
	}
	if l.AtLeast && known && at.next.Timestamp > 0 {
		l = Lateness{Ms: max(now-at.next.Timestamp, l.Ms)}
	}
	return lag, l
}

// lookup is a pending call of the Finder.
type lookup struct {
	of     reader
	from   int64 // the reader's offset
	record Record
	lag    int64
	looked bool // the reader has a result
	active bool // the partition has a consumer
}

// refresh looks up the first unread records. It skips readers that are making progress through
// recent records, because each lookup reads a batch.
func (u *unread) refresh(
	ctx context.Context, poll int, groups map[string]*Group, previous *Picture,
	meta *kadm.Metadata, starts, ends kadm.ListedOffsets,
) {
	var stalled, moving []lookup
	before := u.positions
	u.positions = map[reader]*position{}
	for name, g := range groups { //det:ok the lookups are sorted
		for o, earlier := range g.Offsets.since(previous.offsetsOf(name)) {
			t := meta.Topics[o.Topic]
			of := reader{name, t.ID, o.Topic, o.Partition}
			at := before[of]
			end, ok := ends.Lookup(o.Topic, o.Partition)
			part, listed := t.Partitions[o.Partition]
			if !ok || end.Err != nil || !listed || part.Leader < 0 {
				if at != nil {
					u.positions[of] = at
				}
				continue
			}
			from := o.position.Next(starts[o.Topic][o.Partition].Offset)
			if from >= end.Offset || (at == nil && len(before) >= positionsMax) {
				continue
			}
			lagged := at != nil || earlier.Lag > 0
			still := before == nil || (lagged && earlier.Committed == o.Committed)
			old := earlier.Behind.AtLeast
			record := Record{o.Topic, t.ID, part.Leader, o.Partition, from}
			l := lookup{of: of, from: from, record: record, lag: end.Offset - from, active: o.Member != ""}
			if at != nil && at.next.Offset <= end.Offset { // otherwise the log was truncated
				u.positions[of] = at
				old = at.old
				l.looked = at.looked
				if at.from == from && poll < at.due {
					if !at.looked || at.next.Found || at.next.Offset == end.Offset {
						continue
					}
					l.record.Offset = at.next.Offset // resume the previous lookup
				}
			}
			switch {
			case still:
				stalled = keepUrgent(stalled, l, stalledMax)
			case old || l.lag == 1: // one offset is often a commit marker
				moving = keepUrgent(moving, l, movingMax)
			}
		}
	}
	if u.find != nil {
		u.run(ctx, poll, slices.Concat(stalled, moving))
	}
}

// keepUrgent adds a lookup to a sorted list, and keeps at most limit lookups.
func keepUrgent(list []lookup, l lookup, limit int) []lookup {
	if len(list) == limit {
		if compareUrgency(l, list[limit-1]) > 0 {
			return list
		}
		list = list[:limit-1]
	}
	i, _ := slices.BinarySearchFunc(list, l, compareUrgency)
	return slices.Insert(list, i, l)
}

// compareUrgency puts readers without a result first, then those with an active consumer, then those with the
// largest lag.
func compareUrgency(a, b lookup) int {
	rank := func(l *lookup) (n int) {
		if l.looked {
			n += 2
		}
		if !l.active {
			n++
		}
		return n
	}
	return cmp.Or(cmp.Compare(rank(&a), rank(&b)), cmp.Compare(b.lag, a.lag), cmp.Compare(a.of.group, b.of.group),
		cmp.Compare(a.of.name, b.of.name), cmp.Compare(a.of.partition, b.of.partition))
}

// run calls the Finder. After a failure it skips the other lookups on that leader, so that an
// unresponsive broker does not delay the snapshot for long.
func (u *unread) run(ctx context.Context, poll int, list []lookup) {
	var all sync.WaitGroup
	var failed sync.Map // by leader
	slots := make(chan struct{}, lookupConcurrency)
	for _, l := range list {
		at := u.positions[l.of] // each lookup has its own position
		if at == nil {
			at = &position{}
			u.positions[l.of] = at
		}
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			if _, skip := failed.Load(l.record.Leader); skip {
				return
			}
			next, err := u.find(ctx, l.record)
			if err != nil { // the lag remains an upper bound, and its time a lower bound
				if _, rejected := errors.AsType[*kerr.Error](err); !rejected {
					failed.Store(l.record.Leader, true)
				}
				at.looked, at.from, at.due = at.looked && at.from == l.from, l.from, poll+retryPolls
				return
			}
			at.next, at.from, at.looked, at.due = next, l.from, true, poll+recheckPolls
		})
	}
	all.Wait()
}
