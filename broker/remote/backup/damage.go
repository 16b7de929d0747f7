package backup

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sort"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/remote/backup/archive"
	"github.com/moldau/moldau/broker/remote/backup/catalog"
	"github.com/moldau/moldau/broker/remote/backup/restore"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

// piecesMax is the maximum number of extents, and of tiered objects, that a damage lists.
const piecesMax = 100

// damage is the value of catalog.EntryDamage: what verifications have found (ADR 0079). Any broker
// reports it. The coordinator marks the affected restore points, and replaces what it can. The
// entry is removed when a verification of the newest point succeeds.
type damage struct {
	// Point is the restore point in which damage was last found, and Problem describes that damage.
	// Point is 0 if there is no entry.
	Point   int64
	Problem string
	// Extents and Tiered list the lost pieces.
	Extents, Tiered []restore.Piece
	// Unusable is set if Extents is incomplete. No extent up to this sequence number is used again.
	Unusable int64
	// Marked reports that the coordinator has marked the affected restore points.
	Marked bool
}

func damageOf(img *metaimage.Image) (d damage) {
	e := img.Entry(catalog.EntryDamage)
	if e != nil && catalog.Decode(e.Value, &d) != nil {
		return damage{} // the next verification finds the damage again
	}
	return d
}

func (d *damage) hasTiered(id kafka.TopicPartition) bool {
	return slices.ContainsFunc(d.Tiered, func(p restore.Piece) bool { return p.ID == id })
}

// has reports whether a piece is known to be lost.
func (d *damage) has(p restore.Piece) bool {
	if p.Tiered {
		return slices.ContainsFunc(d.Tiered, p.Same)
	}
	return slices.ContainsFunc(d.Extents, p.Same)
}

// usable returns the extents of a log that precede its first lost extent.
func (d *damage) usable(cluster string, extents []catalog.Extent) []catalog.Extent {
	if d.Point == 0 {
		return extents
	}
	for i := range extents {
		if extents[i].Sequence <= d.Unusable || d.has(restore.ExtentPiece(cluster, &catalog.Log{}, &extents[i])) {
			return extents[:i]
		}
	}
	return extents
}

// with returns d with the pieces of a new finding, and whether d was missing any of them. newest
// is the sequence number of the newest cut.
func (d damage) with(found damage, newest int64) (next damage, grown bool) {
	unknown := func(pieces []restore.Piece) []restore.Piece {
		pieces = slices.DeleteFunc(slices.Clone(pieces), d.has)
		slices.SortFunc(pieces, func(x, y restore.Piece) int {
			return cmp.Or(cmp.Compare(x.Object, y.Object), cmp.Compare(x.Position, y.Position))
		})
		return pieces
	}
	extents, tiered := unknown(found.Extents), unknown(found.Tiered)
	next = damage{
		Point: found.Point, Problem: found.Problem, Unusable: d.Unusable,
		Extents: slices.Concat(extents, d.Extents), Tiered: slices.Concat(tiered, d.Tiered),
	}
	if len(next.Extents) > piecesMax {
		next.Extents, next.Unusable = next.Extents[:piecesMax], newest
	}
	next.Tiered = next.Tiered[:min(len(next.Tiered), piecesMax)]
	return next, len(extents) > 0 || len(tiered) > 0 && len(d.Tiered) < piecesMax
}

var errExpired = errors.New("the restore point has expired")

// reportDamage commits a finding, unless its restore point is marked and nothing is new.
func (s *Service) reportDamage(found damage, marked bool) (reported bool, err error) {
	img, err := s.committedImage()
	if err != nil {
		return false, err
	}
	state, err := catalog.StateOf(img)
	switch {
	case err != nil:
		return false, err
	case found.Point < state.Oldest.Sequence:
		return false, errExpired
	}
	known := damageOf(img)
	next, grown := known.with(found, state.Newest.Sequence)
	if !grown && (marked || known.Point == found.Point) {
		return false, nil
	}
	s.cfg.Events.Emit(VerifyFailed{Point: found.Point, Err: errors.New(found.Problem)})
	_, err = s.commit(img.NextEntry(catalog.EntryDamage, catalog.Encode(next)), requestTimeout)
	return err == nil, err
}

