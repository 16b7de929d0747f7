package modern

import (
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// uniformCluster is a cluster in which all topics except "missing" have the same properties.
type uniformCluster struct {
	coord.Cluster
	id         byte
	partitions int
	lastRack   string // the rack of the last partition
}

func (c uniformCluster) ID(name string) (kafka.UUID, bool) {
	return kafka.UUID{c.id}, name != "missing"
}
func (c uniformCluster) Partitions(string) int { return c.partitions }

func (c uniformCluster) Racks(_ string, partition int32) []string {
	if int(partition) == c.partitions-1 && c.lastRack != "" {
		return []string{c.lastRack}
	}
	return nil
}

// TestTopicHashes checks which changes of a group's topics start a new epoch. A cached hash is used until
// its topic is reported as changed.
func TestTopicHashes(t *testing.T) {
	before, names := uniformCluster{id: 1, partitions: 2}, []string{"a", "b"}
	for name, c := range map[string]struct {
		cluster uniformCluster
		names   []string
		changed bool
	}{
		"order":           {before, []string{"b", "a"}, false},
		"missing topic":   {before, []string{"a", "missing", "b"}, false},
		"other topic":     {before, []string{"a", "c"}, true},
		"recreated topic": {uniformCluster{id: 2, partitions: 2}, names, true},
		"new partition":   {uniformCluster{id: 1, partitions: 3}, names, true},
		"new rack":        {uniformCluster{id: 1, partitions: 2, lastRack: "east"}, names, true},
	} {
		var h TopicHashes
		old := h.Of(before, names)
		if h.Of(c.cluster, names) != old {
			t.Errorf("%s: the hash is not cached", name)
		}
		if h.Forget([]string{"b"}); (h.Of(c.cluster, c.names) != old) != c.changed {
			t.Errorf("%s: want changed=%t", name, c.changed)
		}
	}
}
