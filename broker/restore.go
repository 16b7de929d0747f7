package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/internal/backup/archive"
	"github.com/moldau/moldau/broker/internal/backup/catalog"
	"github.com/moldau/moldau/broker/internal/backup/restore"
	"github.com/moldau/moldau/broker/internal/keyring"
	"github.com/moldau/moldau/broker/internal/tier"
	"github.com/moldau/moldau/broker/metarecord"
	"github.com/moldau/moldau/broker/seglog"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

// Restore selects the backup from which a new cluster is built. All nodes of that cluster need it
// for their first start. A node that has completed the restore ignores it.
type Restore struct {
	// Store is the object store of the cluster that was backed up.
	Store object.Store
	// Cluster is the ID of that cluster. It may be empty if Store has the backups of one cluster.
	Cluster string
	// AtMs selects the newest restore point that is not after this time. 0 selects the newest.
	AtMs int64
	// AtText is the text from which AtMs was computed, or empty. It identifies a relative time, for
	// which AtMs differs between the nodes and between their attempts.
	AtText string
	// AllowPartial accepts a restore point that does not cover all partitions, and omits damaged
	// objects of tiered topics.
	AllowPartial bool
	// Brokers lists the brokers that receive the partitions. If it is empty, the voters do.
	Brokers []int32
}

// at returns the value for catalog.Origin.At.
func (r *Restore) at() string { return cmp.Or(r.AtText, strconv.FormatInt(r.AtMs, 10)) }

// restoring is a restore in progress.
type restoring struct {
	source  *archive.Archive
	records []metarecord.Record // bootstrap the cluster; nil unless the node is a controller
}

// prepareRestore reads the backup if the node has a restore to do. It does not create the node's
// identity, so the operator can correct a mistake and start again.
func (b *Broker) prepareRestore(ctx context.Context) error {
	set, r := b.cfg.Settings, b.cfg.Restore
	stage, err := restore.ReadStage(b.cfg.FS, set.MetadataDir)
	switch {
	case err != nil:
		return err
	case r == nil && stage == restore.Started:
		return fmt.Errorf("the restore into %s is incomplete: start the node with the same --restore flags, or empty its log directories", set.MetadataDir)
	case r == nil || stage == restore.Completed:
		return nil
	case stage == restore.NotStarted:
		if err := b.checkEmpty(); err != nil {
			return err
		}
	}
	b.restoring = &restoring{}
	if b.restoring.source, err = restore.Source(ctx, r.Store, b.cfg.Clock, r.Cluster); err == nil {
		err = restore.CheckDestination(ctx, b.restoring.source, b.cfg.Store)
	}
	if err == nil && set.IsController {
		b.restoring.records, err = b.restoreRecords(ctx)
	}
	if err != nil {
		return fmt.Errorf("cannot restore: %w", err)
	}
	return restore.WriteStage(b.cfg.FS, set.MetadataDir, restore.Started)
}

