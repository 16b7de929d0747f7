package ledger

import (
	"maps"
	"slices"
	"testing"
)

func expectKinds(t *testing.T, b *book, want ...Kind) {
	t.Helper()
	if !slices.Equal(slices.Sorted(maps.Keys(b.violations)), want) {
		t.Errorf("want %q, got:\n%v", want, b.violations)
	}
}

// bookWith returns a book of one partition that has acknowledged the records from offset 0.
func bookWith(activity Activity, ids ...recordID) (*book, topic) {
	only := topic{name: "t", activity: activity, partitions: 1, valueBytesMax: 100}
	b := newBook([]topic{only})
	for offset, id := range ids {
		r := only.record(0, id)
		r.Offset = int64(offset)
		b.note(r)
	}
	return b, only
}

func TestComparePartition(t *testing.T) {
	sameKey := recordID(3)
	for sameKey.key() != recordID(1).key() {
		sameKey++
	}
	for name, c := range map[string]struct {
		activity Activity
		deletion bounds
		start    int64
		log      []entry
		want     []Kind
	}{
		"intact":                  {log: []entry{{0, 1}, {1, 2}}},
		"unacknowledged record":   {log: []entry{{0, 1}, {1, 2}, {2, 3}}},
		"lost tail":               {log: []entry{{0, 1}}, want: []Kind{LostRecord}},
		"lost first record":       {log: []entry{{1, 2}}, want: []Kind{LostRecord}},
		"duplicate":               {log: []entry{{0, 1}, {1, 2}, {2, 2}}, want: []Kind{DuplicateRecord}},
		"reordered":               {log: []entry{{0, 1}, {1, 2}, {2, 4}, {3, 3}}, want: []Kind{ReorderedRecord}},
		"deletion":                {deletion: bounds{1, 1}, start: 1, log: []entry{{1, 2}}},
		"unacknowledged deletion": {deletion: bounds{0, 1}, start: 1, log: []entry{{1, 2}}},
		"unrequested deletion":    {start: 1, log: []entry{{1, 2}}, want: []Kind{LostRecord}},
		"undone deletion":         {deletion: bounds{1, 1}, log: []entry{{0, 1}, {1, 2}}, want: []Kind{UndoneDeletion}},
		"compacted":               {activity: Compaction, log: []entry{{1, 2}, {2, sameKey}}},
		"compacted newest value":  {activity: Compaction, log: []entry{{1, 2}}, want: []Kind{LostRecord}},
		"compacted without cause": {log: []entry{{1, 2}, {2, sameKey}}, want: []Kind{LostRecord}},
	} {
		t.Run(name, func(t *testing.T) {
			b, _ := bookWith(c.activity, 1, 2)
			at := partitionID{"t", 0}
			b.partitions[at].start = c.deletion
			b.comparePartition(at, c.start, c.log)
			expectKinds(t, b, c.want...)
		})
	}
}

func TestNote(t *testing.T) {
	b, only := bookWith(SmallRecords, 1)
	b.note(only.record(0, 1))
	expectKinds(t, b)
	altered := only.record(0, 1)
	altered.Value[0]++
	b.note(altered)
	expectKinds(t, b, AlteredRecord)
	b.note(only.record(0, 2))
	expectKinds(t, b, AlteredRecord, LostRecord)
}

func TestCompareTransactions(t *testing.T) {
	both := map[recordID]bool{1: true, 2: true}
	for name, c := range map[string]struct {
		outcome outcome
		visible map[recordID]bool
		offset  int64
		want    []Kind
	}{
		"committed":               {committed, both, 7, nil},
		"aborted":                 {aborted, nil, noOffset, nil},
		"undecided and committed": {undecided, both, 7, nil},
		"undecided and aborted":   {undecided, nil, noOffset, nil},
		"undecided and partial":   {undecided, map[recordID]bool{1: true}, 7, []Kind{LostTransaction}},
		"lost":                    {committed, nil, 7, []Kind{LostTransaction}},
		"lost offset":             {committed, both, noOffset, []Kind{LostOffset}},
		"visible abort":           {aborted, both, noOffset, []Kind{VisibleAbort}},
		"aborted offset":          {aborted, nil, 7, []Kind{UnexpectedOffset}},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBook(nil)
			b.transactions = []*transaction{{outcome: c.outcome, records: []recordID{1, 2}, group: "g", offset: 7}}
			b.compareTransactions(c.visible, map[string]int64{"g": c.offset})
			expectKinds(t, b, c.want...)
		})
	}
}

func TestOffsetThatWasReadMustStay(t *testing.T) {
	b := newBook(nil)
	b.groups["g"] = &bounds{5, 6}
	b.compareGroups(map[string]int64{"g": 6})
	expectKinds(t, b)
	b.compareGroups(map[string]int64{"g": 5})
	expectKinds(t, b, LostOffset)
}

func TestWrongTopics(t *testing.T) {
	b := newBook(nil)
	b.topics = map[string]bool{"created": true, "deleted": false, "missing": true, "returned": false}
	wrong := b.wrongTopics(map[string]bool{"created": true, "returned": true, "unknown": true})
	slices.Sort(wrong)
	if !slices.Equal(wrong, []string{"missing", "returned"}) {
		t.Errorf("got %v", wrong)
	}
}
