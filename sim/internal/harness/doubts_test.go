package harness

import (
	"testing"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// Node 1 is dead, and node 2 lives. Both are eligible.
func TestOnlyADoubtfulReplicaAwaitsTheDead(t *testing.T) {
	type marks = []metarecord.DoubtfulReplica
	for name, c := range map[string]struct {
		marks marks
		cutOn int32
		want  bool
	}{
		"the dead log is intact":   {marks{{BrokerID: 2}}, 2, true},
		"the dead log is longer":   {marks{{BrokerID: 1, End: 1}, {BrokerID: 2}}, 2, true},
		"the logs are equal":       {marks{{BrokerID: 1}, {BrokerID: 2}}, 2, false},
		"the living log is intact": {nil, 2, false},
		"the mark has no cause":    {marks{{BrokerID: 2}}, 1, false},
	} {
		var d doubts
		d.cut.Store(ReplicaKey{Node: c.cutOn}, true)
		got := d.awaitsDead(PartitionKey{}, &metaimage.Partition{ELR: []int32{1, 2}, Doubtful: c.marks}, []int32{1}, false)
		if got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
