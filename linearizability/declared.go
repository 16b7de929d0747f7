package linearizability

import (
	"fmt"
	"slices"

	"github.com/moldau/moldau/linearizability/history"
)

// optionalEvents are the kinds of events that a run declares although they need not occur.
var optionalEvents = []history.EventKind{history.EventTxnTimedOut, history.EventShareSkipped}

// missing describes the events and operations that the run declared but did not record. A checker
// without input would pass trivially.
func (x *index) missing() (texts []string) {
	for _, e := range x.events {
		if e.Kind != history.EventPromised || slices.Contains(optionalEvents, history.EventKind(e.Name)) {
			continue
		}
		clients := e.Clients
		if len(clients) == 0 {
			clients = []string{""}
		}
		if e.Name == string(history.EventReplica) && x.recorded(string(history.EventDamage), history.Unknown, "") {
			continue // every replica may be damaged
		}
		for _, client := range clients {
			if !x.recorded(e.Name, e.Node, client) {
				texts = append(texts, "nothing of kind "+e.Name+describeSource(e.Node, client)+" was recorded, although the run declared it")
			}
		}
	}
	return texts
}

// recorded reports whether the history has an event or operation of the given kind. It filters by
// node unless node is Unknown, and by client unless client is "".
func (x *index) recorded(kind string, node int32, client string) bool {
	return client == "" && slices.ContainsFunc(x.events, func(e *history.Event) bool {
		return string(e.Kind) == kind && (node == history.Unknown || e.Node == node)
	}) || slices.ContainsFunc(x.ops, func(op *history.Op) bool {
		return string(op.Kind) == kind && (node == history.Unknown || op.Node == node) && (client == "" || op.Client == client)
	})
}

func describeSource(node int32, client string) (text string) {
	if node != history.Unknown {
		text = fmt.Sprintf(" for node %d", node)
	}
	if client != "" {
		text += " by client " + client
	}
	return text
}

// declared reports whether the run declared that it would record events of the given kind.
func (x *index) declared(kind history.EventKind) bool {
	return slices.ContainsFunc(x.events, func(e *history.Event) bool { return e.Kind == history.EventPromised && e.Name == string(kind) })
}
