package binlog

import (
	"testing"
)

// FuzzGTIDSet checks that a set keeps its transactions when it is stored as text.
func FuzzGTIDSet(f *testing.F) {
	f.Add("3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5:7:tag:2-3,\n4e11fa47-71ca-11e1-9e33-c80aa9429562:9")
	f.Add("0-1-100,1-2-7")
	f.Add(string([]byte{0: 1, 24: 1, 32: 1, 40: 5, 47: 0}))
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = ParsePreviousGTIDs([]byte(text)) // must not panic
		s, err := ParseSet(text)
		if err != nil {
			return
		}
		if again, err := ParseSet(s.String()); err != nil || !again.Contains(s) || !s.Contains(again) {
			t.Errorf("%s became %s: %v", s, again, err)
		}
	})
}
