package behind

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/kafka"
)

const (
	second = int64(1000)
	hour   = 3600 * second
	noon   = 1000 * hour
)

var a, b = kafka.TopicPartition{Topic: kafka.UUID{1}, Partition: 0}, kafka.TopicPartition{Topic: kafka.UUID{1}, Partition: 1}

// leader is a fake partition leader.
type leader struct {
	start, end int64
	written    map[int64]int64 // record offset to timestamp
	skipMax    int64           // if positive, the number of offsets after which a search stops
}

func (l *leader) respond(q Question) Answer {
	out := Answer{On: q.On, End: l.end}
	for _, from := range q.Offsets {
		r := kafka.RecordFrom{From: from, Offset: max(from, l.start)}
		for r.Offset < l.end && l.written[r.Offset] == 0 {
			r.Offset++
		}
		r.Written = l.written[r.Offset]
		if l.skipMax > 0 && r.Offset > from+l.skipMax {
			r = kafka.RecordFrom{From: from, Offset: from + l.skipMax, Written: SearchIncomplete}
		}
		out.Records = append(out.Records, r)
	}
	return out
}

// round runs one round against the leaders and returns the lag of each group as text.
func round(m *Machine, now int64, leaders map[kafka.TopicPartition]*leader, commits ...Commit) string {
	var responses []Answer
	for _, q := range m.Begin(commits) {
		if l := leaders[q.On]; l != nil {
			responses = append(responses, l.respond(q))
		}
	}
	m.Answered(now, responses)
	text := ""
	for _, g := range m.Groups(now) {
		text += fmt.Sprintf("%s %d records %d s\n", g.Name, g.Records, g.Ms/second)
	}
	return text
}

// TestGroups checks computed lags. Each line of want has a group, its lag in records and its lag in
// seconds.
func TestGroups(t *testing.T) {
	written := func(from, to, at int64) map[int64]int64 {
		out := map[int64]int64{}
		for offset := from; offset < to; offset++ {
			out[offset] = at
		}
		return out
	}
	for _, c := range []struct {
		name    string
		leaders map[kafka.TopicPartition]*leader
		commits []Commit
		want    string
	}{
		{"a group that has read everything has no lag, however long ago it read",
			map[kafka.TopicPartition]*leader{a: {end: 10, written: written(0, 10, noon-hour)}}, []Commit{{"g", a, 10}}, "g 0 records 0 s\n"},
		{"a record written before the first round uses its timestamp",
			map[kafka.TopicPartition]*leader{a: {end: 10, written: written(0, 10, noon-hour)}}, []Commit{{"g", a, 4}}, "g 6 records 3600 s\n"},
		{"time lag is the maximum over partitions and record lag is the sum",
			map[kafka.TopicPartition]*leader{a: {end: 10, written: written(0, 10, noon-hour)}, b: {end: 9, written: written(0, 9, noon-2*second)}},
			[]Commit{{"g", a, 9}, {"g", b, 4}, {"other", b, 9}}, "g 6 records 3600 s\nother 0 records 0 s\n"},
		{"deleted records are not lag",
			map[kafka.TopicPartition]*leader{a: {start: 7, end: 10, written: written(7, 10, noon-5*second)}}, []Commit{{"g", a, 2}}, "g 3 records 5 s\n"},
		{"a transaction marker is not lag",
			map[kafka.TopicPartition]*leader{a: {end: 11, written: written(0, 10, noon-hour)}}, []Commit{{"g", a, 10}}, "g 0 records 0 s\n"},
		{"an offset above the end of a truncated log has no lag",
			map[kafka.TopicPartition]*leader{a: {end: 3, written: written(0, 3, noon)}}, []Commit{{"g", a, 10}}, "g 0 records 0 s\n"},
		{"a partition with an offline leader is omitted",
			map[kafka.TopicPartition]*leader{a: {end: 10, written: written(0, 10, noon-hour)}}, []Commit{{"g", a, 9}, {"g", b, 0}, {"lost", b, 0}}, "g 1 records 3600 s\n"},
		{"a clock that is ahead causes no negative lag",
			map[kafka.TopicPartition]*leader{a: {end: 10, written: written(0, 10, noon+hour)}}, []Commit{{"g", a, 9}}, "g 1 records 0 s\n"},
	} {
		if got := round(&Machine{}, noon, c.leaders, c.commits...); got != c.want {
			t.Errorf("%s: got\n%swant\n%s", c.name, got, c.want)
		}
	}
}

// TestTimestampsAreClamped checks that a record is dated between the two rounds that saw the end
// offset pass it, regardless of its timestamp.
func TestTimestampsAreClamped(t *testing.T) {
	var m Machine
	l := &leader{end: 10, written: map[int64]int64{}}
	leaders := map[kafka.TopicPartition]*leader{a: l}
	round(&m, noon, leaders, Commit{"g", a, 10})
	l.end, l.written[10], l.written[11] = 12, noon-500*hour, noon+500*hour // an imported record, and a record from a wrong clock
	if got := round(&m, noon+10*second, leaders, Commit{"g", a, 10}, Commit{"h", a, 11}); got != "g 2 records 10 s\nh 1 records 0 s\n" {
		t.Errorf("in the same round: %s", got)
	}
	if got := round(&m, noon+60*second, leaders, Commit{"g", a, 10}, Commit{"h", a, 11}); got != "g 2 records 60 s\nh 1 records 50 s\n" {
		t.Errorf("later: %s", got)
	}
}

