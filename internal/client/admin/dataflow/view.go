package dataflow

import (
	"maps"
	"slices"
	"strings"
)

// The limits of a View.
const (
	nodesMax     = 120
	matchesMax   = 30
	neighborsMax = 12 // that one node adds in each direction
)

// Selection selects a part of the graph. The zero value selects everything that is connected.
type Selection struct {
	Focus    string // selects the node with this ID, and what is upstream and downstream of it
	Search   string // selects the nodes whose names contain this text, and their neighbors
	Problems bool   // selects the nodes with problems, and their neighbors
	Internal bool   // includes internal topics, changelogs and repartition topics
}

// View is a part of the graph that is small enough to draw. Problems take precedence.
type View struct {
	Nodes []ViewNode `json:"nodes"`
	Edges []*Edge    `json:"edges"`
	Gaps  []Gap      `json:"gaps"`
	// Omitted counts the nodes that the selection matches, but that exceed the limits.
	Omitted int `json:"omitted"`
	// Unconnected counts the topics without a known use. Health counts the other nodes of the whole graph.
	Unconnected int            `json:"unconnected"`
	Health      map[Health]int `json:"health"`
}

// ViewNode is a node in a View.
type ViewNode struct {
	*Node
	Selected bool `json:"selected,omitempty"`
	More     int  `json:"more,omitempty"` // edges that lead out of the view
}

// View returns the selected part of the graph.
func (g *Graph) View(s Selection) View {
	v := View{Nodes: []ViewNode{}, Edges: []*Edge{}, Gaps: g.gaps, Health: map[Health]int{}}
	p := picker{internal: s.Internal, has: map[*Node]bool{}}
	var matches []*Node
	for _, n := range g.sorted {
		switch {
		case p.hides(n):
		case n.Kind == KindTopic && len(n.links) == 0 && n.Health == OK:
			v.Unconnected++
		default:
			v.Health[n.Health]++
			matches = append(matches, n)
		}
	}
	selected := 0
	switch {
	case s.Focus != "":
		matches, selected = nil, 1
		if n := g.nodes[s.Focus]; n != nil {
			p.spread(nodesMax, false, n)
		}
	case s.Search != "" || s.Problems:
		matches = g.search(s, p.hides)
		selected = min(len(matches), matchesMax)
		p.spread(1, false, matches[:selected]...)
	default:
		p.overview(matches)
	}
	v.Omitted = len(slices.DeleteFunc(matches, func(n *Node) bool { return p.has[n] }))
	for i, n := range p.nodes {
		shown := ViewNode{Node: n, Selected: i < selected}
		for _, l := range n.links {
			if p.has[l.other] && !l.incoming {
				v.Edges = append(v.Edges, l.Edge)
			} else if !p.has[l.other] && !p.hides(l.other) {
				shown.More++
			}
		}
		v.Nodes = append(v.Nodes, shown)
	}
	return v
}

// search returns the matching nodes. Exact matches come first, and are never hidden.
func (g *Graph) search(s Selection, hides func(*Node) bool) []*Node {
	text := strings.ToLower(s.Search)
	contains := func(name string) bool { return strings.Contains(strings.ToLower(name), text) }
	var exact, partial []*Node
	for _, n := range g.sorted {
		switch {
		case s.Problems && !n.Health.isProblem():
		case strings.EqualFold(n.Name, text):
			exact = append(exact, n)
		case !hides(n) && (contains(n.Name) || slices.ContainsFunc(n.SQL, contains)):
			partial = append(partial, n)
		}
	}
	return append(exact, partial...)
}

// picker collects the nodes of a view.
type picker struct {
	internal bool
	nodes    []*Node
	has      map[*Node]bool
}

// hides reports whether a node is a healthy topic that only holds state.
func (p *picker) hides(n *Node) bool {
	if p.internal || n.Kind != KindTopic || n.Health.isProblem() {
		return false
	}
	if len(n.links) == 0 {
		return n.internal
	}
	return !slices.ContainsFunc(n.links, func(l link) bool { return l.Role != StoresState })
}

// overview adds the given nodes. If there are too many, it adds the problems, and then the surroundings of
// one node in each connected part.
func (p *picker) overview(nodes []*Node) {
	if len(nodes) <= nodesMax {
		p.spread(0, false, nodes...)
		return
	}
	p.spread(1, false, slices.DeleteFunc(slices.Clone(nodes), func(n *Node) bool { return !n.Health.isProblem() })...)
	covered := map[*Node]bool{}
	for _, n := range nodes {
		if !covered[n] && len(p.nodes)+neighborsMax < nodesMax {
			maps.Copy(covered, reachable(n, func(link) bool { return true }))
			p.spread(nodesMax, true, n)
		}
	}
}

// spread adds the start nodes, and then the nodes up to depth edges upstream and downstream of them, nearest
// first. With turn, a path may change its direction.
func (p *picker) spread(depth int, turn bool, start ...*Node) {
	type step struct {
		node     *Node
		upstream bool
	}
	var queue []step
	distance := map[step]int{}
	visit := func(s step, at int) {
		if _, seen := distance[s]; seen || !p.has[s.node] && len(p.nodes) == nodesMax {
			return
		}
		distance[s] = at
		queue = append(queue, s)
		if !p.has[s.node] {
			p.has[s.node] = true
			p.nodes = append(p.nodes, s.node)
		}
	}
	for _, n := range start {
		visit(step{n, true}, 0)
		visit(step{n, false}, 0)
	}
	for i := 0; i < len(queue) && distance[queue[i]] < depth; i++ {
		s, followed := queue[i], 0
		for _, l := range s.node.links {
			if l.incoming != s.upstream || followed == neighborsMax || p.hides(l.other) {
				continue
			}
			followed++
			visit(step{l.other, s.upstream}, distance[s]+1)
			if turn {
				visit(step{l.other, !s.upstream}, distance[s]+1)
			}
		}
	}
}
