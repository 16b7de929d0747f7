package world

import (
	"fmt"
	"testing"

	"github.com/moldau/moldau/broker/partition/fetcher"
)

// TestUnsoundIsReported checks that the leader that sent corrupt records is reported. The leader
// cannot detect the corruption, and an operator must repair its replica.
func TestUnsoundIsReported(t *testing.T) {
	var reported string
	w := &World{cfg: Config{Unsound: func(leader int32, topic string, partition int32) {
		reported += fmt.Sprint(leader, " ", topic, " ", partition, ";")
	}}}
	s := sink{&Node{ID: 1, world: w}, nil}
	s.forward(fetcher.Following{Leader: 2})
	s.forward(fetcher.CorruptAnswer{Leader: 3, Topic: "t", Partition: 4})
	if reported != "3 t 4;" {
		t.Errorf("got %q", reported)
	}
}
