package balance

import (
	"fmt"
	"testing"

	"github.com/moldau/moldau/internal/client/balance/moves"
)

func TestResizePlan(t *testing.T) {
	cluster := Cluster{
		Brokers: []Broker{{ID: 1, Rack: "a"}, {ID: 2, Rack: "a"}, {ID: 3, Rack: "b"}, {ID: 4, Rack: "c"}, {ID: 5, Cordoned: true}},
		Partitions: []Partition{
			{Topic: "other", Leader: 4, Replicas: []int32{4}},
			{Topic: "t", Partition: 0, Leader: 1, Replicas: []int32{1}, ISR: []int32{1}},
			{Topic: "t", Partition: 1, Leader: 4, Replicas: []int32{3, 2, 4}, ISR: []int32{3, 4}},
		},
	}
	for _, c := range []struct {
		factor  int
		allowed []int32
		want    string // empty for an error
	}{
		{2, nil, "0:[1 3] 1:[3 4] "},
		{1, nil, "1:[4] "},
		{2, []int32{2, 3}, "0:[2 3] 1:[3 2] "},
		{0, []int32{2, 3, 4}, "0:[2] "},
		{5, nil, ""},
		{6, nil, ""},
		{1, []int32{1, 9}, ""},
	} {
		plan, err := ResizePlan(cluster, func(k moves.Key) bool { return k.Topic == "t" }, c.factor, c.allowed)
		got := ""
		for _, m := range plan {
			got += fmt.Sprintf("%d:%v ", m.Partition, m.To)
		}
		if got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}
