package workload_test

import (
	"bytes"
	"testing"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

// TestStatesOnce checks that each partition state is recorded once, regardless of the node. A state
// from an older image is recorded too if a node leads in that state.
func TestStatesOnce(t *testing.T) {
	p := metarecord.NewPartition()
	p.PartitionID, p.Replicas, p.ISR, p.Leader = 0, []int32{1, 2, 3}, []int32{1, 2}, 1
	limit := "5"
	images := []*metaimage.Image{metaimage.New("c")}
	apply := func(records ...metarecord.Record) {
		t.Helper()
		last := images[len(images)-1]
		next, _, err := last.Apply(records, last.Offset()+1, 1)
		if err != nil {
			t.Fatal(err)
		}
		images = append(images, next)
	}
	apply(&metarecord.Topic{Name: "t"}, &metarecord.Config{ResourceType: int8(metaimage.ResourceTopic), ResourceName: "t", Name: "min.insync.replicas", Value: &limit}, p)
	for _, leader := range []int32{2, 3} {
		change := metarecord.NewPartitionChange()
		change.PartitionID, change.Leader, change.LeaderRecoveryState = 0, leader, metaimage.Recovering
		apply(change)
	}
	var out bytes.Buffer
	r := newRecorder(t, &out, history.Header{})
	s := actor.NewStateScanner(r)
	s.Scan(1, images[0])
	s.Scan(1, images[1])
	s.Scan(2, images[1])
	s.Scan(1, images[3])
	s.Scan(2, images[2]) // has only states that are known to be superseded
	s.Look(2, images[2], "t", 0)
	s.Look(3, images[3], "t", 0)
	s.Look(3, images[3], "u", 0)
	h := loadHistory(t, r, &out)
	var leaders []int32
	for _, op := range h.Ops {
		leaders = append(leaders, op.State.Leader)
		if op.State.MinInsync != 3 || op.State.Name != "t" || op.State.Recovering != (op.State.Leader > 1) {
			t.Errorf("recorded %+v", op.State)
		}
	}
	if len(leaders) != 3 || leaders[0] != 1 || leaders[1] != 3 || leaders[2] != 2 {
		t.Errorf("recorded the states with the leaders %v, want 1, 3 and 2", leaders)
	}
}
