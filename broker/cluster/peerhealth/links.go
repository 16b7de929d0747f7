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

// Culprits returns a small sorted set of brokers that has one end of every link. If these brokers lead
// nothing, all leaders reach each other, which transactions and share groups need.
//
// It repeatedly picks the broker with the most broken links. A tie goes to a broker in before, so that
// leaderships stay where they are while a fault heals link by link. The next criterion prefers the
// target of a link, because it can still follow the source. The last one prefers the fewest leaderships.
func (l Links) Culprits(before []int32, leaderships func(broker int32) int) (culprits []int32) {
	for len(l) > 0 {
		worst := slices.MaxFunc(l.ends(before), func(a, b end) int {
			order := cmp.Or(cmp.Compare(a.links, b.links), cmp.Compare(a.blamed, b.blamed), cmp.Compare(a.incoming, b.incoming))
			if order != 0 {
				return order
			}
			return cmp.Or(cmp.Compare(leaderships(b.broker), leaderships(a.broker)), cmp.Compare(a.broker, b.broker))
		})
		culprits = append(culprits, worst.broker)
		l = l.Without(func(k Link) bool { return k.From == worst.broker || k.To == worst.broker })
	}
	slices.Sort(culprits)
	return culprits
}

// end is a broker with broken links.
type end struct {
	broker   int32
	links    int // number of peers to or from which a link is broken
	incoming int
	blamed   int // 1 if it was a culprit before
}

func (l Links) ends(before []int32) (ends []end) {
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
		of(k.To).incoming++
		if !counted[Link{k.To, k.From}] {
			counted[k] = true
			of(k.From).links++
			of(k.To).links++
		}
	}
	for i := range ends {
		if slices.Contains(before, ends[i].broker) {
			ends[i].blamed = 1
		}
	}
	return ends
}
