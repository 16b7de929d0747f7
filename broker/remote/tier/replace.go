package tier

import (
	"errors"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

var errNoController = errors.New("the active controller did not respond")

// Replaceable reports whether the node's store can replace the cluster's. It returns false if it is
// the cluster's, and an error if it is unusable or belongs to another cluster.
func (s *Service) Replaceable() (bool, error) {
	if !s.cfg.CatchUp() {
		return false, errNoController
	}
	err := s.identify(s.client)
	if !errors.Is(err, errNoMarker) {
		return false, err
	}
	return true, s.probe(s.client)
}

// Replace gives the node's store a new identity, and commits that together with other entries. The
// previous store is then rejected, should it return. All entries must be based on img.
func (s *Service) Replace(img *metaimage.Image, entries []metarecord.Entry) error {
	id := []byte(kafka.NewUUID(s.cfg.Entropy).String())
	if err := s.client.Put(marker(s.cfg.ClusterID, id), []byte(markerText)); err != nil {
		return err
	}
	entries = append(entries, img.NextEntry(metaimage.EntryStoreID, id))
	if _, err := s.cfg.Commit(&metarecord.NoOp{Entries: entries}, s.tuning.RequestTimeout); err != nil {
		return err
	}
	s.cfg.CatchUp() // otherwise the verification is repeated soon
	signal(s.recheck)
	return nil
}
