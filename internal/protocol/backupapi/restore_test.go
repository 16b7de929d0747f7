package backupapi

import "testing"

// FuzzTopicRestore checks that any time that an operator types survives the topic's configuration.
func FuzzTopicRestore(f *testing.F) {
	f.Add(int64(7), int64(1_700_000_000_000), "2026-01-02 03:04:05 +01:00")
	f.Add(int64(0), int64(0), "a/b-c=d&at=%")
	f.Fuzz(func(t *testing.T, sequence, timeMs int64, at string) {
		want := TopicRestore{TopicID: "AAAAAAAAAAAAAAAAAAAAAQ", Point: Point{Sequence: sequence, TimeMs: timeMs}, At: at}
		got, ok := ParseTopicRestore(want.Source())
		if !ok || got.Source() != want.Source() || got.At != at {
			t.Errorf("%+v became %+v, %v", want, got, ok)
		}
		_, _ = ParseTopicRestore(at) // must not panic
	})
}
