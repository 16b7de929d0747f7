package backup

import "testing"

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
