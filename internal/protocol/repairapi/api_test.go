package repairapi

import "testing"

func TestDifferences(t *testing.T) {
	a, b, c := Digest{0, 5, 1, 7}, Digest{5, 1, 1, 8}, Digest{6, 4, 2, 9}
	for want, digests := range map[string][]Digest{
		"":    {a, b, c, a, c, c}, // a replica has compacted b
		"5":   {a, b, c, a, {5, 1, 1, 0}, c, b},
		"6-9": {a, b, c, a, b, {6, 4, 3, 9}},
		"0-4": {a, {0, 2, 1, 1}, {2, 3, 1, 2}, b, b},
	} {
		var encoded []byte
		for _, d := range digests {
			encoded = d.Append(encoded)
		}
		if got := Differences(nil, ParseDigests(encoded)).String(); got != want {
			t.Errorf("the replicas differ at %q, want %q", got, want)
		}
	}
}

func TestRanges(t *testing.T) {
	r := Ranges(nil).Add(7, 7).Add(20, 24).Add(25, 29).Add(22, 23)
	if r.String() != "7,20-29" || r.Count() != 11 || !r.Covers(21, 29) || r.Covers(7, 20) {
		t.Errorf("%s has %d offsets", r, r.Count())
	}
}
