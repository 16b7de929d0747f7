package state

import (
	"slices"
	"testing"
)

// FuzzRuns checks that the keys and the values of the runs topic survive their encoding.
func FuzzRuns(f *testing.F) {
	f.Add(runsKey(slotRecord, Partition{"orders", 3}, 1), encodeRuns([]Run{{5, 0, 2}, {9, 3, 1}}))
	f.Add(runsKey(slotRecord, Partition{}, slotsMax), []byte{0x80})
	f.Fuzz(func(t *testing.T, key, value []byte) {
		if kind, p, number, err := parseRunsKey(key); err == nil {
			kind2, p2, number2, err := parseRunsKey(runsKey(kind, p, number))
			if err != nil || kind != kind2 || p != p2 || number != number2 || kind == slotRecord && number >= slotsMax {
				t.Errorf("key %x: kind %d, %v, number %d, %v", key, kind2, p2, number2, err)
			}
		}
		if runs, err := appendRuns(nil, value); err == nil {
			again, err := appendRuns(nil, encodeRuns(runs))
			if err != nil || !slices.Equal(runs, again) {
				t.Errorf("decoded %v, and then %v, %v", runs, again, err)
			}
		}
	})
}
