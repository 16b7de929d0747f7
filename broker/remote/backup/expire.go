package backup

import (
	"context"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/remote/backup/archive"
	"github.com/moldau/moldau/broker/remote/backup/catalog"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/simhook/yield"
)

// listPage is the number of objects in one listing request.
const listPage = 1000

// expire follows the oldest kept cut. Every broker loads its metadata, and the coordinator deletes
// what only older cuts need.
func (s *Service) expire() {
	var loaded, swept backupapi.Point
	wasDue := false
	for s.cfg.Clock.Sleep(s.expiryInterval(), s.ctx.Done()) {
		s.snapshot.Store(nil) // frees the memory after a restore or a repair
		s.newestLogs.Store(nil)
		r := s.rules()
		state, err := catalog.StateOf(r.img)
		oldest := state.Oldest
		// A release must be due twice, because a broker that has just started declares its policy late.
		due := err == nil && s.releaseDue(r, state)
		switch {
		case due && wasDue:
			err = s.releaseTiered(r.img, state)
		case err != nil || !r.protected || oldest.Sequence == 0:
		default:
			if oldest != loaded {
				err = s.loadOldest(r.img, state)
			}
			if err != nil {
				break
			}
			loaded = oldest
			if oldest != swept && coordinatorOf(r.img) == s.cfg.NodeID {
				err = s.sweep(r.img, oldest)
				if err == nil {
					swept = oldest
				}
			}
		}
		wasDue = due
		// An error is expected if the cut has expired during the attempt.
		now, _ := catalog.StateOf(s.cfg.Metadata.Load())
		if err != nil && s.ctx.Err() == nil && now.Oldest == oldest {
			s.cfg.Events.Emit(ExpiryFailed{Err: err})
		}
	}
}

// loadOldest lets tiered storage delete what only the cuts before the oldest kept one need. It first
// deletes their restore points, which the store would otherwise list as whole.
func (s *Service) loadOldest(current *metaimage.Image, state catalog.State) error {
	err := s.deleteExpired(current, state.Oldest)
	if err != nil {
		return err
	}
	if state.Oldest.Sequence < state.Resumed { // no one image covers the cuts of two histories
		s.oldestImage.Store(nil)
		return nil
	}
	cut, err := s.archive.Open(s.ctx, state.Oldest)
	if err != nil {
		return err
	}
	img, err := cut.ReadImage(s.ctx, s.cfg.Keys.OpenBlob)
	if err == nil {
		s.oldestImage.Store(img)
	}
	return err
}

// deleteExpired deletes the restore points before the oldest kept cut, and then their marks.
func (s *Service) deleteExpired(img *metaimage.Image, oldest backupapi.Point) error {
	a := s.archive
	err := s.checkStore(img)
	if err != nil {
		return err
	}
	points, marks, err := a.List(s.ctx)
	if err == nil {
		err = s.deletePoints(points, oldest)
	}
	if err != nil {
		return err
	}
	var names []string
	for _, m := range marks {
		if m.To < oldest.Sequence {
			names = append(names, m.Name(a.Cluster))
		}
	}
	return s.deleteAll(names)
}

// deletePoints deletes those of the points that precede the oldest kept one.
func (s *Service) deletePoints(points []backupapi.Point, oldest backupapi.Point) error {
	var names []string
	for _, p := range points {
		if p.Sequence < oldest.Sequence {
			names = append(names, p.Name(s.archive.Cluster))
		}
	}
	return s.deleteAll(names)
}

// sweep deletes the objects that no kept or future cut can name. It must follow loadOldest.
func (s *Service) sweep(img *metaimage.Image, oldest backupapi.Point) error {
	defer yield.Begin(yield.BackupExpiry, [16]byte{}, yield.All).End()
	a := s.archive
	err := s.checkStore(img)
	if err != nil {
		return err
	}
	cut, err := a.Open(s.ctx, oldest)
	if err != nil {
		return err
	}
	logs, err := cut.ReadLogs(s.ctx)
	if err != nil {
		return err
	}
	var names []string
	named := catalog.Named(cut.At, &cut.Head, logs)
	for after, more := "", true; more; {
		var page []object.Info
		if page, err = a.Retrying().List(s.ctx, catalog.DataPrefix(a.Cluster), after, listPage); err != nil {
			return err
		}
		names, more = nil, len(page) == listPage
		for _, info := range page {
			switch o, ok := catalog.ParseObject(a.Cluster, info.Name); {
			case ok && o.Sequence > oldest.Sequence:
				more = false
			case ok && !named[o]:
				names = append(names, info.Name)
			}
			after = info.Name
		}
		if err := s.deleteAll(names); err != nil {
			return err
		}
	}
	return nil
}

func (s *Service) deleteAll(names []string) error {
	return archive.Each(s.ctx, len(names), func(ctx context.Context, i int) error { return s.archive.Delete(ctx, names[i]) })
}
