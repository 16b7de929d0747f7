package behind

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/kafka"
)

const (
	// recordsAskedMax is the maximum number of records queried in one round, which limits the reads
	// that leaders perform. The remaining records are queried in later rounds. Until then, the
	// Machine uses the time at which the end offset passed them.
	recordsAskedMax = 1000
	// recordsAgainMin is the number of those queries that is reserved for known records. Retention,
	// DeleteRecords or compaction may have removed such records, and busy groups must not prevent
	// the Machine from noticing that.
	recordsAgainMin = recordsAskedMax / 4
)

// SearchIncomplete is the timestamp with which a leader reports that it has stopped its search in the
// object store at an offset, without finding a record. The next query continues there.
const SearchIncomplete = math.MinInt64

// Commit is a group's committed offset for a partition.
type Commit struct {
	Group  string
	On     kafka.TopicPartition
	Offset int64
}

// Question is a query to a partition leader. It requests the end of the log and the first record at
// or after each of Offsets.
type Question struct {
	On      kafka.TopicPartition
	Offsets []int64
}

// Answer is a leader's response to a Question. A requested offset may have no record, because it is
// below the log start offset, was compacted, was aborted or holds a transaction marker.
type Answer struct {
	On      kafka.TopicPartition
	End     int64 // the high watermark
	Records []kafka.RecordFrom
}

// Group is the lag of one group.
type Group struct {
	Name    string
	Records int64 // unread records in all partitions
	Ms      int64 // age of the oldest unread record
}

// Machine computes group lag. The zero value is ready to use. It is not safe for concurrent use.
type Machine struct {
	commits []Commit // commits of this round, sorted by partition, offset and group
	parts   map[kafka.TopicPartition]*part
	// unknownCursor and recheckCursor are the positions at which the next round resumes, among the
	// unknown records and among the known records that are queried again.
	unknownCursor, recheckCursor int
}

// lookup is an offset to query, with the index of its partition's Question.
type lookup struct {
	question int
	offset   int64
}

// part is the state of a partition that groups consume.
type part struct {
	ends    ends
	records []kafka.RecordFrom // first records at the committed offsets, sorted by From; some may be missing
	// searchFrom maps each committed offset to the offset at which the search for its record starts.
	// Only uploaded offsets are skipped, because no truncation can replace them with records.
	searchFrom map[int64]int64
}

// Begin starts a round with the committed offsets of all groups. It returns the queries to send.
func (m *Machine) Begin(commits []Commit) []Question {
	m.commits = slices.Clone(commits)
	slices.SortFunc(m.commits, func(a, b Commit) int {
		return cmp.Or(compare(a.On, b.On), cmp.Compare(a.Offset, b.Offset), strings.Compare(a.Group, b.Group))
	})
	old := m.parts
	m.parts = make(map[kafka.TopicPartition]*part)
	var questions []Question
	var unknown, again []lookup
	for all := m.commits; len(all) > 0; {
		on := all[0].On
		n := 1
		for n < len(all) && all[n].On == on {
			n++
		}
		p := old[on]
		if p == nil {
			p = &part{}
		}
		m.parts[on] = p
		for _, r := range p.begin(all[:n]) {
			if w := (lookup{len(questions), p.searchFrom[r.From]}); r.Written > 0 {
				again = append(again, w)
			} else {
				unknown = append(unknown, w)
			}
		}
		questions, all = append(questions, Question{On: on}), all[n:]
	}
	unknown = roundRobin(unknown, recordsAskedMax-min(len(again), recordsAgainMin), &m.unknownCursor)
	again = roundRobin(again, recordsAskedMax-len(unknown), &m.recheckCursor)
	for _, w := range slices.Concat(unknown, again) {
		questions[w.question].Offsets = append(questions[w.question].Offsets, w.offset)
	}
	return questions
}

func compare(a, b kafka.TopicPartition) int {
	return cmp.Or(slices.Compare(a.Topic[:], b.Topic[:]), cmp.Compare(a.Partition, b.Partition))
}

