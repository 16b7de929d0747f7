package validation

import (
	"errors"
	"testing"

	"github.com/moldau/moldau/broker/event"
)

type eventCounter struct{ n int }

func (c *eventCounter) Emit(event.Event) { c.n++ }

func TestLeavingBrokerReportsNoFailedLookups(t *testing.T) {
	var events eventCounter
	s, failure := New(Config{Events: &events}), errors.New("no leader")
	defer s.Close()
	s.emit(&topic{}, failure)
	s.Leave()
	s.emit(&topic{}, failure)
	if events.n != 1 {
		t.Errorf("%d failures were reported, want only the first", events.n)
	}
}
