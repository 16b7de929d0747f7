package broker

import (
	"context"
	"fmt"

	"github.com/moldau/moldau/broker/cluster/keyring"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/remote/backup/archive"
	"github.com/moldau/moldau/broker/remote/backup/catalog"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/storeapi"
)

// replaceStore implements api.Config.ReplaceStore.
func (b *Broker) replaceStore(r storeapi.Replace) (plan storeapi.Replacement, err error) {
	before := b.holder.Load().NextEntry(metaimage.EntryStoreID, nil).Version
	replaceable, err := b.tier.Replaceable()
	if err != nil {
		return plan, err
	}
	img := b.holder.Load()
	plan = storeapi.Replacement{Store: b.tier.Store().String(), Current: !replaceable, Partitions: tieredPartitions(img)}
	if !replaceable {
		return plan, nil
	}
	if img.NextEntry(metaimage.EntryStoreID, nil).Version != before { // another command was faster
		return b.replaceStore(r)
	}
	state, _ := catalog.StateOf(img) // an unreadable state names no restore points
	if state.Newest.Sequence > 0 {
		plan.Oldest, plan.Newest = &state.Oldest, &state.Newest
	}
	if state.Oldest.Sequence == 0 {
		plan.Oldest = plan.Newest
	}
	if !r.Execute {
		return plan, nil
	}
	if err := b.prepareStore(img); err != nil {
		return plan, fmt.Errorf("cannot prepare %s: %w", plan.Store, err)
	}
	return plan, b.tier.Replace(img, withoutBackups(img))
}

func tieredPartitions(img *metaimage.Image) (all []storeapi.TopicPartition) {
	for name, t := range img.Topics() {
		for index, p := range t.Partitions() {
			if archive.TieredRoot(p) != nil {
				all = append(all, storeapi.TopicPartition{Topic: name, Partition: index})
			}
		}
	}
	return all
}

// prepareStore writes the key ring to a new store. If the store has an incomplete copy of the old
// one, its restore points count as damaged until they are verified.
func (b *Broker) prepareStore(img *metaimage.Image) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	defer b.life.OnEnd(cancel)()
	a := &archive.Archive{Store: b.tier.Store(), Clock: b.cfg.Clock, Cluster: img.ClusterID(), Attempts: 1}
	points, _, err := a.List(ctx)
	if err == nil && len(points) > 0 {
		err = a.Mark(ctx, backupapi.Range{From: 0, To: points[len(points)-1].Sequence})
	}
	if err != nil {
		return err
	}
	return keyring.Publish(ctx, a.Retrying(), a.Cluster, img)
}

// withoutBackups returns the entries that make the metadata forget all restore points.
func withoutBackups(img *metaimage.Image) (entries []metarecord.Entry) {
	if img.Entry(catalog.EntryState) != nil {
		entries = append(entries, img.NextEntry(catalog.EntryState, catalog.Encode(catalog.State{})))
	}
	damage := img.NextEntry(catalog.EntryDamage, nil)
	damage.Remove = true
	return append(entries, damage)
}
