package broker

import (
	"errors"
	"fmt"
	"hash/fnv"
	"time"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/broker/cluster/prober"
	"github.com/moldau/moldau/broker/cluster/quorum"
	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/internal/bootstrap"
	"github.com/moldau/moldau/broker/request/api"
)

// directoriesKeepID is how long a broker must be offline before a node with its ID and other log
// directories may replace it. An ordinary restart takes less time.
const directoriesKeepID = 10 * time.Second

func (b *Broker) startQuorum(store *raftmeta.Store) error {
	if store == nil {
		var err error
		if store, err = raftmeta.OpenStore(b.storeConfig()); err != nil {
			return fmt.Errorf("metadata log: %w", err)
		}
	}
	if err := b.protectMetadata(store); err != nil {
		return errors.Join(err, store.Close())
	}
	if err := b.listenWhereExpected(store); err != nil {
		return errors.Join(err, store.Close())
	}
	set := b.cfg.Settings
	clockDifferenceMax := set.ClockDifferenceMax
	if set.IsBroker { // the broker reports the clock difference
		clockDifferenceMax = 0
	}
	_, lastTerm, err := store.ReadLastEntry()
	if err != nil {
		return errors.Join(fmt.Errorf("metadata log: %w", err), store.Close())
	}
	q, err := quorum.New(quorum.Config{
		Clock: b.cfg.Clock, Network: b.toControllers(), Events: b.cfg.Events, Holder: b.holder, Store: store, Life: b.life,
		Machine: controller.Config{
			NodeID: set.NodeID, ClusterID: b.identity.ClusterID, Configs: validator{set.Static},
			Entropy: b.cfg.Entropy, Seed: seedOf(b.identity.ClusterID),
			SessionTimeout: set.BrokerSession, HeartbeatInterval: set.BrokerHeartbeat, DisconnectGrace: set.DisconnectGrace, DirectoriesKeepID: directoriesKeepID,
			DefaultPartitions: set.NumPartitions, DefaultReplicationFactor: int16(set.DefaultReplicationFactor),
			RaisedTopics: raisedTopics(b.kinds), FixedTopics: fixedTopics(b.kinds), DeleteTopics: set.DeleteTopics, RebalanceInterval: set.LeaderRebalance,
			Bootstrap: controller.BootstrapFeatures(), Supported: controller.SupportedFeatures(), Restored: b.restoring.Metadata(),
			Tokens: controller.TokenConfig(set.Tokens()), FirstLevel: b.cfg.Tuning.FirstLevel,
			Out: b.cfg.Tuning.Out, AbsentNodes: set.AbsentNodes, Adapts: true,
		},
		Directory: b.identity.Metadata, Incarnation: b.incarnation,
		Endpoints: b.controllerEndpoints(), SnapshotBytes: set.MetadataSnapshotBytes,
		SnapshotInterval: set.MetadataSnapshotInterval, StallLimit: set.DiskStall, ClockDifferenceMax: clockDifferenceMax,
		Alone: bootstrap.Alone(set), Addresses: b.controllerAddresses, Call: prober.Call, Dedicated: !set.IsBroker,
		TrailingLen: b.cfg.Tuning.MetadataTrailingLen, TrailingBytes: b.cfg.Tuning.MetadataTrailingBytes,
		RaftHeartbeat: set.RaftHeartbeat, RaftElection: set.RaftElection, RaftLease: set.RaftLease,
		OnFailure: func(err error) { b.fail(fmt.Errorf("metadata quorum: %w", err)) }, OnTwin: b.onDuplicateNode,
	})
	if err != nil {
		return fmt.Errorf("metadata quorum: %w", err)
	}
	b.quorum = q
	b.auditRecovery(lastTerm)
	if n := q.Voters(); n > 0 && len(set.Voters) > n {
		b.cfg.Events.Emit(VotersPassedOver{Named: len(set.Voters), Voters: n})
	}
	node := api.NodeConfig{NodeID: set.NodeID, Settings: set, LogLevel: b.cfg.LogLevel, Layers: b.layers}
	b.listenerGate.open(api.NewController(node, b.identity.ClusterID, q, b.holder.Load, b.access, b.logins), q)
	return nil
}

// seedOf derives a seed from the cluster ID, so that replica placement differs between clusters.
func seedOf(clusterID string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(clusterID)) // a hash never fails
	return h.Sum64()
}
