package backup

import (
	"context"

	"github.com/moldau/moldau/broker/internal/backup/archive"
	"github.com/moldau/moldau/broker/internal/backup/catalog"
	"github.com/moldau/moldau/broker/metaimage"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

// listPage is the number of objects in one listing request.
const listPage = 1000

// OldestImage returns the metadata of the oldest kept cut, or of an older cut, or nil if it is not
// known yet. Tiered storage must keep the objects that this image or a later one names.
func (s *Service) OldestImage() *metaimage.Image { return s.oldestImage.Load() }

// expire follows the oldest kept cut. Every broker loads its metadata, and the coordinator deletes
// what only older cuts need.
func (s *Service) expire() {
	var loaded, swept backupapi.Point
	for s.cfg.Clock.Sleep(s.expiryInterval(), s.ctx.Done()) {
		img := s.cfg.Metadata.Load()
		state, err := catalog.StateOf(img)
		if oldest := state.Oldest; err == nil && oldest.Sequence > 0 {
			if oldest != loaded {
				if err = s.loadOldest(oldest); err == nil {
					loaded = oldest
				}
			}
			if err == nil && oldest != swept && coordinatorOf(img) == s.cfg.NodeID {
				if err = s.sweep(oldest); err == nil {
					swept = oldest
				}
			}
		}
		// An error is expected if the cut has expired during the attempt.
		if now, _ := catalog.StateOf(s.cfg.Metadata.Load()); err != nil && s.ctx.Err() == nil && now.Oldest == state.Oldest {
			s.cfg.Events.Emit(ExpiryFailed{Err: err})
		}
	}
}

func (s *Service) loadOldest(oldest backupapi.Point) error {
	cut, err := s.archive.Open(s.ctx, oldest)
	if err != nil {
		return err
	}
	img, err := cut.ReadImage(s.ctx, s.cfg.Keys.OpenBlob)
	if err == nil {
		s.oldestImage.Store(img)
	}
	return err
}

// sweep deletes the restore points before the oldest kept cut, and then the objects that no kept
// or future cut can name.
func (s *Service) sweep(oldest backupapi.Point) error {
	a := s.archive
	cut, err := a.Open(s.ctx, oldest)
	if err != nil {
		return err
	}
	logs, err := cut.ReadLogs(s.ctx)
	if err != nil {
		return err
	}
	points, err := a.Points(s.ctx)
	if err != nil {
		return err
	}
	var names []string
	for _, p := range points {
		if p.Sequence < oldest.Sequence {
			names = append(names, p.Name(a.Cluster))
		}
	}
	if err := s.deleteAll(names); err != nil {
		return err
	}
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