// begin drops the state that no group needs and returns the records to query, filled in as far as
// they are known.
func (p *part) begin(commits []Commit) (wanted []kafka.RecordFrom) {
	p.ends.forget(commits[0].Offset)
	var kept []kafka.RecordFrom
	skipped := p.searchFrom
	p.searchFrom = map[int64]int64{}
	for i, c := range commits {
		if i > 0 && c.Offset == commits[i-1].Offset {
			continue
		}
		p.searchFrom[c.Offset] = max(c.Offset, skipped[c.Offset])
		r, ok := p.record(c.Offset)
		if ok {
			kept = append(kept, r)
		}
		if end, seen := p.ends.last(); seen && r.Offset >= end && p.ends.idle() {
			continue // there was nothing to read, and the partition is idle
		}
		wanted = append(wanted, r)
	}
	p.records = kept
	return wanted
}

// record returns the first record at or after a committed offset. If the record is unknown, it is
// assumed to be at that offset.
func (p *part) record(from int64) (kafka.RecordFrom, bool) {
	i, ok := slices.BinarySearchFunc(p.records, from, func(r kafka.RecordFrom, from int64) int { return cmp.Compare(r.From, from) })
	if !ok {
		return kafka.RecordFrom{From: from, Offset: from}, false
	}
	return p.records[i], true
}

// roundRobin returns at most n lookups. If there are more, it starts at *turn and advances *turn.
func roundRobin(lookups []lookup, n int, turn *int) []lookup {
	if len(lookups) <= n {
		return lookups
	}
	first := *turn % len(lookups)
	*turn = first + n
	return slices.Concat(lookups[first:], lookups[:first])[:n]
}

// Answered records the leaders' responses, some of which may be missing. now is the wall time in
// milliseconds.
func (m *Machine) Answered(now int64, responses []Answer) {
	for _, a := range responses {
		p := m.parts[a.On]
		if p == nil {
			continue
		}
		p.ends.add(now, a.End)
		p.store(a.Records)
	}
}

// store assigns the results of a leader's searches to the committed offsets for which they were started.
func (p *part) store(results []kafka.RecordFrom) {
	byStart := map[int64]kafka.RecordFrom{}
	for _, r := range results {
		byStart[r.From] = r
	}
	for committed, start := range p.searchFrom { //det:ok each offset has its own entries, and records is sorted
		r, ok := byStart[start]
		if !ok {
			continue
		}
		r.From = committed
		if r.Written == SearchIncomplete {
			p.searchFrom[committed] = r.Offset
		}
		i, ok := slices.BinarySearchFunc(p.records, r.From, func(r kafka.RecordFrom, from int64) int { return cmp.Compare(r.From, from) })
		if ok {
			p.records[i] = r
		} else {
			p.records = slices.Insert(p.records, i, r)
		}
	}
}

// Groups returns the lag of this round's groups, sorted by name. now is the wall time in
// milliseconds. A group is omitted if no data is available for any of its partitions.
func (m *Machine) Groups(now int64) []Group {
	byName := map[string]*Group{}
	for _, c := range m.commits {
		records, ms, known := m.parts[c.On].lag(now, c.Offset)
		if !known {
			continue
		}
		g := byName[c.Group]
		if g == nil {
			g = &Group{Name: c.Group}
			byName[c.Group] = g
		}
		g.Records += records
		g.Ms = max(g.Ms, ms)
	}
	groups := make([]Group, 0, len(byName))
	for _, g := range byName { //det:ok sorted below
		groups = append(groups, *g)
	}
	slices.SortFunc(groups, func(a, b Group) int { return strings.Compare(a.Name, b.Name) })
	return groups
}

// lag returns the lag of a committed offset.
func (p *part) lag(now, committed int64) (records, ms int64, known bool) {
	end, known := p.ends.last()
	r, _ := p.record(committed)
	if !known || r.Offset >= end {
		return 0, 0, known
	}
	after, before := p.ends.passed(r.Offset)
	written := before
	if r.Written > 0 {
		written = min(max(r.Written, after), before)
	}
	return end - r.Offset, max(now-written, 0), true
}
