package actor

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/net/transport"
)

// offlineNetwork counts dials, which all time out.
type offlineNetwork struct {
	transport.Network
	dials int
}

func (n *offlineNetwork) Dial(string, time.Duration, <-chan struct{}) (transport.Conn, error) {
	n.dials++
	return nil, transport.ErrTimeout
}

// TestOfflineLeaderIsDialedOnce checks that one fetch round dials an offline node only once, however
// many partitions it leads. One timeout for each partition would exceed the liveness deadline.
func TestOfflineLeaderIsDialedOnce(t *testing.T) {
	network, stop := &offlineNetwork{}, make(chan struct{})
	close(stop) // ends each backoff immediately
	c := NewClient(&Env{Network: network, Clock: manual.New(), Rand: rand.New(rand.NewPCG(1, 1)), Stop: stop}, time.Second)
	c.Brokers = []KafkaBroker{{1, "n1:9092"}}
	topic := &Topic{}
	var cursors []*Cursor
	for number := range int32(7) {
		c.Leaders[Part{topic.ID, number}] = leader{Node: 1}
		cursors = append(cursors, &Cursor{Topic: topic, Number: number})
	}
	c.Stale, c.failures = false, 1 // only the first failure needs a Recorder
	if links, _ := NewFetcher(c).GroupByLeader(cursors); len(links) != 0 || network.dials != 1 || !c.Stale {
		t.Errorf("got %d connections after %d dials, refresh due: %t; want none after 1 dial, and a refresh", len(links), network.dials, c.Stale)
	}
}
