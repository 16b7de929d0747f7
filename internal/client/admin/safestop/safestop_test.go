package safestop

import "testing"

func TestCheck(t *testing.T) {
	all, healthy := []int32{1, 2, 3}, voters(true, true, true)
	partition := func(replicas, isr []int32, minISR int) []Partition {
		return []Partition{{"t", 0, replicas, isr, minISR}}
	}
	for _, c := range []struct {
		name            string
		cluster         Cluster
		safe, permanent bool
	}{
		{"healthy", Cluster{all, healthy, partition(all, all, 2), nil}, true, false},
		{"at the minimum", Cluster{all, healthy, partition(all, []int32{1, 2}, 2), nil}, false, false},
		{"a dead broker is still in the ISR", Cluster{[]int32{1, 2}, nil, partition(all, all, 2), nil}, false, false},
		{"out of sync and not needed", Cluster{all, healthy, partition(all, []int32{2, 3}, 2), nil}, true, false},
		{"out of sync and needed", Cluster{all, healthy, partition(all, []int32{2}, 2), nil}, false, false},
		{"already stopped", Cluster{[]int32{2}, nil, partition(all, []int32{2}, 2), nil}, true, false},
		{"another broker's partition", Cluster{all, healthy, partition([]int32{2}, []int32{2}, 1), nil}, true, false},
		{"one replica", Cluster{all, healthy, partition([]int32{1}, []int32{1}, 2), nil}, false, true},
		{"a voter lags", Cluster{all, voters(true, true, false), nil, nil}, false, false},
		{"the lagging voter", Cluster{all, voters(false, true, true), nil, nil}, true, false},
		{"two voters", Cluster{all, healthy[:2], nil, nil}, false, true},
		{"not a voter", Cluster{all, healthy[1:], nil, nil}, true, false},
	} {
		if got := Check(c.cluster, 1); (len(got) == 0) != c.safe || !c.safe && got[0].Permanent != c.permanent {
			t.Errorf("%s: %+v", c.name, got)
		}
	}
}
