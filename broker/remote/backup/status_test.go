package backup

import (
	"testing"

	"github.com/moldau/moldau/internal/protocol/backupapi"
)

func TestEachRequestCausesOneCut(t *testing.T) {
	s := &Service{asked: make(chan struct{}, 1)}
	wanted := s.request(false, 4)
	_, requested := s.begin(5)
	if wanted != 5 || !requested || len(s.asked) != 0 {
		t.Errorf("before a scheduled cut: wanted %d, requested %t, %d more cuts", wanted, requested, len(s.asked))
	}
	wanted = s.request(false, 4)
	if wanted != 6 || len(s.asked) != 1 {
		t.Errorf("during a cut: wanted %d, %d more cuts", wanted, len(s.asked))
	}
}

// The cut began before the request, so it may lack records that the client has written.
func TestCutThatFinishesDuringARequestDoesNotServeIt(t *testing.T) {
	s := &Service{asked: make(chan struct{}, 1)}
	s.begin(5)
	const newestInMetadata = 4
	s.update(func(v *view) { v.setPoints([]backupapi.Point{{Sequence: 5}}) })
	s.finished(nil)
	if wanted := s.request(false, newestInMetadata); wanted != 6 {
		t.Errorf("the client waits for cut %d, want 6", wanted)
	}
}
