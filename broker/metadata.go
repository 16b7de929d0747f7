package broker

import (
	"context"
	"errors"
	"fmt"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/cluster/uplink"
	"github.com/moldau/moldau/broker/internal/bootstrap"
	"github.com/moldau/moldau/broker/metadata/metaimage"
)

const noMajorityAdvice = "; start a majority of the voters, or if they are permanently lost, see moldau cluster quorum recover --help"

// startUplink starts following the metadata log and waits until the node has caught up.
func (b *Broker) startUplink(ctx context.Context) error {
	set := b.cfg.Settings
	history, err := bootstrap.ReadHistory(b.cfg.FS, set.MetadataDir, b.identity.ClusterID)
	if err != nil {
		return err
	}
	cfg := uplink.Config{
		Clock: b.cfg.Clock, Network: controllerNetwork{b.toControllers(), b.internal}, Events: b.cfg.Events, Life: b.life, Holder: b.holder,
		Controllers: b.knownControllers, Named: b.configuredControllers(), NodeID: set.NodeID, ClusterID: b.identity.ClusterID,
		Incarnation: b.incarnation, MetadataDirectory: b.identity.Metadata, Rack: set.Rack, History: history,
		HeartbeatInterval: set.BrokerHeartbeat, RegistrationTimeout: set.RegistrationTimeout, ClockDifferenceMax: set.ClockDifferenceMax,
		Proof: b.proof, AppliedOffset: b.appliedOffset, DirectoryStatus: b.directoryStatus,
		OnFailure: b.notRegistered, TenantUsage: b.pendingUsage.load, OnTenantUsage: b.receiveUsage,
	}
	if set.IsBroker {
		b.prober = b.newProber()
		cfg.Health = b.prober
	}
	if b.quorum != nil {
		cfg.Enrollment, cfg.Voters, cfg.OnActive, cfg.Elected = b.quorum.Registration(), b.quorum.Voters, b.quorum.NoteActive, b.quorum.Elected()
		cfg.Fence = b.quorum.Fence
	}
	for _, d := range b.identity.Directories {
		if b.dirByPath(d.Path) != nil || b.restoring != nil { // a restore opens all directories later
			cfg.Directories = append(cfg.Directories, d.ID)
		}
	}
	for _, a := range b.advertised() {
		cfg.Listeners = append(cfg.Listeners, uplink.Listener{Name: a.Name, Host: a.Host, Port: uint16(a.Port)})
	}
	cfg.Features = controller.RegisteredFeatures()
	cfg.Switched = identity.HasMark(b.cfg.FS, identity.SwitchedName, allDirs(set)...)
	if set.Mixed {
		b.adaptUplink(&cfg)
	}
	up, err := uplink.New(cfg)
	if err != nil {
		return err
	}
	b.uplink = up
	err = b.awaitMetadata(ctx)
	if err != nil {
		return err
	}
	return bootstrap.WriteHistory(b.cfg.FS, set.MetadataDir, b.holder.Load(), history)
}

// awaitMetadata waits until the node has applied all metadata that was committed when it started,
// and everything in its own metadata log. The proof in the broker's registration depends on both.
// awaitMetadata logs what it is waiting for.
func (b *Broker) awaitMetadata(ctx context.Context) error {
	waits := []<-chan struct{}{b.uplink.CaughtUp()}
	if b.quorum != nil {
		waits = append(waits, b.quorum.Replayed())
	}
	reported := ""
	timer := b.cfg.Clock.NewTimer(reportWaitingAfter)
	defer timer.Stop()
	for len(waits) > 0 {
		select {
		case <-waits[0]:
			waits = waits[1:]
			if b.uplink.CaughtUpWith() != b.cfg.Settings.NodeID {
				// Another controller supplied all committed metadata. The rest of this node's own
				// log may never be committed if the node is no longer a voter.
				waits = nil
			}
		case err := <-b.failed:
			return err
		case <-ctx.Done():
			return errors.New("stopped while waiting for the metadata log")
		case <-timer.C():
			what := "the active controller: " + b.uplink.Trouble()
			if !b.underKafka() {
				what += noMajorityAdvice
			}
			reported = bootstrap.ReportWaiting(b.cfg.Events, what, reported)
			timer.Reset(reportWaitingAfter)
		}
	}
	return b.awaitImage(ctx, "the metadata", func(img *metaimage.Image) bool { return img.MetadataVersion() != 0 })
}

// awaitImage waits for a published image for which holds returns true.
func (b *Broker) awaitImage(ctx context.Context, what string, holds func(*metaimage.Image) bool) error {
	sub := b.holder.Subscribe()
	defer sub.Close()
	for !holds(b.holder.Load()) {
		select {
		case <-sub.Wake():
		case err := <-b.failed:
			return err
		case <-ctx.Done():
			return fmt.Errorf("stopped while waiting for %s", what)
		}
	}
	return nil
}

func (b *Broker) appliedOffset() int64 {
	if b.manager.Load() == nil {
		return -1
	}
	return b.manager.Load().Image().Offset()
}
