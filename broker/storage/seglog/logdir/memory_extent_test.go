package logdir

import "testing"

// The tier cache can evict a block as soon as a response has a copy of it.
func TestReplaceReleasesAMemoryExtentOnce(t *testing.T) {
	releases := 0
	ext := MemoryExtent([][]byte{{1}}, 1, nil, func() { releases++ })
	ext.Replace([]byte{2}, func([]byte) {})
	if releases != 1 {
		t.Errorf("%d releases after Replace", releases)
	}
	ext.Replace([]byte{3}, func([]byte) {})
	ext.Release()
	if releases != 1 {
		t.Errorf("%d releases after Release", releases)
	}
}
