// Package streams implements streams groups (KIP-1071), in which the coordinator assigns the tasks
// of a Kafka Streams application.
//
// The first member sends the application's topology. The coordinator derives the tasks and the
// internal topics from it, and the group is NotReady until all topics exist. Each heartbeat then
// moves one member toward the target assignment. A member receives an active task only after its
// previous owner has released it, and a process never has one task twice.
//
// A request is validated completely before it changes any state. The log may end at any
// checkpoint, so a new group epoch is recorded before or with the change that requires it.
package streams

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/coord"
)

// Type holds the streams groups of one coordinator. It implements core.Type.
type Type struct {
	*core.Step
	groups map[string]*group
	hashes modern.TopicHashes
	// topicChanges counts the calls of TopicsChanged. A group checks its topics when the count moves.
	topicChanges uint64
}

// New returns a Type without groups.
func New(s *core.Step) *Type { return &Type{Step: s, groups: map[string]*group{}} }

// Handle implements core.Type.
func (t *Type) Handle(req *coord.Request) bool {
	var resp kmsg.Response
	var rejected *rejection
	switch r := req.Body.(type) {
	case *kmsg.StreamsGroupHeartbeatRequest:
		if rejected = t.checkEnabled(); rejected == nil {
			resp, rejected = t.heartbeat(req, r)
		}
	case *kmsg.StreamsGroupDescribeRequest:
		if rejected = t.checkEnabled(); rejected == nil {
			t.Reply(req, t.describe(r))
			return true
		}
	case *kmsg.StreamsGroupTopologyDescriptionUpdateRequest:
		if rejected = t.checkEnabled(); rejected == nil {
			resp, rejected = r.ResponseKind(), t.storeDescription(r)
		}
	default:
		return false
	}
	if rejected != nil {
		resp = req.Body.ResponseKind()
		rejected.fill(req.Body, resp)
	}
	t.ReplyCommitted(req, resp)
	return true
}

func (t *Type) checkEnabled() *rejection {
	if t.Cluster.Feature(metaimage.FeatureStreamsVersion) < 1 || !t.Cluster.GroupSettings("").Streams.Enabled {
		return &rejection{code: kafka.ErrUnsupportedVersion}
	}
	return nil
}

// TopicsChanged implements core.Type.
func (t *Type) TopicsChanged(names []string) {
	t.hashes.Forget(names)
	t.topicChanges++
}

// Census implements core.Type.
func (t *Type) Census() (out []coord.Count) {
	counts := map[string]int{}
	for _, g := range t.groups { //det:ok only counts
		counts[g.state()]++
	}
	for _, state := range []string{stateEmpty, stateNotReady, stateAssigning, stateReconciling, stateStable} {
		out = append(out, coord.Count{What: core.TypeStreams + "/" + state, N: counts[state]})
	}
	return out
}

// find returns the streams group with the given ID. missing is the message for an unused ID.
func (t *Type) find(id, missing string) (*group, *rejection) {
	switch {
	case t.groups[id] != nil:
		return t.groups[id], nil
	case t.Groups.Find(id) != nil:
		return nil, reject(kafka.ErrGroupIDNotFound, "Group %s is not a streams group.", id)
	}
	return nil, reject(kafka.ErrGroupIDNotFound, missing, id)
}

// ReadOnly reports whether req is a request of this type that writes no records.
func ReadOnly(req kmsg.Request) bool {
	_, ok := req.(*kmsg.StreamsGroupDescribeRequest)
	return ok
}
