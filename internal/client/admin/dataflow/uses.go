package dataflow

import (
	"fmt"
	"slices"
)

// incompleteMax limits the nodes that Uses names as possible users of a topic.
const incompleteMax = 5

// Uses lists what is connected to one node.
type Uses struct {
	Node    *Node `json:"node"`
	Inputs  []Use `json:"inputs"`  // the writers of a topic
	Outputs []Use `json:"outputs"` // the readers of a topic
	// Downstream lists the nodes other than topics that receive a topic's data indirectly.
	Downstream []*Node `json:"downstream"`
	// Gaps lists the reasons why there may be more uses.
	Gaps []Gap `json:"gaps"`
}

// Use is an edge, with the node at its other end.
type Use struct {
	Node *Node `json:"node"`
	Role Role  `json:"role"`
	Lag  *Lag  `json:"lag,omitempty"`
}

// Uses returns the uses of a node, or nil if the graph does not have the node.
func (g *Graph) Uses(id string) *Uses {
	n := g.nodes[id]
	if n == nil {
		return nil
	}
	u := &Uses{Node: n, Inputs: []Use{}, Outputs: []Use{}, Downstream: []*Node{}, Gaps: slices.Clone(g.gaps)}
	direct := map[*Node]bool{}
	for _, l := range n.links {
		direct[l.other] = true
		if use := (Use{l.other, l.Role, l.Lag}); l.incoming {
			u.Inputs = append(u.Inputs, use)
		} else {
			u.Outputs = append(u.Outputs, use)
		}
	}
	if n.Incomplete != "" {
		u.Gaps = append(u.Gaps, n.gap())
	}
	if n.Kind != KindTopic {
		return u
	}
	if len(u.Inputs) == 0 && n.Rate != nil && *n.Rate > 0 {
		u.Gaps = append(u.Gaps, Gap{"producers", "an unidentified producer is writing to this topic"})
	}
	reached := reachable(n, func(l link) bool { return !l.incoming || l.Role == StoresState }) // an application depends on its state
	incomplete := 0
	for _, other := range g.sorted {
		if other.Kind == KindTopic || direct[other] {
			continue
		}
		if reached[other] {
			u.Downstream = append(u.Downstream, other)
		}
		if other.Incomplete != "" {
			incomplete++
			if incomplete <= incompleteMax {
				u.Gaps = append(u.Gaps, other.gap())
			}
		}
	}
	if incomplete > incompleteMax {
		u.Gaps = append(u.Gaps, Gap{fmt.Sprint(incomplete-incompleteMax, " more"), "their topics are only partly known"})
	}
	return u
}

func (n *Node) gap() Gap { return Gap{string(n.Kind) + " " + n.Name, n.Incomplete} }

// reachable returns the nodes to which the selected links lead.
func reachable(start *Node, follow func(link) bool) map[*Node]bool {
	reached := map[*Node]bool{start: true}
	for queue := []*Node{start}; len(queue) > 0; queue = queue[1:] {
		for _, l := range queue[0].links {
			if follow(l) && !reached[l.other] {
				reached[l.other] = true
				queue = append(queue, l.other)
			}
		}
	}
	return reached
}
