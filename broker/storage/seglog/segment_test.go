package seglog

import "testing"

// As in Kafka, a batch is indexed only after more than index.interval.bytes, so that both write the
// same index files.
func TestIndexInterval(t *testing.T) {
	for interval, want := range map[int64]bool{99: true, 100: false, 101: false} {
		s := EmptySegment(0, 0)
		s.addIndexed(&Batch{Size: 100}, interval)
		if _, indexed, _, _ := s.addIndexed(&Batch{BaseOffset: 1, Size: 100}, interval); indexed != want {
			t.Errorf("interval %d: indexed after 100 bytes: %t", interval, indexed)
		}
	}
}
