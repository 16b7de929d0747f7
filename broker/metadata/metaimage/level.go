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
// Each release has one level, and the level never decreases. The cluster reaches LevelOldest once all
// brokers and voters support it, and higher levels when an operator finalizes the upgrade (ADR 0074).
// Code checks the level before it does anything that the previous release would not understand:
//
//	if img.Level() >= clusterlevel.Version06 { ... }
type Level int16

const (
	// LevelNone is the level of a cluster of version 0.1.0, which has no levels.
	LevelNone Level = 0
	// LevelEntries is the first level whose metadata has entries, roots and Kafka's protocol features.
	LevelEntries Level = 2
	// LevelOldest is the lowest level at which a node serves clients. Only the start of a node and the
	// offline commands meet lower levels, so other code does not check for them.
	LevelOldest Level = clusterlevel.AutomaticMax
	// LevelNewest is the highest level that this binary supports.
	LevelNewest Level = clusterlevel.Newest
)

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

// Outdated reports whether the cluster has not reached LevelOldest. Its nodes may then run older
// releases, so this binary stores nothing except what keeps those nodes running and raises the level.
func (m *Image) Outdated() bool { return m.level < LevelOldest }

// LevelOf returns the highest cluster level in the features of a registration.
func LevelOf[F metarecord.BrokerFeature | metarecord.ControllerFeature](features []F) Level {
	for _, listed := range features {
		if f := metarecord.BrokerFeature(listed); f.Name == FeatureLevels {
			return Level(f.MaxSupportedVersion)
		}
	}
	return LevelNone
}

// NodesBelow names the brokers and controllers that do not support a level. A stopped node counts
// with its last registration.
func (m *Image) NodesBelow(level Level) (names []string) {
	for id, b := range m.Brokers() {
		if LevelOf(b.Features) < level {
			names = append(names, fmt.Sprint("broker ", id))
		}
	}
	for id, c := range m.Controllers() {
		if LevelOf(c.Features) < level {
			names = append(names, fmt.Sprint("controller ", id))
		}
	}
	return names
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
