package backup

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/moldau/moldau/broker/remote/backup/archive"
	"github.com/moldau/moldau/broker/remote/backup/catalog"
	"github.com/moldau/moldau/broker/remote/backup/restore"
	"github.com/moldau/moldau/broker/remote/tier/format"
	"github.com/moldau/moldau/disk/object"
)

// sampledTieredMax is the number of tiered partitions in a sample, in addition to those with known
// damage. Each costs a listing and the reads of its manifest.
const sampledTieredMax = 100

// sample selects the pieces that a regular verification reads: those that were damaged before,
// those that a listing does not show, and random others up to a budget. It needs no stored
// position, so all pieces are equally likely after any restart.
type sample struct {
	s      *Service
	budget int64
	round  *round // nil unless the sample shares its work with others

	known damage
	sizes map[string]int64 // of the listed objects
	total int64            // the size of the candidates
	spent atomic.Int64
}

// prepare lists the objects. It removes the roots of the tiered partitions that are not sampled.
func (x *sample) prepare(ctx context.Context, parts []restore.Partition, known damage) error {
	a := x.s.archive
	shared := x.round
	if shared == nil {
		shared = newRound()
	}
	var prefixes []string
	first := int(x.s.newID() % uint64(max(len(parts), 1)))
	for i := range parts {
		p := &parts[(first+i)%len(parts)]
		prefix := format.Prefix(a.Cluster, p.ID)
		switch {
		case p.Root == nil:
		case len(prefixes) >= sampledTieredMax && !known.hasTiered(p.ID), x.budget == 0 && shared.intact[prefix+p.Root.Manifest]:
			p.Root = nil
		default:
			prefixes, shared.pending = append(prefixes, prefix), append(shared.pending, prefix+p.Root.Manifest)
		}
		x.total += p.Bytes()
	}
	if slices.ContainsFunc(parts, func(p restore.Partition) bool { return len(p.Extents) > 0 }) {
		prefixes = append(prefixes, catalog.DataPrefix(a.Cluster))
	}
	prefixes = slices.DeleteFunc(prefixes, func(prefix string) bool { return shared.listed[prefix] })
	listings := make([][]object.Info, len(prefixes))
	err := archive.Each(ctx, len(prefixes), func(ctx context.Context, i int) (err error) {
		listings[i], err = object.ListAll(ctx, a.Retrying(), prefixes[i])
		return err
	})
	for i, objects := range listings {
		shared.listed[prefixes[i]] = true
		for _, o := range objects {
			shared.sizes[o.Name] = o.Size
		}
	}
	x.known, x.sizes = known, shared.sizes
	return err
}

// includes reports whether a piece must be read. A listing may be stale, so only a read proves a loss.
func (x *sample) includes(p restore.Piece) bool {
	if x.sizes[p.Object] < p.Position+p.Size || x.known.has(p) || x.total <= x.budget {
		return true
	}
	drawn := int64(x.s.newID()%uint64(x.total)) < x.budget
	return drawn && x.spent.Add(p.Size)-p.Size < x.budget
}
