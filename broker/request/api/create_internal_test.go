package api

import (
	"slices"
	"strconv"
	"testing"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock/manual"
)

type kinds []string

func (k *kinds) Emit(e event.Event) { *k = append(*k, e.Kind()) }

// All topics that fail because of the same property are logged once. The offsets topic is logged
// separately.
func TestRejectedTopicsAreLoggedOnce(t *testing.T) {
	var logged kinds
	log := event.Thin(&logged, manual.New())
	for _, topic := range []string{"a", "b", kafka.OffsetsTopicName, "a", kafka.OffsetsTopicName} {
		factor := "default.replication.factor"
		if topic == kafka.OffsetsTopicName {
			factor = "offsets.topic.replication.factor"
		}
		log.Emit(TopicNotCreated{Topic: topic, Code: kafka.ErrInvalidReplicationFactor, Factor: factor})
	}
	if len(logged) != 2 {
		t.Errorf("logged %d times, want 2", len(logged))
	}
}

// Requested topics are created once each and in order, however often clients request them. The
// queue has a size limit.
func TestWantedTopics(t *testing.T) {
	w := newWantedTopics()
	w.want([]string{"b", "a"})
	w.want([]string{"b"})
	if got := w.take(); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("got %q", got)
	}
	for i := range wantedTopicsMax + 5 {
		w.want([]string{strconv.Itoa(i)})
	}
	if n, again := len(w.take()), w.take(); n != wantedTopicsMax || len(again) > 0 {
		t.Errorf("%d topics wait, want %d; %d are left", n, wantedTopicsMax, len(again))
	}
}
