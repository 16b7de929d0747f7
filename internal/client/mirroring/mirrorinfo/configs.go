package mirrorinfo

import "github.com/moldau/moldau/internal/protocol/schemaapi"

// CopiedConfigs returns the topic properties that a mirror copies, and therefore owns until the promotion.
// The others, such as those of tiered storage and replication throttles, describe one cluster.
func CopiedConfigs() []string {
	kafka := append(EssentialConfigs(), "compression.type", "compression.gzip.level", "compression.lz4.level", "compression.zstd.level", "flush.messages", "flush.ms",
		"index.interval.bytes", "max.compaction.lag.ms", "message.timestamp.after.max.ms", "message.timestamp.before.max.ms", "min.cleanable.dirty.ratio",
		"min.insync.replicas", "segment.bytes", "segment.index.bytes", "segment.jitter.ms", "segment.ms", "unclean.leader.election.enable")
	return append(kafka, schemaapi.Properties()...)
}

// EssentialConfigs returns the properties that decide which records a topic keeps and accepts. They are
// copied even if they come from the source's defaults, because the target's defaults may differ.
func EssentialConfigs() []string {
	return []string{"cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms", "message.timestamp.type", "max.message.bytes"}
}
