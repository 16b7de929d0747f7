package replication

import (
	"fmt"
	"testing"

	"github.com/moldau/moldau/internal/client/balance"
	"github.com/moldau/moldau/internal/client/balance/moves"
)

func TestPlan(t *testing.T) {
	three := []balance.Broker{{ID: 1}, {ID: 2}, {ID: 3}}
	racks := []balance.Broker{{ID: 1, Rack: "a"}, {ID: 2, Rack: "a"}, {ID: 3, Rack: "b"}, {ID: 4, Rack: "b"}, {ID: 5, Rack: "c"}}
	for _, c := range []struct {
		name     string
		brokers  []balance.Broker
		replicas []int32
		later    *moves.Partition // nil if the partition has not changed
		want     string
	}{
		{"one broker", three[:1], []int32{1}, nil, "[]"},
		{"two brokers", three[:2], []int32{1}, nil, "[1 2]"},
		{"the preferred leader stays", three, []int32{3}, nil, "[3 1 2]"},
		{"racks", racks, []int32{1}, nil, "[1 3 5]"},
		{"more replicas stay", racks, []int32{1, 2, 3, 4}, nil, "[]"},
		{"cordoned broker", []balance.Broker{{ID: 1}, {ID: 2, Cordoned: true}, {ID: 3}}, []int32{1}, nil, "[1 3]"},
		{"replica on a cordoned broker", []balance.Broker{{ID: 1, Cordoned: true}, {ID: 2}}, []int32{1}, nil, "[1 2]"},
		{"an offline replica stays", three, []int32{1, 9}, nil, "[1 9 2]"},
		{"an offline replica is not replaced", three[:2], []int32{1, 9}, nil, "[]"},
		{"no leader", three, []int32{1}, &moves.Partition{Leader: -1, Replicas: []int32{1}}, "[]"},
		{"reassignment", three, []int32{2, 1}, &moves.Partition{Leader: 1, Replicas: []int32{2, 1}, Adding: []int32{2}, Removing: []int32{1}}, "[]"},
		{"moved", three, []int32{1}, &moves.Partition{Leader: 2, Replicas: []int32{2}}, "[]"},
		{"deleted", three, []int32{1}, &moves.Partition{}, "[]"},
	} {
		p := balance.Partition{Topic: "t", Replicas: c.replicas, Leader: c.replicas[0]}
		if c.later == nil {
			c.later = &moves.Partition{Leader: p.Leader, Replicas: p.Replicas}
		}
		cluster := balance.Cluster{Brokers: c.brokers, Partitions: []balance.Partition{p}}
		targets, err := plan(cluster, map[moves.Key]moves.Partition{keyOf(p): *c.later}, DefaultFactor)
		if err != nil || fmt.Sprint(targets[keyOf(p)]) != c.want {
			t.Errorf("%s: got %v and %v, want %s", c.name, targets, err, c.want)
		}
	}
}
