package fanout

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// Every cell gets all its acks. The journal is used when there are many files, and never with plain
// syncs.
func TestCounts(t *testing.T) {
	var emitted int
	cells, err := Run(t.Context(), Config{
		Path: t.TempDir(), Partitions: []int{1, 8}, Added: []time.Duration{0, 2 * time.Millisecond}, TurnsMin: 3, OthersMax: 1,
		Emit: func(Cell) error { emitted++; return nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(cells) != 8 || emitted != 8 {
		t.Fatalf("%d cells, %d emitted", len(cells), emitted)
	}
	usesJournal := false
	for _, c := range cells {
		if c.Turns != 3 || c.AcksPerS <= 0 || !c.Plain && c.BareP50Ms < c.AddedMs || c.AckP99Ms < c.AddedMs {
			t.Errorf("%+v", c)
		}
		// The journal also commits for its own maintenance, so there may be commits without
		// appends. Any single turn may be synced directly, for example while the journal waits for a block.
		appends := uint64(c.Turns * c.Partitions)
		journaled := appends - min(c.DirectSyncs, appends)
		if c.JournalBytes < journaled*valueBytes || c.Plain && c.Partitions == 8 && c.JournalBytes > appends*valueBytes {
			t.Errorf("bytes through the journal: %+v", c)
		}
		usesJournal = usesJournal || c.Partitions == 8 && journaled > 0
		if c.Plain && c.DirectSyncs != uint64(c.Turns*c.Partitions) {
			t.Errorf("plain syncs: %+v", c)
		}
	}
	if !usesJournal {
		t.Errorf("no append went through the journal: %+v", cells)
	}
}

func TestVerdicts(t *testing.T) {
	cell := func(added float64, n int, turn float64) Cell {
		return Cell{AddedMs: added, Partitions: n, TurnP50Ms: turn, Turns: 9}
	}
	cells := []Cell{
		cell(0, 1, 1), {AddedMs: 0, Partitions: 1000, TurnP50Ms: 7.4, BareP50Ms: 2.5, Turns: 9}, cell(1, 1, 2), cell(1, 1000, 4.1),
		{Plain: true, AddedMs: 5, Partitions: 1, TurnP50Ms: 100}, cell(5, 1, 6), cell(5, 1000, 11),
	}
	var got []string
	for _, line := range Verdicts(cells) {
		verdict, _, _ := strings.Cut(line, ";")
		got = append(got, verdict[strings.LastIndex(verdict, " ")+1:])
	}
	if !slices.Equal(got, []string{"met", "missed", "met"}) {
		t.Errorf("%q", Verdicts(cells))
	}
	cells[0].TooBusy = true
	if v := Verdicts(cells)[0]; !strings.Contains(v, "too busy") {
		t.Errorf("%q", v)
	}
}
