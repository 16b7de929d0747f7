package broker

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/vfs"
)

// This file takes a broker from Kafka's controllers to an ordinary cluster (ADR 0171). The uplink makes the switch.

// syncedPoll is the interval at which a broker checks whether its replicas have synced after the finalization.
const syncedPoll = 50 * time.Millisecond

// loadSwitched is LoadSettings for a broker whose properties still have the mode that it has left.
func loadSwitched(fsys vfs.FS, clk clock.Clock, properties []config.Property) (*config.Broker, *config.Report, error) {
	isMode := func(p config.Property) bool { return p.Name == config.MixedProperty }
	set, report, err := LoadSettings(fsys, clk, slices.DeleteFunc(slices.Clone(properties), isMode))
	if err == nil {
		report.Warnings = append(report.Warnings,
			config.MixedProperty+" has no effect, because Moldau's controllers have replaced Kafka's: remove it")
	}
	return set, report, err
}

// enterStage records the cluster's stage in the directories before the broker registers.
func (b *Broker) enterStage(ctx context.Context) (err error) {
	// Read first, because the switch can happen at any time.
	underKafka := b.underKafka()
	stage := b.holder.Load().Switch().Stage
	switch {
	case underKafka:
		err = b.joinKafka(ctx)
	case stage != metaimage.NoSwitch:
		err = b.markSwitched()
	}
	relaxed := underKafka || stage == metaimage.Switched
	b.unsynced.Store(relaxed || b.wasUnsynced)
	if err != nil || !relaxed {
		return err
	}
	for _, dir := range b.onlineDirs() {
		err = errors.Join(err, identity.Mark(b.cfg.FS, identity.MixedName, dir))
	}
	return err
}

// onlineDirs returns the log directories that are online, and the metadata directory unless it is a log directory.
func (b *Broker) onlineDirs() (paths []string) {
	for _, d := range b.dirs {
		if d.Err() == nil {
			paths = append(paths, d.Path())
		}
	}
	if !slices.Contains(b.cfg.Settings.LogDirs, b.cfg.Settings.MetadataDir) {
		paths = append(paths, b.cfg.Settings.MetadataDir)
	}
	return paths
}

// markSwitched records that the broker must reject Kafka's controllers. One directory suffices, so a full disk
// does not prevent the switch of a broker with several.
func (b *Broker) markSwitched() (err error) {
	marked := false
	for _, dir := range b.onlineDirs() {
		dirErr := identity.Mark(b.cfg.FS, identity.SwitchedName, dir)
		marked = marked || dirErr == nil
		err = errors.Join(err, dirErr)
	}
	if marked {
		return nil
	}
	return errors.Join(errors.New("no directory can record the switch of the controllers"), err)
}

// wasOS reports whether the last run may have written a topic's logs with durability os, although the finalization has
// changed that since (rule K6). It changes only a durability that the topic has inherited.
func (b *Broker) wasOS(layers config.Layers) bool {
	if !b.wasUnsynced || layers.Topic == nil {
		return false
	}
	_, explicit := layers.Topic.Get("moldau.durability")
	return !explicit
}

// completeSwitch accompanies a running broker through the stages, until its replicas have their final durability.
func (b *Broker) completeSwitch() {
	// Kafka's brokers do not understand probes, and clients must stay connected while the controllers are replaced.
	if !b.awaitStage(func(s metaimage.SwitchStage) bool { return s != metaimage.NoSwitch || !b.cfg.Settings.Mixed }) {
		return
	}
	b.watchContact()
	if !b.awaitStage(func(s metaimage.SwitchStage) bool { return s != metaimage.Switched }) {
		return
	}
	for b.owesSync() || b.unmarkMixed() != nil {
		if !b.cfg.Clock.Sleep(syncedPoll, b.stop) {
			return
		}
	}
	b.unsynced.Store(false)
}

// awaitStage waits until the replicas have an image whose stage is accepted. It returns false if the broker stops.
func (b *Broker) awaitStage(accepts func(metaimage.SwitchStage) bool) bool {
	for {
		applied := b.applied.wait()
		if accepts(b.manager.Load().Image().Switch().Stage) {
			return true
		}
		select {
		case <-applied:
		case <-b.stop:
			return false
		}
	}
}

// owesSync reports whether an online directory has records from before the finalization that are not synced.
func (b *Broker) owesSync() bool {
	owes := false
	for h, status := range shard.Statuses(b.manager.Load().Handles()) {
		owes = owes || (status.OwesSync && h.Dir().Err() == nil)
	}
	return owes
}

// unmarkMixed lets the next start trust the logs of the online directories. The others keep their marks.
func (b *Broker) unmarkMixed() (err error) {
	for _, dir := range b.onlineDirs() {
		err = errors.Join(err, identity.UnmarkMixed(b.cfg.FS, dir))
	}
	return err
}
