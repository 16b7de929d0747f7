package streams

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// A topology description lists the processors of an application, for display (KIP-1331). The
// coordinator asks one member for the description and stores it in the group's topology record.

// The values of TopologyDescriptionStatus in a StreamsGroupDescribe response.
const (
	descriptionNotStored = 1
	descriptionError     = 2
	descriptionAvailable = 3
)

// The types of the nodes in a description.
const (
	nodeSource    = 1
	nodeProcessor = 2
	nodeSink      = 3
)

// descriptionRetry is the time after which the coordinator repeats its request for a description.
const descriptionRetry = 30 * time.Second

// requestDescription reports whether the current heartbeat should ask its member for the description.
func (g *group) requestDescription() bool {
	if g.description != nil || g.failedDescriptionEpoch == g.topology.Epoch || g.Now.Mono < g.describeAfter {
		return false
	}
	g.describeAfter = g.Now.Mono.Add(descriptionRetry)
	return true
}

// storeDescription handles StreamsGroupTopologyDescriptionUpdate (key 93).
func (t *Type) storeDescription(r *kmsg.StreamsGroupTopologyDescriptionUpdateRequest) *rejection {
	switch {
	case blank(&r.MemberID):
		return invalid("MemberId can't be empty.")
	case blank(&r.Group):
		return invalid("GroupId can't be empty.")
	}
	g, rejected := t.find(r.Group, "Group %s not found.")
	if rejected != nil {
		return rejected
	}
	if _, rejected = g.identify(r.MemberID, nil); rejected != nil {
		return rejected
	}
	if g.topology == nil {
		return invalid("The streams group has no topology.")
	}
	if r.TopologyEpoch != g.topology.Epoch {
		return invalid("Topology epoch %d does not match the group's current topology epoch %d.", r.TopologyEpoch, g.topology.Epoch)
	}
	if rejected = checkDescription(&r.TopologyDescription); rejected != nil {
		return rejected
	}
	encoded := (&kmsg.StreamsGroupTopologyDescriptionUpdateRequest{TopologyDescription: r.TopologyDescription}).AppendTo(nil)
	rec := topologyRecord(g.id, g.topology, encoded)
	if !t.WithinLimit(rec) {
		g.failedDescriptionEpoch = g.topology.Epoch
		t.Record(g.metadataRecord())
		return reject(kafka.ErrStreamsTopologyDescriptionUpdateFailed, "The topology description has %d bytes, which is too large to store.", len(encoded))
	}
	g.description = encoded
	t.Record(rec)
	t.Checkpoint()
	t.Record(g.metadataRecord())
	return nil
}

func checkDescription(d *kmsg.TopologyDescription) *rejection {
	for _, s := range d.Subtopologies {
		if i := slices.IndexFunc(s.Nodes, func(n kmsg.TopologyDescriptionNode) bool { return n.NodeType < nodeSource || n.NodeType > nodeSink }); i >= 0 {
			return invalid("Unknown topology node type: %d", s.Nodes[i].NodeType)
		}
	}
	for _, store := range d.GlobalStores {
		if store.Source.NodeType != nodeSource || store.Processor.NodeType != nodeProcessor {
			return invalid("Global store must be composed of a source and a processor node.")
		}
	}
	return nil
}

// storedDescription returns the group's description, if it has one, and its status.
func (g *group) storedDescription() (*kmsg.StreamsGroupDescribeResponseGroupTopologyDescription, int8) {
	if g.description == nil {
		return nil, descriptionNotStored
	}
	var stored kmsg.StreamsGroupTopologyDescriptionUpdateRequest
	if err := stored.ReadFrom(g.description); err != nil {
		return nil, descriptionError
	}
	d := &stored.TopologyDescription
	return &kmsg.StreamsGroupDescribeResponseGroupTopologyDescription{Subtopologies: d.Subtopologies, GlobalStores: d.GlobalStores}, descriptionAvailable
}
