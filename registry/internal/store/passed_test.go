package store

import (
	"testing"

	"github.com/moldau/moldau/serde/schema"
)

func TestRehearsalSkipsOnlyWhatHasPassed(t *testing.T) {
	s := newStore()
	s.defaults.Compatibility = "BACKWARD_TRANSITIVE"
	register := func(text string) {
		_, records, err := s.Register(Candidate{Subject: "s", ID: -1, Type: schema.Avro, Text: text}, true)
		if err != nil {
			t.Fatal(err)
		}
		apply(t, s, records)
	}
	for field := range 20 {
		register(avro("R", field))
	}
	c := Candidate{Subject: "s", ID: -1, Type: schema.Avro, Text: `{"type":"record","name":"R","fields":[]}`}
	allocations := func() float64 {
		return testing.AllocsPerRun(1, func() {
			if _, _, err := s.Register(c, false); err != nil {
				t.Fatal(err)
			}
		})
	}
	whole := allocations()
	s.Rehearse(&c)
	if rest := allocations(); !s.ChecksAllVersions(&c) || rest > whole/2 {
		t.Errorf("the registration allocates %v objects after a rehearsal, and %v without one", rest, whole)
	}
	register(`"int"`)
	if _, _, err := s.Register(c, false); err == nil {
		t.Error("the version that was registered after the rehearsal was not checked")
	}
}
