package tables

import "testing"

func TestRanges(t *testing.T) {
	ranges := AddRanges(ParseRanges("10-19,40-49"), Range{20, 22}, Range{5, 6}, Range{41, 42})
	if got := FormatRanges(ranges); got != "5-6,10-22,40-49" {
		t.Errorf("got %s", got)
	}
	for i := range int64(2 * rangesMax) {
		ranges = AddRanges(ranges, Range{100 + 2*i, 100 + 2*i})
	}
	if len(ranges) != rangesMax || ranges[0] != (Range{5, 100 + 2*rangesMax}) {
		t.Errorf("got %d ranges, starting with %v", len(ranges), ranges[0])
	}
}
