package broker

import (
	"time"

	"github.com/moldau/moldau/broker/internal/status"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// Kafka's broker states.
const (
	stateStarting = 1
	stateRunning  = 3
	stateStopping = 6
)

// Snapshot fills s with the node's metrics, except for the version of the binary. It may be called
// at any time. Until Ready is closed, it sets only the broker state.
func (b *Broker) Snapshot(s *observe.Snapshot) {
	s.BrokerState = stateStarting
	select {
	case <-b.ready:
	default:
		return
	}
	s.BrokerState = stateRunning
	select {
	case <-b.stop:
		s.BrokerState = stateStopping
	default:
	}
	img := b.holder.Load()
	if manager := b.manager.Load(); manager != nil {
		img = manager.Image()
		b.snapshotBroker(s, manager, img)
	}
	s.ImageOffset = img.Offset()
	s.Waits = b.waits.Waits()
	s.DelegationTokens = img.TokenCount()
	for _, c := range b.logins.Counts() {
		s.Authentications = append(s.Authentications, observe.Authentications(c))
	}
	b.snapshotEncryption(&s.Encryption)
	status.Requests(s, status.Server{Running: b.server.Load(), MemoryBytes: b.memory.requests},
		status.Server{Running: b.controller, MemoryBytes: controllerMemoryBytes}, b.cfg.Clock)
	if b.quorum != nil {
		status.Controller(s, b.cfg.Settings.NodeID, b.quorum, img, b.cfg.Clock)
	}
}

// snapshotBroker adds the metrics of the broker role.
func (b *Broker) snapshotBroker(s *observe.Snapshot, manager *shard.Manager, img *metaimage.Image) {
	status.Dirs(s, b.allDirs())
	status.Cleaner(&s.Cleaner, b.cleaner.Load(), b.cfg.Clock)
	s.Host = b.host()
	status.Replicas{
		NodeID: b.cfg.Settings.NodeID, Clock: b.cfg.Clock, Manager: manager, Layers: b.layers, Directory: b.dirByID,
	}.Snapshot(s, img)
	status.Groups(s, manager)
	s.Groups = b.lag.Request()
	b.snapshotReplication(s)
	b.snapshotBackup(&s.Backup, img)
	b.snapshotRepair(&s.Repair)
	status.Tenants(s, &b.tenants, img)
	status.Tier(s, b.tier)
	s.StorePath = status.StorePath(b.relay, b.handler.Stats(), manager.Image, &b.smallBatches, b.cfg.Clock.Mono())
	s.Schemas = b.validation.Reports()
	status.Clients(&s.Clients, b.handler.WithClientMetrics, b.cfg.Clock.Mono())
	s.FetchSessions = b.handler.FetchSessions()
	s.Shares = status.Shares(b.handler.Shares().Stats())
	s.ShareStalls = status.ShareStalls(b.handler.Shares())
	status.Topics(s, b.handler.Stats(), manager.Image)
}

// Usage returns the broker's counters for the console's charts. It is much cheaper than Snapshot. It
// returns no counters until Ready is closed, or if the node is only a controller.
func (b *Broker) Usage() healthapi.Usage {
	select {
	case <-b.ready:
	default:
		return healthapi.Usage{}
	}
	manager := b.manager.Load()
	if manager == nil {
		return healthapi.Usage{}
	}
	u := status.Usage(b.server.Load(), b.handler.Stats(), b.allDirs(), manager.Image, b.cfg.Clock.Mono())
	u.LagRecords = float64(b.fetcher.Stats().MaxLag)
	if b.relay != nil {
		u.Broker.StoreRequests = b.relay.Requests()
	}
	u.Broker.Changes = b.configChanges.Update(manager.Image())
	return u
}

func (b *Broker) snapshotReplication(s *observe.Snapshot) {
	f := b.fetcher.Stats()
	s.Replication = observe.Replication{
		BytesIn: f.BytesIn, BytesStreamed: f.Streamed, BytesOut: b.handler.Stats().ReplicationBytesOut.Load(), MaxLag: f.MaxLag,
		FailedPartitions: f.Failed, CorruptAnswers: f.Corrupt, DisconnectedLeaders: f.Disconnected,
		Shrinks: b.isrShrinks.Load(), Expands: b.isrExpands.Load(), RefusedISRs: b.uplink.RefusedAlterations(),
	}
}

// measureLag measures the lag of groups for Snapshot until the node stops.
func (b *Broker) measureLag() {
	b.lag.Run(status.LagConfig{
		Clock: b.cfg.Clock, Manager: b.manager.Load(), ShareOffsets: b.handler.ShareOffsets, Send: b.courier.Send,
		Interval: b.cfg.Tuning.GroupsEvery, Stop: b.stop,
	})
}

// LagMeasuredWithin reports whether the consumer lag in a Snapshot is at most age old. A broker measures
// lag only on demand, and each call requests a measurement.
func (b *Broker) LagMeasuredWithin(age time.Duration) bool {
	return b.lag.Within(b.cfg.Clock.Mono(), age)
}
