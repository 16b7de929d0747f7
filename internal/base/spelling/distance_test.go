package spelling

import "testing"

func TestDistance(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want [2]int // if a swap costs 1, and if it costs 2
	}{
		{"", "", [2]int{0, 0}},
		{"", "abc", [2]int{3, 3}},
		{"node.id", "nodeid", [2]int{1, 1}},
		{"kitten", "sitting", [2]int{3, 3}},
		{"FORM", "FROM", [2]int{1, 2}},
		{"abcd", "badc", [2]int{2, 3}},
	} {
		for i, want := range c.want {
			for limit := range 5 {
				if got := Distance(c.a, c.b, i+1, limit); got != min(want, limit) {
					t.Errorf("Distance(%q, %q, %d, %d) = %d", c.a, c.b, i+1, limit, got)
				}
			}
		}
	}
}
