package drill

import "testing"

func TestPartialPointMayMissRecordsButNotRepeatThem(t *testing.T) {
	l := &Ledger{chain: make([]write, 2), pairs: make([]write, 1)}
	for name, c := range map[string]struct {
		contents
		valid bool
	}{
		"missing records":        {contents{chain: map[int]int{1: 1}, pairs: map[int]int{0: partitions - 1}}, true},
		"a repeated record":      {contents{chain: map[int]int{1: 2}}, false},
		"an unknown record":      {contents{chain: map[int]int{2: 1}}, false},
		"a repeated transaction": {contents{pairs: map[int]int{0: partitions + 1}}, false},
	} {
		err := l.checkPartial(&c.contents)
		if (err == nil) != c.valid {
			t.Errorf("%s: %v", name, err)
		}
	}
}
