package node

import (
	"sync"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/cmd/internal/node/buildinfo"
	"github.com/moldau/moldau/cmd/internal/node/logging"
)

// snapshots provides the values for /metrics, from both the broker and the process.
type snapshots struct {
	node *broker.Broker
	logs *logging.Queue
	mu   *sync.Mutex // scrapes and health requests take one snapshot at a time
}

// Snapshot implements observe.Source.
func (s snapshots) Snapshot(out *observe.Snapshot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	out.Version = buildinfo.Read().Build()
	out.LogLinesDropped = s.logs.Dropped()
	s.node.Snapshot(out)
}
