package streams

import (
	"slices"

	"github.com/moldau/moldau/internal/protocol/streamsinfo"
	"github.com/moldau/moldau/streams/internal/engine"
)

// reportedTopics returns the topics that an instance reports for the console's data flow graph.
func reportedTopics(plan *engine.Plan) *streamsinfo.Topics {
	topics := &streamsinfo.Topics{}
	for _, sub := range plan.Subs {
		topics.Outputs = append(topics.Outputs, sub.Sinks...)
		if slices.ContainsFunc(sub.Nodes, func(n engine.Node) bool { return n.Op == "ToEach" }) {
			topics.Dynamic = true
		}
	}
	for _, global := range plan.Globals {
		topics.Globals = append(topics.Globals, global.Topic)
	}
	if plan.OnFailure != nil || plan.OnLate != nil {
		topics.DeadLetters = plan.DeadLetters
	}
	return topics
}