// TestEndGrowsPastAMarker checks that a group that has read everything except a marker lags again
// when the next record arrives. After an idle period, the first round only detects the record, and
// the next round queries its timestamp.
func TestEndGrowsPastAMarker(t *testing.T) {
	var m Machine
	l := &leader{end: 11, written: map[int64]int64{9: noon - hour}}
	leaders := map[kafka.TopicPartition]*leader{a: l}
	for i, want := range []string{"g 0 records 0 s\n", "g 0 records 0 s\n", "g 1 records 0 s\n", "g 1 records 13 s\n"} {
		now := noon + int64(i)*10*second
		if i == 2 {
			l.end, l.written[11] = 12, now-3*second
		}
		if got := round(&m, now, leaders, Commit{"g", a, 10}); got != want {
			t.Errorf("round %d: got %s want %s", i, got, want)
		}
	}
}

// TestRoundsAreBounded checks that with many lagging groups, each round queries a subset and every
// group is eventually queried. Until then, a group's lag is at least the time since the first
// round.
func TestRoundsAreBounded(t *testing.T) {
	const groups = 5 * recordsAskedMax / 2
	var m Machine
	var commits []Commit
	for i := range groups {
		commits = append(commits, Commit{fmt.Sprintf("g%04d", i), kafka.TopicPartition{Topic: kafka.UUID{1}, Partition: int32(i % 7)}, int64(i)})
	}
	l := &leader{end: groups, written: map[int64]int64{}}
	for i := range int64(groups) {
		l.written[i] = noon - hour
	}
	for i := range 4 {
		n := 0
		var responses []Answer
		for _, q := range m.Begin(commits) {
			n += len(q.Offsets)
			responses = append(responses, l.respond(q))
		}
		if n > recordsAskedMax {
			t.Fatalf("round %d queries %d records", i, n)
		}
		m.Answered(noon+int64(i)*second, responses)
		for _, g := range m.Groups(noon + int64(i)*second) {
			if g.Ms < int64(i)*second {
				t.Fatalf("round %d: %+v", i, g)
			}
		}
	}
	for _, g := range m.Groups(noon) {
		if g.Ms != hour {
			t.Fatalf("%+v", g)
		}
	}
}

// TestDeletedUnderAStalledGroup checks that records that are deleted while a group is stalled no
// longer count as lag, even if more groups advance than one round can query.
func TestDeletedUnderAStalledGroup(t *testing.T) {
	for _, busy := range []int{0, 2 * recordsAskedMax} {
		var m Machine
		l := &leader{end: 10, written: map[int64]int64{2: noon - hour, 7: noon - 5*second}}
		leaders := map[kafka.TopicPartition]*leader{a: l, b: {start: 1 << 20, end: 1<<20 + 1, written: map[int64]int64{1 << 20: noon}}}
		for i, c := range []struct {
			start int64
			want  Group
		}{{0, Group{"g", 8, hour}}, {7, Group{"g", 3, 5 * second}}, {10, Group{"g", 0, 0}}} {
			l.start = c.start
			commits := []Commit{{"g", a, 2}}
			for n := range busy {
				commits = append(commits, Commit{"h", b, int64(i*busy + n)})
			}
			round(&m, noon, leaders, commits...)
			if got := m.Groups(noon)[0]; got != c.want {
				t.Errorf("with %d busy offsets and log start offset %d: got %+v, want %+v", busy, c.start, got, c.want)
			}
		}
	}
}

// TestRest checks that a round that waited a long time for a leader does not leave the figures
// stale for twenty times as long.
func TestRest(t *testing.T) {
	for took, want := range map[time.Duration]time.Duration{time.Millisecond: 5 * time.Second, time.Second: 20 * time.Second, time.Hour: restMax} {
		if got := Rest(took, 5*time.Second); got != want {
			t.Errorf("after %v: got %v, want %v", took, got, want)
		}
	}
}

// TestEndsAreBounded checks that the history of a growing partition has a fixed size, and that
// dropping entries never yields an interval that excludes the true write time.
func TestEndsAreBounded(t *testing.T) {
	var e ends
	for at := range int64(1000) {
		e.add(at, 10*at)
		if len(e) > endsMax {
			t.Fatalf("%d ends", len(e))
		}
	}
	for _, offset := range []int64{0, 17, 500, 5555, 9980} {
		after, before := e.passed(offset)
		if at := offset/10 + 1; after >= at || before < at { // the round in which the end offset passed this offset
			t.Errorf("offset %d was passed at %d, but the reported interval is between %d and %d", offset, at, after, before)
		}
	}
	e.forget(9985)
	if !slices.Equal(e, ends{{9980, 998, 998}, {9990, 999, 999}}) {
		t.Errorf("left: %v", e)
	}
}

// A leader reads only a few blocks from the object store for one query.
func TestSearchContinuesInTheNextRound(t *testing.T) {
	leaders := map[kafka.TopicPartition]*leader{a: {end: 26, written: map[int64]int64{25: noon}, skipMax: 10}}
	var m Machine
	for i, records := range []int{16, 6, 1, 1} {
		got := round(&m, noon, leaders, Commit{Group: "g", On: a})
		if got != fmt.Sprintf("g %d records 0 s\n", records) {
			t.Errorf("round %d: got %s, want %d records", i, got, records)
		}
	}
}
