package backup

import (
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/remote/backup/archive"
	"github.com/moldau/moldau/broker/remote/backup/catalog"
	"github.com/moldau/moldau/broker/remote/tier/format"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

// releaseDue reports whether backups are disabled and all restore points are older than the
// retention time.
func (s *Service) releaseDue(r *rules, state catalog.State) bool {
	now, skewed := s.wall()
	if r.policy.Enabled || !r.protected || skewed || now-state.Newest.TimeMs < r.policy.RetentionMs {
		return false
	}
	return coordinatorOf(r.img) == s.cfg.NodeID
}

// releaseTiered lets tiered storage delete the objects that only restore points name. It first marks
// the restore points as damaged if they may name such objects. It deletes no backup.
func (s *Service) releaseTiered(img *metaimage.Image, state catalog.State) error {
	err := s.checkStore(img)
	if err != nil {
		return err
	}
	tiered, err := s.namesTiered(state)
	if tiered || archive.Damaged(err) {
		err = s.archive.Mark(s.ctx, backupapi.Range{From: 0, To: state.Newest.Sequence})
	}
	if err != nil {
		return err
	}
	state.Released = true
	_, err = s.commit(img.NextEntry(catalog.EntryState, catalog.Encode(state)), requestTimeout)
	return err
}

// namesTiered reports whether a kept cut may name a tiered object. A topic that was tiered in any
// of them has a root or a tombstone in the newest cut.
func (s *Service) namesTiered(state catalog.State) (bool, error) {
	if state.Newest.Sequence == 0 {
		return false, nil
	}
	cut, err := s.archive.OpenAt(s.ctx, state.Head)
	if err != nil {
		return false, err
	}
	img, err := cut.ReadImage(s.ctx, s.cfg.Keys.OpenBlob)
	if err != nil {
		return false, err
	}
	for _, p := range partitionsOf(img) {
		if p.Root != nil {
			return true, nil
		}
	}
	for t := range img.Tombstones() {
		found, err := s.archive.Retrying().List(s.ctx, format.TopicPrefix(s.archive.Cluster, t.ID), "", 1)
		if err != nil || len(found) > 0 {
			return len(found) > 0, err
		}
	}
	return false, nil
}
