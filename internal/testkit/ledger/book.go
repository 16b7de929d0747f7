package ledger

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
)

// noOffset is the offset of a group that has committed nothing.
const noOffset = -1

// book holds what the cluster has acknowledged, and compares it with what the cluster returns. It does no I/O.
type book struct {
	partitions   map[partitionID]*partition
	transactions []*transaction
	// groups holds the groups that commit outside of transactions.
	groups map[string]*bounds
	// topics tells whether a topic must exist. It omits a topic while the outcome of a request is unknown.
	topics     map[string]bool
	violations Violations
}

type partitionID struct {
	topic string
	index int32
}

func (p partitionID) String() string { return fmt.Sprint(p.topic, "-", p.index) }

type partition struct {
	topic topic
	// records holds the records that were acknowledged or read, by offset.
	records map[int64]recordID
	// end is the offset after the last of these records.
	end   int64
	start bounds
}

// bounds holds the possible values of an offset that only rises. A request without a response may have taken effect.
type bounds struct{ acknowledged, requested int64 }

type outcome int

const (
	aborted outcome = iota
	committed
	// undecided means that the commit failed. The next check learns the outcome, which must then stay.
	undecided
)

type transaction struct {
	outcome outcome
	records []recordID
	group   string
	offset  int64
}

// entry is a record that was read.
type entry struct {
	offset int64
	id     recordID
}

func newBook(topics []topic) *book {
	b := &book{partitions: map[partitionID]*partition{}, groups: map[string]*bounds{}, topics: map[string]bool{}, violations: Violations{}}
	for _, t := range topics {
		b.topics[t.name] = true
		for index := range t.partitions {
			b.partitions[partitionID{t.name, index}] = &partition{topic: t, records: map[int64]recordID{}}
		}
	}
	return b
}

// note stores a record that was acknowledged or read.
func (b *book) note(r *kgo.Record) {
	at := partitionID{r.Topic, r.Partition}
	p := b.partitions[at]
	earlier, known := p.records[r.Offset]
	if !p.topic.intact(r) {
		b.violations.add(AlteredRecord, "%v at offset %d", at, r.Offset)
	} else if known && earlier != idOf(r) {
		b.violations.add(LostRecord, "%v has another record at offset %d", at, r.Offset)
	}
	p.records[r.Offset] = idOf(r)
	p.end = max(p.end, r.Offset+1)
}

// comparePartition checks a whole log, and forgets the records that were deleted or compacted.
func (b *book) comparePartition(at partitionID, start int64, log []entry) {
	p := b.partitions[at]
	if start < p.start.acknowledged {
		b.violations.add(UndoneDeletion, "%v starts at %d, not at %d", at, start, p.start.acknowledged)
	}
	if start > p.start.requested {
		b.violations.add(LostRecord, "%v starts at %d, not at %d", at, start, p.start.requested)
	}
	b.compareOrder(at, log)
	present := map[int64]bool{}
	newest := map[string]int64{}
	for _, e := range log {
		present[e.offset] = true
		if p.topic.activity == Compaction {
			newest[e.id.key()] = e.offset
		}
	}
	for offset, id := range p.records {
		if present[offset] {
			continue
		}
		if offset >= start && newest[id.key()] <= offset {
			b.violations.add(LostRecord, "%v at offset %d", at, offset)
		}
		delete(p.records, offset)
	}
}

func (b *book) compareOrder(at partitionID, log []entry) {
	// Several producers share the transactional topics.
	ordered := b.partitions[at].topic.activity != Transactions
	seen := map[recordID]bool{}
	var previous recordID
	for _, e := range log {
		if seen[e.id] {
			b.violations.add(DuplicateRecord, "%v at offset %d", at, e.offset)
		} else if ordered && e.id < previous {
			b.violations.add(ReorderedRecord, "%v at offset %d", at, e.offset)
		}
		seen[e.id] = true
		previous = e.id
	}
}

// compareTransactions checks the records that a read_committed consumer sees, and the offsets of the transactions.
func (b *book) compareTransactions(visible map[recordID]bool, offsets map[string]int64) {
	want := map[string]int64{}
	for _, t := range b.transactions {
		b.compareTransaction(t, visible)
		_, known := want[t.group]
		if t.outcome == committed {
			want[t.group] = t.offset
		} else if !known {
			want[t.group] = noOffset
		}
	}
	for group, offset := range want {
		b.compareOffset(group, offsets[group], bounds{offset, offset})
	}
}

func (b *book) compareTransaction(t *transaction, visible map[recordID]bool) {
	count := 0
	for _, id := range t.records {
		if visible[id] {
			count++
		}
	}
	if t.outcome == undecided {
		t.outcome = aborted
		if count > 0 {
			t.outcome = committed
		}
	}
	if t.outcome == committed && count < len(t.records) {
		b.violations.add(LostTransaction, "transaction %d of %s has %d of %d records", t.offset, t.group, count, len(t.records))
	}
	if t.outcome == aborted && count > 0 {
		b.violations.add(VisibleAbort, "transaction %d of %s has %d visible records", t.offset, t.group, count)
	}
}

// compareGroups checks the offsets that were committed outside of transactions.
func (b *book) compareGroups(offsets map[string]int64) {
	for group, want := range b.groups {
		b.compareOffset(group, offsets[group], *want)
		want.acknowledged = offsets[group] // an offset that was read must also stay
	}
}

func (b *book) compareOffset(group string, offset int64, want bounds) {
	if offset < want.acknowledged {
		b.violations.add(LostOffset, "%s has %d, not %d", group, offset, want.acknowledged)
	}
	if offset > want.requested {
		b.violations.add(UnexpectedOffset, "%s has %d, not %d", group, offset, want.requested)
	}
}

// wrongTopics returns the topics that exist although they were deleted, and the reverse.
func (b *book) wrongTopics(existing map[string]bool) (wrong []string) {
	for name, want := range b.topics {
		if existing[name] != want {
			wrong = append(wrong, name)
		}
	}
	return wrong
}
