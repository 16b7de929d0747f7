package broker

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/coordinator/group"
	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/coordinator/txn"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/broker/remote/backup/catalog"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/internal/simhook/tune"
)

// coordinatorKinds returns the kinds of coordinators that a node with these settings runs. A
// coordinator calls fail if the settings are invalid for it. fencedBelow returns
// txn.Config.FencedBelow.
func coordinatorKinds(set *config.Broker, tuning *tune.Params, fencedBelow func() int64, fail func(error)) coord.Kinds {
	return coord.Kinds{groupKind(set, tuning, fail), transactionKind(set, tuning, fencedBelow, fail),
		shareKind(&set.ShareCoordinator, set.Mixed)}
}

// shareKind describes the share coordinators.
func shareKind(set *config.ShareCoordinator, mixed bool) *coord.Kind {
	// This topic inherits the node's moldau.durability, like the topics whose delivery it tracks.
	configs := [][2]string{{"cleanup.policy", "compact"}, {"compression.type", "producer"}, {"segment.bytes", strconv.Itoa(set.SegmentBytes)}}
	if set.MinISR > 0 {
		configs = append(configs, [2]string{"min.insync.replicas", strconv.Itoa(set.MinISR)})
	}
	return &coord.Kind{
		Topic: state.TopicName, KeyType: kafka.CoordinatorShare, Partitions: set.Partitions,
		ReplicationFactor: int16(max(set.ReplicationFactor, 0)), FactorSetting: "share.coordinator.state.topic.replication.factor",
		Configs: configs, Loses: "share groups would lose their acknowledgements",
		LoadBytes: set.LoadBytes, CommitTimeout: set.WriteTimeout, Codec: batch.Codec(set.Compression),
		Refuse: state.Refuse,
		New: func() coord.Machine {
			m := state.New()
			m.Mixed = mixed
			return m
		},
	}
}

// transactionKind describes the transaction coordinators.
func transactionKind(set *config.Broker, tuning *tune.Params, fencedBelow func() int64, fail func(error)) *coord.Kind {
	// This topic does not inherit the node's moldau.durability, because it decides the transactions
	// of all topics, including those with sync durability.
	configs := internalConfigs("uncompressed", set.TransactionSegmentBytes, set.TransactionDurability)
	if set.TransactionMinISR > 0 {
		configs = append(configs, [2]string{"min.insync.replicas", strconv.Itoa(set.TransactionMinISR)})
	}
	return &coord.Kind{
		Topic: kafka.TransactionsTopicName, KeyType: kafka.CoordinatorTxn, Partitions: set.TransactionPartitions,
		ReplicationFactor: int16(max(set.TransactionReplicationFactor, 0)), FactorSetting: "transaction.state.log.replication.factor",
		Configs: configs, Loses: "producers would lose their transactions",
		LoadBytes: set.TransactionLoadBytes, CommitTimeout: set.OffsetsCommitTimeout, Refuse: txn.Refuse,
		New: func() coord.Machine {
			cfg := txn.Config{
				TimeoutMax: set.TransactionTimeoutMax, IDExpiration: set.TransactionalIDExpiration, ExpirationCheck: set.TransactionalIDCheck,
				EpochLast: cmp.Or(tuning.ProducerEpochLast, txn.DefaultConfig().EpochLast), FencedBelow: fencedBelow(),
			}
			m, err := txn.New(cfg)
			if err != nil {
				fail(fmt.Errorf("transactions: %w", err))
				m, _ = txn.New(txn.DefaultConfig()) // a placeholder until the node has stopped
			}
			return m
		},
	}
}

// groupKind describes the group coordinators.
func groupKind(set *config.Broker, tuning *tune.Params, fail func(error)) *coord.Kind {
	compression := "producer"
	if set.OffsetsTopicCompression > config.CompressionNone {
		compression = [...]string{"", "gzip", "snappy", "lz4", "zstd"}[set.OffsetsTopicCompression]
	}
	return &coord.Kind{
		Topic: kafka.OffsetsTopicName, KeyType: kafka.CoordinatorGroup, Partitions: set.OffsetsTopicPartitions,
		ReplicationFactor: int16(max(set.OffsetsTopicReplicationFactor, 0)), FactorSetting: "offsets.topic.replication.factor",
		Configs: internalConfigs(compression, set.OffsetsTopicSegmentBytes, kafka.DurabilitySync), Loses: "groups would lose their offsets",
		LoadBytes: set.OffsetsLoadBytes, CommitTimeout: set.OffsetsCommitTimeout, Codec: batch.Codec(set.OffsetsTopicCompression),
		New: func() coord.Machine { return newGroups(set, tuning, fail) }, Refuse: group.Refuse, Properties: set.Static,
	}
}

func newGroups(set *config.Broker, tuning *tune.Params, fail func(error)) coord.Machine {
	m, err := group.New(group.Config{
		NodeID:            set.NodeID,
		SessionTimeoutMin: set.GroupMinSession, SessionTimeoutMax: set.GroupMaxSession,
		InitialRebalanceDelay: set.GroupInitialRebalanceDelay, MaxSize: set.GroupMaxSize,
		OffsetMetadataMaxBytes: set.OffsetMetadataMaxBytes, OffsetsRetention: cmp.Or(tuning.OffsetsRetention, set.OffsetsRetention),
		OffsetsRetentionCheckInterval: set.OffsetsRetentionCheck, Compression: batch.Codec(set.OffsetsTopicCompression),
	})
	if err != nil {
		fail(fmt.Errorf("consumer groups: %w", err))
		m, _ = group.New(group.DefaultConfig()) // a placeholder until the node has stopped
	}
	return m
}

// internalConfigs returns the configuration shared by all coordinator state topics.
func internalConfigs(compression string, segmentBytes int, durability kafka.Durability) [][2]string {
	return [][2]string{
		{"cleanup.policy", "compact"},
		{"compression.type", compression},
		{"segment.bytes", strconv.Itoa(segmentBytes)},
		{"moldau.durability", durability.String()},
	}
}

// raisedTopics returns the internal topics without a configured replication factor. Their
// replication factor grows as brokers join.
func raisedTopics(kinds coord.Kinds) []string {
	var names []string
	for _, k := range kinds {
		if k.ReplicationFactor == 0 {
			names = append(names, k.Topic)
		}
	}
	return names
}

// fixedTopics returns the topics whose partition count cannot grow, each with a description of what
// would be lost.
func fixedTopics(kinds coord.Kinds) map[string]string {
	fixed := make(map[string]string, len(kinds))
	for _, k := range kinds {
		fixed[k.Topic] = k.Loses
	}
	return fixed
}

// producersFencedBelow returns txn.Config.FencedBelow.
func (b *Broker) producersFencedBelow() int64 {
	origin, _ := catalog.OriginOf(b.holder.Load())
	return origin.FencedBelow
}