// checkEmpty returns an error if one of the node's directories belongs to a cluster.
func (b *Broker) checkEmpty() error {
	for _, dir := range append([]string{b.cfg.Settings.MetadataDir}, b.cfg.Settings.LogDirs...) {
		if _, err := b.cfg.FS.Stat(dir + "/" + seglog.MetaPropertiesFile); err == nil {
			return fmt.Errorf("cannot restore into %s, which belongs to a cluster: use empty directories, or start without --restore", dir)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// restoreRecords selects the restore point and returns the records that bootstrap the cluster.
func (b *Broker) restoreRecords(ctx context.Context) ([]metarecord.Record, error) {
	brokers, err := b.restoreBrokers()
	if err != nil {
		return nil, err
	}
	cut, err := restore.Select(ctx, b.restoring.source, b.cfg.Restore.AtMs, b.cfg.Restore.AllowPartial)
	if err != nil {
		return nil, err
	}
	keys, ring, err := keyring.Restore(ctx, b.restoring.source.Retrying(), b.restoring.source.Cluster, b.cfg.MasterKey)
	if err != nil {
		return nil, err
	}
	img, err := cut.ReadImage(ctx, keys.OpenBlob)
	if err != nil {
		return nil, err
	}
	if b.cfg.Store == nil && slices.Contains(brokers, b.cfg.Settings.NodeID) && restore.HasTiered(img) {
		return nil, restore.ErrNoStore
	}
	records := restore.Records(img, cut.Point, b.cfg.Restore.at(), brokers, keys.Shredded)
	return append(slices.DeleteFunc(records, keyring.IsRecord), ring...), nil
}

// restoreBrokers returns the brokers of the restored cluster, in ascending order.
func (b *Broker) restoreBrokers() ([]int32, error) {
	set, brokers := b.cfg.Settings, slices.Clone(b.cfg.Restore.Brokers)
	switch {
	case !set.IsBroker && (len(brokers) == 0 || slices.Contains(brokers, set.NodeID)):
		return nil, fmt.Errorf("node %d is only a controller: list the IDs of the brokers with --restore-brokers", set.NodeID)
	case len(brokers) > 0:
	case len(set.Voters) == 0:
		brokers = []int32{set.NodeID}
	default:
		for _, v := range set.Voters {
			brokers = append(brokers, v.ID)
		}
	}
	slices.Sort(brokers)
	return slices.Compact(brokers), nil
}

// restoredMetadata returns the records with which the controller bootstraps a cluster, or nil.
func (b *Broker) restoredMetadata() []metarecord.Record {
	if b.restoring == nil {
		return nil
	}
	return b.restoring.records
}

// restoreLogs downloads the node's partitions and then opens its log directories. Without a
// restore, it checks that the cluster does not expect one from this node.
func (b *Broker) restoreLogs(ctx context.Context) error {
	set, img := b.cfg.Settings, b.holder.Load()
	pending := len(restore.Pending(img, set.NodeID))
	if b.restoring == nil {
		if pending > 0 && set.IsBroker {
			return fmt.Errorf("the cluster was restored from a backup, and node %d must download %d partitions: empty its log directories and start it with the --restore flags of the other nodes", set.NodeID, pending)
		}
		return nil
	}
	origin, restored := catalog.OriginOf(img)
	if !restored {
		return errors.New("cannot restore: a controller without --restore has bootstrapped an empty cluster: empty the log directories of all nodes, and start each with --restore")
	}
	if !set.IsBroker {
		return b.completeRestore()
	}
	if pending > 0 {
		if err := b.checkDownload(ctx, origin); err != nil {
			return fmt.Errorf("cannot restore: %w", err)
		}
		err := restore.Download(ctx, restore.Config{
			NodeID: set.NodeID, Source: b.restoring.source, Image: img, Store: b.cfg.Store, FS: b.cfg.FS, LogDirs: set.LogDirs, Events: b.cfg.Events,
			Log: func(topic string) seglog.Config { return b.topicConfig(img, topic).Replica.Log }, AllowPartial: b.cfg.Restore.AllowPartial,
		})
		if err != nil {
			return fmt.Errorf("cannot restore: %w", err)
		}
		b.downloaded = true
	}
	for _, d := range b.identity.Directories {
		if d.Offline != nil {
			return fmt.Errorf("cannot restore into %s: %w", d.Path, d.Offline)
		}
		dir, err := b.openDir(d)
		if err != nil {
			return fmt.Errorf("cannot restore into %s: %w", d.Path, err)
		}
		b.dirs = append(b.dirs, dir)
	}
	return nil
}

// checkDownload returns an error if the node's flags select another backup than the one that
// bootstrapped the cluster, or if its store belongs to another cluster.
func (b *Broker) checkDownload(ctx context.Context, origin catalog.Origin) error {
	r, source := b.cfg.Restore, b.restoring.source
	same := source.Cluster == origin.Cluster
	if same && r.at() != origin.At {
		points, err := source.Points(ctx)
		if err != nil {
			return err
		}
		point, err := backupapi.Newest(points, r.AtMs)
		same = err == nil && point == origin.Point
	}
	if !same {
		return fmt.Errorf("the cluster is being restored from the restore point at %s of cluster %s, but this node's flags select another: "+
			"continue with the earlier flags or --at %[1]s, or empty the log directories of all nodes and start each with the new flags", origin.Point.Time(), origin.Cluster)
	}
	if b.cfg.Store == nil {
		return nil
	}
	own := *source
	own.Store = b.cfg.Store
	if err := tier.CheckOwner(ctx, own.Retrying(), b.identity.ClusterID); err != nil {
		return fmt.Errorf("cannot use moldau.store.url %s: %w", b.cfg.Store, err)
	}
	return nil
}

// completeRestore records that the node no longer needs the backup. A broker calls it once it is
// registered.
func (b *Broker) completeRestore() error {
	if config.RetentionPaused(b.layers(b.holder.Load(), "")) {
		b.cfg.Events.Emit(restore.RetentionPaused{})
	}
	if b.restoring == nil {
		return nil
	}
	return restore.WriteStage(b.cfg.FS, b.cfg.Settings.MetadataDir, restore.Completed)
}

// producersFencedBelow returns txn.Config.FencedBelow.
func (b *Broker) producersFencedBelow() int64 {
	origin, _ := catalog.OriginOf(b.holder.Load())
	return origin.FencedBelow
}
