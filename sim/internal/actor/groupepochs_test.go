package actor

import "testing"

// A group's partition is the same as in Kafka. It uses Java's hash, whose minimum value counts as
// 0.
func TestLogOf(t *testing.T) {
	for group, want := range map[string]int32{"": 0, "g": 103 % 50, "Aa": 2112 % 50, "polygenelubricants": 0, "grüße": 98_768_023 % 50} {
		if got := logOf(group, 50); got != want {
			t.Errorf("%q: %d, want %d", group, got, want)
		}
	}
}
