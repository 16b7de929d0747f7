package dataflow

import (
	"cmp"
	"slices"
	"strings"
)

// errorRunesMax limits the error of a node. The page of the connector or the query has the whole text.
const errorRunesMax = 300

type builder struct {
	*Graph
	facts *Facts
	edges map[Edge]*Edge // the keys have no Lag
}

// Build returns the graph that the facts describe.
func Build(f *Facts) *Graph {
	b := builder{&Graph{nodes: map[string]*Node{}, gaps: append([]Gap{}, f.Gaps...)}, f, map[Edge]*Edge{}}
	for name, t := range f.Topics { //det:ok sorted below
		b.addTopic(name, t)
	}
	for _, c := range f.connectors {
		b.addConnector(c)
	}
	b.addQueries()
	for _, m := range f.mirrors {
		b.addMirror(m)
	}
	b.addGroups()
	for _, n := range b.sorted {
		b.markProgress(n)
	}
	slices.SortFunc(b.sorted, worstFirst)
	for _, n := range b.sorted {
		slices.SortFunc(n.links, func(x, y link) int { return cmp.Or(worstFirst(x.other, y.other), cmp.Compare(x.Role, y.Role)) })
		n.Error = firstLine(n.Error)
		if n.Kind == KindSource || n.Kind == KindMirror {
			n.Rate = outputRate(n)
		}
	}
	return b.Graph
}

func (b builder) add(id string, kind Kind, name string) *Node {
	n := &Node{ID: id, Kind: kind, Name: name, Health: OK}
	b.nodes[id] = n
	b.sorted = append(b.sorted, n)
	return n
}

func (b builder) addTopic(name string, t Topic) {
	n := b.add(TopicID(name), KindTopic, name)
	n.Rate, n.Error, n.HasRecords, n.internal = t.Rate, t.Problem, t.HasRecords, t.Internal
	if t.Offline {
		n.Health, n.State = Failed, "offline"
	} else if t.Problem != "" {
		n.Health, n.State = Warning, "under-replicated"
	}
}

func (b builder) exists(topic string) bool {
	_, ok := b.facts.Topics[topic]
	return ok
}

// connect records that a node uses a topic, unless ACLs may hide the topic. lag may be nil.
func (b builder) connect(n *Node, role Role, topic string, lag *Lag) {
	if topic == "" || !b.exists(topic) && !b.facts.AllTopics {
		return
	}
	t := b.nodes[TopicID(topic)]
	if t == nil {
		t = b.add(TopicID(topic), KindTopic, topic)
		t.Health, t.State = Idle, "does not exist" // many writers create their topics on demand
	}
	from, to := n, t
	if role == Reads {
		from, to = t, n
		if !b.exists(topic) {
			t.Health = Warning
		}
	}
	key := Edge{From: from.ID, To: to.ID, Role: role}
	e := b.edges[key]
	if e == nil {
		e = new(key)
		b.edges[key] = e
		from.links = append(from.links, link{e, to, false})
		to.links = append(to.links, link{e, from, true})
	}
	if e.Lag == nil {
		e.Lag = lag
		n.Lag = n.Lag.Plus(lag)
	}
}

// outputRate returns the rate of a running writer's topics. It returns nil if a topic has another known writer.
func outputRate(n *Node) *float64 {
	if n.Health != OK || len(n.links) == 0 {
		return nil
	}
	var sum float64
	for _, l := range n.links {
		shared := slices.ContainsFunc(l.other.links, func(use link) bool { return use.incoming && use.other != n })
		if shared || l.other.Rate == nil {
			return nil
		}
		sum += *l.other.Rate
	}
	return &sum
}

func firstLine(text string) string {
	line, rest, _ := strings.Cut(strings.TrimSpace(text), "\n")
	if strings.HasSuffix(line, ":") { // the cause is on the next line
		cause, _, _ := strings.Cut(strings.TrimSpace(rest), "\n")
		line += " " + cause
	}
	if runes := []rune(line); len(runes) > errorRunesMax {
		return string(runes[:errorRunesMax]) + "…"
	}
	return line
}