// clearDamage removes the damage that an image has, if the intact point was the newest in it.
func (s *Service) clearDamage(img *metaimage.Image, intact backupapi.Point) error {
	state, err := catalog.StateOf(img)
	if err != nil || !damageOf(img).Marked || intact.Sequence < state.Newest.Sequence {
		return err
	}
	entry := img.NextEntry(catalog.EntryDamage, nil)
	entry.Remove = true
	_, err = s.cfg.Controller.Commit(&metarecord.NoOp{Entries: []metarecord.Entry{entry}}, requestTimeout)
	if errors.Is(err, kafka.ErrInvalidUpdateVersion) { // another verification has found more
		return nil
	}
	if err == nil {
		_, err = s.committedImage()
	}
	return err
}

// markDamage marks the restore points that need a lost piece, once for each finding. A piece is
// named by consecutive cuts, so two binary searches find them.
func (c *coordinator) markDamage(img *metaimage.Image) error {
	s, b, d := c.s, c.base, damageOf(img)
	if d.Point == 0 || d.Marked {
		return nil
	}
	err := s.listPoints(b)
	if err != nil {
		return err
	}
	points := slices.DeleteFunc(slices.Clone(b.points), func(p backupapi.Point) bool { return p.Sequence < b.state.Oldest.Sequence })
	affected := func(i int) bool {
		lost, failure := s.pointNeeds(points[i], &d)
		err = cmp.Or(err, failure)
		return lost
	}
	first := sort.Search(len(points), func(i int) bool { return points[i].Sequence >= d.Point || affected(i) })
	end := sort.Search(len(points), func(i int) bool { return points[i].Sequence > d.Point && !affected(i) })
	if err == nil && first < end {
		mark := backupapi.Range{From: points[first].Sequence, To: points[end-1].Sequence}
		err = s.archive.Mark(s.ctx, mark)
		mark.Apply(b.points)
	}
	if err != nil {
		return err
	}
	s.update(func(v *view) { v.setPoints(b.points) })
	b.pages, d.Marked = nil, true
	_, err = s.commit(img.NextEntry(catalog.EntryDamage, catalog.Encode(d)), requestTimeout)
	return err
}

// pointNeeds reports whether a restore point needs a lost piece, or has a damaged index.
func (s *Service) pointNeeds(point backupapi.Point, d *damage) (bool, error) {
	var parts []restore.Partition
	cut, err := s.archive.Open(s.ctx, point)
	if err == nil {
		_, parts, err = restore.Load(s.ctx, cut, s.cfg.Keys)
	}
	switch {
	case archive.Damaged(err):
		return true, nil
	case err != nil:
		return false, err
	}
	return s.needs(parts, d)
}

var errNeeded = errors.New("a lost piece is needed")

// needs reports whether partitions need a lost piece. It reads only manifests.
func (s *Service) needs(parts []restore.Partition, d *damage) (bool, error) {
	err := archive.Each(s.ctx, len(parts), func(ctx context.Context, i int) error {
		p, needed := parts[i], false
		if len(d.usable(s.archive.Cluster, p.Extents)) < len(p.Extents) {
			return errNeeded
		}
		if !d.hasTiered(p.ID) {
			return nil
		}
		err := restore.Reader{
			Source: s.archive,
			Skip: func(piece restore.Piece) bool {
				needed = needed || piece.From < piece.To && d.has(piece)
				return true
			},
			Lost: func(restore.Piece, error) error { return errNeeded },
		}.Check(ctx, &p)
		if needed {
			return errNeeded
		}
		return err
	})
	if errors.Is(err, errNeeded) {
		return true, nil
	}
	return false, err
}
