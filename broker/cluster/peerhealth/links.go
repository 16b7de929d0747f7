package peerhealth

import (
	"cmp"
	"slices"
)

// Link is the path from one broker to the inter-broker listener of another.
type Link struct{ From, To int32 }

// Links is the controller's list of broken links. A link stays broken until its source reports a
// success, so the restart of a broker does not clear it. Its methods never modify the list, which clones
// of the controller share.
type Links []Link

// Broken reports whether a link is broken.
func (l Links) Broken(from, to int32) bool { return slices.Contains(l, Link{from, to}) }

// Update returns the links after a broker's report.
func (l Links) Update(from int32, r *Report) Links {
	l = l.Without(func(k Link) bool { return k.From == from && slices.Contains(r.Reached, k.To) })
	for _, to := range r.Unreachable {
		if to != from && !l.Broken(from, to) {
			l = append(slices.Clip(l), Link{from, to})
		}
	}
	return l
}

// Without returns the links for which drop is false.
func (l Links) Without(drop func(Link) bool) Links {
	if !slices.ContainsFunc(l, drop) {
		return l
	}
	return slices.DeleteFunc(slices.Clone(l), drop)
}

// Evidence is what the controller knows about the brokers besides their broken links.
type Evidence struct {
	// Record ranks a broker by its earlier faults. It is 0 without any.
	Record func(broker int32) int
	// Reached reports whether any broker has recently reached a broker.
	Reached func(broker int32) bool
	// Leaderships returns the number of partitions that a broker leads.
	Leaderships func(broker int32) int
}

// Culprits returns a small sorted set of brokers that has one end of every link. If these brokers lead
// nothing, all leaders reach each other, which transactions and share groups need.
//
// It repeatedly picks the broker with the most broken links. A tie goes to the worse record, so that leaderships stay
// where they are while a fault heals link by link or returns. Next, a link counts against its source if others reach
// its target, and otherwise against the target. The last criterion prefers the fewest leaderships.
func (l Links) Culprits(e Evidence) (culprits []int32) {
	for len(l) > 0 {
		worst := slices.MaxFunc(l.ends(e), func(a, b end) int {
			return cmp.Or(
				cmp.Compare(a.links, b.links),
				cmp.Compare(e.Record(a.broker), e.Record(b.broker)),
				cmp.Compare(a.against, b.against),
				cmp.Compare(e.Leaderships(b.broker), e.Leaderships(a.broker)),
				cmp.Compare(a.broker, b.broker))
		})
		culprits = append(culprits, worst.broker)
		l = l.Without(func(k Link) bool { return k.From == worst.broker || k.To == worst.broker })
	}
	slices.Sort(culprits)
	return culprits
}

// Peers returns the brokers to or from which a broker has a broken link.
func (l Links) Peers(broker int32) (peers []int32) {
	for _, k := range l {
		if k.From == broker {
			peers = append(peers, k.To)
		} else if k.To == broker {
			peers = append(peers, k.From)
		}
	}
	slices.Sort(peers)
	return slices.Compact(peers)
}

// end is a broker with broken links.
type end struct {
	broker  int32
	links   int // number of peers to or from which a link is broken
	against int // number of links that count against it
}

func (l Links) ends(e Evidence) (ends []end) {
	at := map[int32]int{}
	of := func(broker int32) *end {
		if _, known := at[broker]; !known {
			at[broker] = len(ends)
			ends = append(ends, end{broker: broker})
		}
		return &ends[at[broker]]
	}
	counted := map[Link]bool{}
	for _, k := range l {
		if e.Reached(k.To) {
			of(k.From).against++
		} else {
			of(k.To).against++
		}
		if !counted[Link{k.To, k.From}] {
			counted[k] = true
			of(k.From).links++
			of(k.To).links++
		}
	}
	return ends
}
