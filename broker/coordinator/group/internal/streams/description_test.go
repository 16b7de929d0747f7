package streams_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// TestDescriptionValidation checks the error codes of KIP-1331. A rejected description is not stored,
// and the coordinator requests it again later.
func TestDescriptionValidation(t *testing.T) {
	type update = kmsg.StreamsGroupTopologyDescriptionUpdateRequest
	const source, processor, sink = 1, 2, 3
	for name, c := range map[string]struct {
		edit func(*update)
		want kafka.ErrorCode
	}{
		"valid":                   {func(*update) {}, kafka.ErrNone},
		"no member":               {func(r *update) { r.MemberID = "" }, kafka.ErrInvalidRequest},
		"no group":                {func(r *update) { r.Group = "" }, kafka.ErrInvalidRequest},
		"unknown group":           {func(r *update) { r.Group = "h" }, kafka.ErrGroupIDNotFound},
		"unknown member":          {func(r *update) { r.MemberID = "b" }, kafka.ErrUnknownMemberID},
		"other topology epoch":    {func(r *update) { r.TopologyEpoch = 1 }, kafka.ErrInvalidRequest},
		"node type 0":             {func(r *update) { r.TopologyDescription.Subtopologies[0].Nodes[0].NodeType = 0 }, kafka.ErrInvalidRequest},
		"node type 4":             {func(r *update) { r.TopologyDescription.Subtopologies[0].Nodes[1].NodeType = 4 }, kafka.ErrInvalidRequest},
		"store without source":    {func(r *update) { r.TopologyDescription.GlobalStores[0].Source.NodeType = processor }, kafka.ErrInvalidRequest},
		"store without processor": {func(r *update) { r.TopologyDescription.GlobalStores[0].Processor.NodeType = sink }, kafka.ErrInvalidRequest},
	} {
		w, a := newWorld(t, nil), &thread{id: "a"}
		w.beat(a)
		r := &update{Group: "g", MemberID: "a", TopologyDescription: kmsg.TopologyDescription{
			Subtopologies: []kmsg.TopologyDescriptionSubtopology{{Nodes: []kmsg.TopologyDescriptionNode{{NodeType: source}, {NodeType: sink}}}},
			GlobalStores:  make([]kmsg.TopologyDescriptionGlobalStore, 1),
		}}
		store := &r.TopologyDescription.GlobalStores[0]
		store.Source.NodeType, store.Processor.NodeType = source, processor
		c.edit(r)
		w.wantCode(name, w.call(r).(*kmsg.StreamsGroupTopologyDescriptionUpdateResponse).ErrorCode, c.want)
		w.sleep(30 * time.Second)
		stored, requested := w.describe().TopologyDescription != nil, w.beat(a).TopologyDescriptionRequired
		if valid := c.want == kafka.ErrNone; stored != valid || requested == valid {
			t.Errorf("%s: stored: %t, requested again: %t", name, stored, requested)
		}
	}
}
