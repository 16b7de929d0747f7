package metaimage

import (
	"fmt"

	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
)

// Level is the cluster level: it identifies the Moldau features that every node supports (ADR
// 0031). Kafka's metadata.version defines only which records all nodes can read, not how they act
// on them.
//
// Each release has one level. The cluster reaches levels 1 and 2 once all brokers and voters support
// them, and higher levels when an operator finalizes the upgrade (ADR 0074). The level never
// decreases. Code checks it before it does anything that an older release would not understand:
//
//	if img.Level() >= metaimage.LevelCompaction { ... }
type Level int16

// LevelNone is the level of a cluster that may contain nodes of version 0.1.0, which has no
// levels.
const LevelNone Level = 0

// The levels of the releases. A new feature uses the level of the release that will first contain it.
const (
	version02 Level = 1
	version03 Level = 2
	version04 Level = clusterlevel.Version04
	version05 Level = clusterlevel.Version05
)

// The features that a level enables, each with its own name.
const (
	// LevelGroupHash allows assigning groups to __consumer_offsets partitions as Kafka does.
	LevelGroupHash = version02
	// LevelCompaction allows batches whose last records have been removed. A follower's log may end
	// in the middle of such a batch.
	LevelCompaction = version02
	// LevelSecurity allows ACLs, credentials and quotas, which every node must enforce.
	LevelSecurity = version02
	// LevelTransactions allows transaction markers in logs and the topic __transaction_state.
	LevelTransactions = version02

	// LevelGroupProtocols allows consumer, share and streams groups, their records in the internal
	// topics, and group and client metrics configurations.
	LevelGroupProtocols = version03
	// LevelDelegationTokens allows delegation tokens, which every broker must accept.
	LevelDelegationTokens = version03
	// LevelTenants allows tenants and topic policies, which every node must enforce.
	LevelTenants = version03
	// LevelEncryption allows a key ring and sealed batches, which every broker must decrypt.
	LevelEncryption = version03
	// LevelStore allows entries and roots, and therefore logs whose oldest records are only in the
	// object store.
	LevelStore = version03
	// LevelMirrors allows mirror topics, which every leader must keep read-only, and the marker that
	// resets producer state.
	LevelMirrors = version03

	// LevelBackupPolicy is supported by the brokers that declare their backup policy in the metadata.
	// Older brokers ignore those entries, so the cluster need not have this level.
	LevelBackupPolicy = version04
	// LevelCleanedOffsets is supported by the brokers that report how far they have compacted their
	// logs. Older brokers are not asked, so the cluster need not have this level.
	LevelCleanedOffsets = version04
	// LevelUserGroups allows ACLs for user groups. An older controller would ignore the groups of a
	// forwarded request.
	LevelUserGroups = version04
	// LevelReplicaTargets allows the topic property with which the controller raises a replication factor.
	LevelReplicaTargets = version04
	// LevelStateTopics allows the entries that name the state topics of services. They would prevent an
	// export by an older release.
	LevelStateTopics = version04
	// LevelSchemaValidation allows the topic properties of schema validation, which every leader must enforce.
	LevelSchemaValidation = version04
	// LevelRecoveries is supported by the brokers that exit when they learn of a recovery of the quorum.
	LevelRecoveries = version04
	// LevelTopicRestores is supported by the brokers that hide an unfinished restore from consumers.
	LevelTopicRestores = version04

	// LevelSchemaContext allows the topic property for the context of schema validation, which an older
	// controller does not know.
	LevelSchemaContext = version05
	// LevelHistoryID allows the random part of a history ID, which every node must compare.
	LevelHistoryID = version05
	// LevelDemotion allows the demotion of a slow broker, which an older leader would add to the ISR again.
	LevelDemotion = version05
	// LevelZones allows the topic properties that reduce the traffic between racks, which an older node ignores.
	LevelZones = version05
)

// LevelNewest is the highest level that this binary supports.
const LevelNewest = version05

// FeatureLevels is the feature name under which brokers and controllers register their supported
// levels. A registration without it comes from a release that has no levels.
const FeatureLevels = clusterlevel.Feature

// MetadataVersion returns the metadata.version that goes with a level. It is higher than that of
// version 0.1.0, so that a node without levels also detects that it cannot join.
func (l Level) MetadataVersion() int16 {
	if l == LevelNone {
		return 30 // 4.3-IV0
	}
	return 33 // 4.4-IV2
}

// Record returns the record that sets the cluster level and metadata.version.
func (l Level) Record(metadataVersion int16) *metarecord.FeatureLevel {
	return &metarecord.FeatureLevel{
		Name:            FeatureMetadataVersion,
		FeatureLevel:    metadataVersion,
		Level:           int16(l),
		RequiredVersion: clusterlevel.RequiredVersion(int16(l)),
	}
}

// Level returns the cluster level.
func (m *Image) Level() Level { return m.level }

// Level returns the highest cluster level that the broker supports.
func (b *Broker) Level() Level {
	for _, f := range b.Features {
		if f.Name == FeatureLevels {
			return Level(f.MaxSupportedVersion)
		}
	}
	return LevelNone
}

// applyLevel applies the cluster level in a metadata.version record.
func (e *editor) applyLevel(r *metarecord.FeatureLevel) error {
	level := Level(r.Level)
	if level > LevelNewest {
		required := "a newer moldau"
		if r.RequiredVersion != "" {
			required = "moldau " + r.RequiredVersion + " or later"
		}
		return fmt.Errorf("the cluster's level is %d, but this binary supports levels up to %d: start %s: %w",
			level, LevelNewest, required, metarecord.ErrTooNew)
	}
	e.c.level = max(e.c.level, level)
	return nil
}
