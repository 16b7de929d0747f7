package backup

import (
	"context"
	"fmt"

	"github.com/moldau/moldau/broker/cluster/keyring"
	"github.com/moldau/moldau/broker/metadata/keystate"
	"github.com/moldau/moldau/broker/remote/backup/archive"
	"github.com/moldau/moldau/broker/remote/backup/catalog"
)

// CheckImported returns an error if the store of an imported cluster has backups or key rings from
// before an export. The cluster has kept its IDs, but not the metadata that explains those objects. Its
// key rings would hide the earlier ones or be hidden by them, and it could delete tiered objects that
// restore points need. It uses only the Store, Clock, Metadata and Controller of cfg.
func CheckImported(ctx context.Context, cfg Config) error {
	a := &archive.Archive{Store: cfg.Store, Clock: cfg.Clock, Cluster: cfg.Metadata.Load().ClusterID(), Attempts: storeAttempts}
	points, err := a.Points(ctx)
	if err != nil {
		return fmt.Errorf("cannot use moldau.store.url for the first time: %w", err)
	}
	rings, err := keyring.HasStored(ctx, a.Retrying(), a.Cluster)
	if err != nil || len(points) == 0 && !rings {
		return err
	}
	s := &Service{cfg: cfg, ctx: ctx}
	img, err := s.committedImage() // another broker may just have written them
	if err != nil {
		return err
	}
	ring, next := keystate.Versions(img)
	if len(points) > 0 && img.Entry(catalog.EntryState) == nil || rings && ring == 0 && next == 0 {
		return fmt.Errorf("%s has backups or keys from before this cluster was exported to Kafka: set moldau.store.url to a new, empty location. "+
			"Keep the old one while you need its restore points", cfg.Store)
	}
	return nil
}
