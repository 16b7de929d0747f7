package broker

import (
	"fmt"

	"github.com/moldau/moldau/broker/cluster/uplink"
	"github.com/moldau/moldau/broker/partition/fetcher"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/policy/quota"
)

// startFetcher starts the fetcher for follower replicas.
func (b *Broker) startFetcher() error {
	set := b.cfg.Settings
	f, err := fetcher.New(fetcher.Config{
		NodeID: set.NodeID, Clock: b.cfg.Clock, Network: b.toBrokers(), Entropy: b.cfg.Entropy, Events: b.cfg.Events,
		Listener: set.InterBroker, BrokerEpoch: b.uplink.BrokerEpoch, WaitMax: set.ReplicaFetchWaitMax,
		MinBytes: int32(set.ReplicaFetchMinBytes), PartitionBytes: int32(set.ReplicaFetchMaxBytes),
		AnswerBytes: int32(set.ReplicaFetchResponseMaxBytes), BackoffMax: set.ReplicaFetchBackoff,
		WindowBytes: int32(set.ReplicaStreamWindowBytes), Timeout: set.ReplicaSocketTimeout, Throttle: b.newThrottle(quota.Follower), ArrivalMax: b.unthrottledLag(), Life: b.life,
		Relay: b.relay, Mixed: set.Mixed,
		Memory: fetcher.Memory{
			Bytes: b.memory.followers, Directories: len(set.LogDirs),
			AnswerSet: set.Static["replica.fetch.response.max.bytes"] != "",
			WindowSet: set.Static["moldau.replica.stream.window.bytes"] != "",
		},
	})
	if err != nil {
		return fmt.Errorf("start the replica fetcher: %w", err)
	}
	b.fetcher = f
	return nil
}

// proposals sends ISR changes to the controller.
type proposals struct{ uplink *uplink.Uplink }

// Propose implements shard.ISRs.
func (p proposals) Propose(list []shard.Proposed) {
	out := make([]uplink.Alteration, len(list))
	for i := range list {
		out[i] = uplink.Alteration{Proposal: list[i].Proposal, Done: list[i].Handle}
	}
	p.uplink.Alter(out)
}
