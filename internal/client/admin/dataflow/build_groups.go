package dataflow

import (
	"cmp"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/protocol/shareapi"
)

func (b builder) addGroups() {
	owned := b.stateTopics()
	for _, g := range b.facts.Groups {
		if g.workers {
			continue
		}
		state := slices.Concat(g.state, owned[g.Name])
		n := b.nodes[groupID(g.Name)]
		if n == nil {
			n = b.addGroup(g, len(state) > 0)
		}
		n.Rate = g.Rate
		if g.Error != "" {
			n.Rate, n.Lag = nil, &Lag{Records: -1}
		}
		b.connectGroup(n, g, state)
	}
}

// addGroup adds a group that belongs to no known connector or query.
func (b builder) addGroup(g Group, hasState bool) *Node {
	n := b.add(groupID(g.Name), cmp.Or(g.kind, KindGroup), g.Name)
	switch {
	case hasSQLPrefix(g.Name):
		n.Kind = KindQuery
	case hasState:
		n.Kind = KindStreams
	}
	switch {
	case g.Error != "", g.State == "":
		n.Health, n.State, n.Error = Unknown, "unknown", g.Error
	case g.State == "Stable":
		n.State = "stable"
	case g.State == "Empty", g.State == "Dead":
		n.Health, n.State = Idle, "no members"
	case g.State == "NotReady":
		n.Health, n.State = Warning, "not ready"
	default:
		n.Health, n.State = Warning, "rebalancing"
	}
	switch {
	case n.Health == Unknown:
		n.Incomplete = "its coordinator has not described it"
	case g.reported == nil && (n.Kind == KindStreams || n.Kind == KindQuery):
		n.Incomplete = "it does not report its output topics or global tables"
	case g.reported != nil && g.reported.Dynamic:
		n.Incomplete = "it chooses output topics at run time"
	}
	return n
}

func (b builder) connectGroup(n *Node, g Group, state []string) {
	isState := map[string]bool{}
	for _, topic := range state {
		isState[topic] = true
		b.connect(n, StoresState, topic, g.Lags[topic])
	}
	connect := func(role Role, topic string, lag *Lag) {
		if !isState[topic] {
			b.connect(n, role, topic, lag)
		}
	}
	for _, topic := range g.inputs {
		// A sink keeps its offsets for topics that were removed from its configuration.
		removed := n.Kind == KindSink && n.Incomplete == "" && b.edges[Edge{From: TopicID(topic), To: n.ID, Role: Reads}] == nil
		if !removed {
			connect(Reads, topic, g.Lags[topic])
		}
		letters := shareapi.DeadLetterTopic(topic)
		if g.kind == KindShare && b.facts.deadLetters[g.Name] == "" && b.exists(letters) {
			connect(DeadLetters, letters, nil)
		}
	}
	connect(DeadLetters, b.facts.deadLetters[g.Name], nil)
	for _, topic := range b.facts.written[g.Name] {
		connect(Writes, topic, nil)
	}
	if g.reported == nil {
		return
	}
	for _, topic := range g.reported.Outputs {
		connect(Writes, topic, nil)
	}
	for _, topic := range g.reported.Globals {
		connect(Reads, topic, nil)
	}
	connect(DeadLetters, g.reported.DeadLetters, nil)
}

// stateSuffixes end the names of the internal topics of Streams applications.
var stateSuffixes = [...]string{"-changelog", "-repartition", "-subscription-registration-topic", "-subscription-response-topic"}

// stateTopics returns the topics named GROUP-NAME-SUFFIX, by group. The longest group name takes precedence.
func (b builder) stateTopics() map[string][]string {
	candidates := map[string]bool{}
	for _, g := range b.facts.Groups {
		// Only a stable group shows that it is not a Streams application.
		candidates[g.Name] = g.kind == KindStreams || g.kind == KindGroup && g.State != "Stable"
	}
	owned := map[string][]string{}
	for topic := range b.facts.Topics { //det:ok Build sorts the edges
		for _, suffix := range stateSuffixes {
			name, found := strings.CutSuffix(topic, suffix)
			for found && strings.Contains(name, "-") {
				name = name[:strings.LastIndex(name, "-")]
				if candidates[name] {
					owned[name] = append(owned[name], topic)
					break
				}
			}
		}
	}
	return owned
}
