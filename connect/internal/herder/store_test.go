package herder

import (
	"testing"

	"github.com/moldau/moldau/connect/worker"
)

// When compaction removes a connector's first configuration, its target state precedes the
// remaining configuration. Java workers also write the two records in that order.
func TestTargetFirst(t *testing.T) {
	s := NewStore(nil)
	config := []byte(`{"properties":{"connector.class":"file-sink"}}`)
	s.TakeConfig([]byte("target-state-a"), targetValue(worker.Stopped), 1)
	s.TakeConfig([]byte("connector-a"), config, 2)
	if got := s.Connector("a").Target; got != worker.Stopped {
		t.Errorf("a stopped connector is %s", got)
	}
	s.TakeConfig([]byte("connector-a"), nil, 3)
	s.TakeConfig([]byte("target-state-a"), nil, 4)
	s.TakeConfig([]byte("connector-a"), config, 5)
	if got := s.Connector("a").Target; got != worker.Running {
		t.Errorf("a deleted and recreated connector is %s", got)
	}
}
