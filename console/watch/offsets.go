package watch

import (
	"cmp"
	"encoding/binary"
	"iter"
	"math"
	"slices"

	"github.com/moldau/moldau/internal/client/admin/groupinfo"
)

// Offsets is an immutable list of a group's offsets, sorted by topic and partition. The zero value is empty.
//
// A cluster can have millions of offsets, and an Offset takes 200 bytes. The list therefore stores the fields of
// each offset as varints, and only those that differ from the previous offset:
//
//	bit set of the changed fields | difference of each changed field
type Offsets struct {
	data    []byte
	count   int
	topics  []string
	members []string
	// special holds the positions that have more than a committed offset: an error, or the state of a share group.
	special []groupinfo.Position
	visible map[string]*Topic // if not nil, the list omits all other topics
}

// The fields of a stored offset. The first three are indexes that count from 1.
const (
	fieldTopic = iota
	fieldMember
	fieldSpecial
	fieldPartition
	fieldCommitted
	fieldEnd
	fieldLag
	fieldBehind
	fieldFlags
	fieldRate
	fieldRateOffset
	fieldRateSince
	fieldRateOverdue
	fieldCount
)

// The bits of fieldFlags.
const (
	flagAtLeast = 1 << iota
	flagUnknown
)

// newOffsets stores offsets, which must be sorted.
func newOffsets(offsets iter.Seq[Offset]) (l Offsets) {
	var previous [fieldCount]int64
	members := map[string]int64{"": 0}
	for o := range offsets {
		if len(l.topics) == 0 || l.topics[len(l.topics)-1] != o.Topic {
			l.topics = append(l.topics, o.Topic)
		}
		member, isKnown := members[o.Member]
		if !isKnown {
			l.members = append(l.members, o.Member)
			member = int64(len(l.members))
			members[o.Member] = member
		}
		fields := [fieldCount]int64{
			fieldTopic: int64(len(l.topics)), fieldMember: member, fieldPartition: int64(o.Partition),
			fieldCommitted: o.Committed, fieldEnd: o.End, fieldLag: o.Lag, fieldBehind: o.Behind.Ms,
			fieldRate: int64(math.Float64bits(o.rate.perSecond)), fieldRateOffset: o.rate.offset - o.Committed,
			fieldRateSince: o.rate.since, fieldRateOverdue: o.rate.overdue,
		}
		if o.Behind.AtLeast {
			fields[fieldFlags] |= flagAtLeast
		}
		if o.Unknown {
			fields[fieldFlags] |= flagUnknown
		}
		if o.position.Err != nil || o.position.InFlight != nil || o.position.Counted() {
			o.position.Member = nil // it would keep the whole description of the group
			l.special = append(l.special, o.position)
			fields[fieldSpecial] = int64(len(l.special))
		}
		l.data = appendChanges(l.data, &previous, &fields)
		l.count++
		previous = fields
	}
	l.data = slices.Clone(l.data) // without the spare capacity
	return l
}

func appendChanges(data []byte, previous, fields *[fieldCount]int64) []byte {
	var changed uint64
	for i := range fields {
		if fields[i] != previous[i] {
			changed |= 1 << i
		}
	}
	data = binary.AppendUvarint(data, changed)
	for i := range fields {
		if fields[i] != previous[i] {
			data = binary.AppendVarint(data, fields[i]-previous[i])
		}
	}
	return data
}

// cursor reads a list of offsets.
type cursor struct {
	list   Offsets // data holds the unread offsets
	fields [fieldCount]int64
	offset Offset // the current offset
}

// next moves to the next visible offset, and reports whether there is one.
func (c *cursor) next() bool {
	l, f := &c.list, &c.fields
	for len(l.data) > 0 {
		changed, n := binary.Uvarint(l.data)
		l.data = l.data[n:]
		for i := range f {
			if changed&(1<<i) != 0 {
				difference, n := binary.Varint(l.data)
				l.data = l.data[n:]
				f[i] += difference
			}
		}
		topic := l.topics[f[fieldTopic]-1]
		if l.visible == nil || l.visible[topic] != nil {
			c.decode(topic)
			return true
		}
	}
	return false
}

func (c *cursor) decode(topic string) {
	f, o := &c.fields, &c.offset
	*o = Offset{
		Topic: topic, Partition: int32(f[fieldPartition]), Committed: f[fieldCommitted], End: f[fieldEnd],
		Lag: f[fieldLag], Behind: Lateness{f[fieldBehind], f[fieldFlags]&flagAtLeast != 0},
		Unknown: f[fieldFlags]&flagUnknown != 0,
		rate: commitRate{
			perSecond: math.Float64frombits(uint64(f[fieldRate])), offset: f[fieldRateOffset] + f[fieldCommitted],
			since: f[fieldRateSince], overdue: f[fieldRateOverdue],
		},
	}
	o.position = groupinfo.Position{Topic: topic, Partition: o.Partition, Committed: o.Committed}
	if f[fieldMember] > 0 {
		o.Member = c.list.members[f[fieldMember]-1]
	}
	if f[fieldSpecial] > 0 {
		o.position = c.list.special[f[fieldSpecial]-1]
		o.InFlight = o.position.InFlight
	}
}

// All returns the offsets.
func (l Offsets) All() iter.Seq[Offset] {
	return func(yield func(Offset) bool) {
		c := cursor{list: l}
		for c.next() && yield(c.offset) {
		}
	}
}

// TopicCount returns the number of topics that have offsets.
func (l Offsets) TopicCount() (count int) {
	for _, topic := range l.topics {
		if l.visible == nil || l.visible[topic] != nil {
			count++
		}
	}
	return count
}

// since returns each offset with that of the same partition in an earlier list, which is zero if there is none.
func (l Offsets) since(earlier Offsets) iter.Seq2[Offset, Offset] {
	return func(yield func(now, before Offset) bool) {
		old := cursor{list: earlier}
		hasOld := old.next()
		for o := range l.All() {
			var before Offset
			for hasOld {
				order := cmp.Or(cmp.Compare(old.offset.Topic, o.Topic), cmp.Compare(old.offset.Partition, o.Partition))
				if order > 0 {
					break
				}
				if order == 0 {
					before = old.offset
				}
				hasOld = old.next()
			}
			if !yield(o, before) {
				return
			}
		}
	}
}

// bytes estimates the memory that a snapshot needs for the list, once the lag is measured. For each topic, the
// snapshot also has an entry in Topic.Groups and one in Group.Flow.
func (l Offsets) bytes() int {
	const offsetBytes, topicBytes, specialBytes = 20, 80, 160
	return offsetBytes*l.count + topicBytes*len(l.topics) + specialBytes*len(l.special)
}
