package assign

import (
	"math"
	"slices"
	"strings"
)

// local reports whether a partition has a replica in the member's rack.
func (b *board) local(t, p int, h *holder) bool {
	racks := b.Topics[t].Racks
	return racks != nil && h.class.rack != "" && slices.Contains(racks[p], h.class.rack)
}

// pickMax is the maximum number of partitions that pick compares.
const pickMax = 64

// pick returns the partition of a holding whose move is best for locality. Among equals it returns
// the partition that the member received last.
func (b *board) pick(held *holding, from, to *holder) int {
	best, most := 0, math.MinInt
	for i := len(held.partitions) - 1; i >= max(0, len(held.partitions)-pickMax) && most < 1; i-- {
		p := held.partitions[i]
		if gain := b.gain(ref{held.topic, p}, from, to); gain > most {
			best, most = p, gain
		}
		if b.Topics[held.topic].Racks == nil {
			break
		}
	}
	return best
}

// ref identifies a partition on the board.
type ref struct{ topic, partition int }

// gain returns the change in the number of local partitions if r moves between two members.
func (b *board) gain(r ref, from, to *holder) (n int) {
	if b.local(r.topic, r.partition, to) {
		n++
	}
	if b.local(r.topic, r.partition, from) {
		n--
	}
	return n
}

// improveLocality moves and swaps partitions so that more partitions are local, without making the
// loads less even. It reports whether it changed the assignment.
func (b *board) improveLocality() (changed bool) {
	if !slices.ContainsFunc(b.Topics, func(t Topic) bool { return t.Racks != nil }) {
		return false
	}
	// The partitions of a bucket have the same replica racks, and their owners have the same rack.
	var buckets [][]ref
	byKey := make(map[[2]string]int)
	for t, owners := range b.owner {
		for p := range owners {
			if owners[p] == nil {
				continue
			}
			changed = b.moveToLocal(t, p) || changed
			key := [2]string{owners[p].class.rack}
			if racks := b.Topics[t].Racks; racks != nil {
				key[1] = strings.Join(racks[p], "\x00")
			}
			if _, ok := byKey[key]; !ok {
				byKey[key], buckets = len(buckets), append(buckets, nil)
			}
			buckets[byKey[key]] = append(buckets[byKey[key]], ref{t, p})
		}
	}
	for gain := 2; gain >= 1; gain-- {
		for i := range buckets {
			for j := range i {
				changed = b.swap(&buckets[i], &buckets[j], gain) || changed
			}
		}
	}
	return changed
}

// moveToLocal moves a remote partition to a local subscriber with fewer partitions, if one exists.
func (b *board) moveToLocal(t, p int) bool {
	from := b.owner[t][p]
	if b.local(t, p, from) {
		return false
	}
	for _, c := range b.classes[t] {
		if h := c.lightest(); h.load < from.load && b.local(t, p, h) {
			b.move(t, p, h)
			return true
		}
	}
	return false
}

// swap exchanges the owners of pairs of partitions from two buckets, if each exchange makes the given
// number of partitions local. It removes the exchanged partitions from the buckets.
func (b *board) swap(xs, ys *[]ref, gain int) (changed bool) {
	for i, j := len(*xs)-1, len(*ys)-1; i >= 0 && j >= 0; {
		x, y := (*xs)[i], (*ys)[j]
		ofX, ofY := b.owner[x.topic][x.partition], b.owner[y.topic][y.partition]
		switch {
		case b.gain(x, ofX, ofY)+b.gain(y, ofY, ofX) < gain:
			return changed
		case !ofY.class.subscribes(x.topic):
			i--
		case !ofX.class.subscribes(y.topic):
			j--
		default:
			b.move(x.topic, x.partition, ofY)
			b.move(y.topic, y.partition, ofX)
			*xs, *ys = slices.Delete(*xs, i, i+1), slices.Delete(*ys, j, j+1)
			i, j, changed = i-1, j-1, true
		}
	}
	return changed
}
