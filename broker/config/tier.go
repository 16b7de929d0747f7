package config

import (
	"fmt"
	"time"
)

// inherit is the value of a local retention limit that equals the total limit.
const inherit = -2

// TopicTier is the effective tiered storage configuration of a topic. In the limits and lags, -1
// means unlimited.
type TopicTier struct {
	Enable          bool // remote.storage.enable
	CopyDisable     bool // remote.log.copy.disable
	DeleteOnDisable bool // remote.log.delete.on.disable

	LocalRetentionMs    int64 // local.retention.ms
	LocalRetentionBytes int64 // local.retention.bytes
	CopyLagMs           int64 // remote.copy.lag.ms
	CopyLagBytes        int64 // remote.copy.lag.bytes
}

func resolveTopicTier(r reader) TopicTier {
	or := func(name string, special, fallback int64) int64 {
		if v := r.int(name); v != special {
			return v
		}
		return max(fallback, -1)
	}
	t := TopicTier{
		Enable:              r.value("remote.storage.enable").Bool,
		CopyDisable:         r.value("remote.log.copy.disable").Bool,
		DeleteOnDisable:     r.value("remote.log.delete.on.disable").Bool,
		LocalRetentionMs:    or("local.retention.ms", inherit, r.int("retention.ms")),
		LocalRetentionBytes: or("local.retention.bytes", inherit, r.int("retention.bytes")),
	}
	t.CopyLagMs = or("remote.copy.lag.ms", -1, t.LocalRetentionMs)
	t.CopyLagBytes = or("remote.copy.lag.bytes", -1, t.LocalRetentionBytes)
	return t
}

// tierProblem returns Kafka's message if the tiered storage properties of a topic conflict, or "".
func tierProblem(l Layers, t *Topic) string {
	if !t.Tier.Enable {
		return ""
	}
	if system := l.effective(table.byBroker["remote.log.storage.system.enable"]); !system.Bool && system.origin != OriginDefault {
		return "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log storage."
	}
	if t.Compact {
		return "Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an empty list."
	}
	for _, x := range [...]struct {
		unit              string
		total, local, lag int64
	}{
		{"bytes", t.RetentionBytes, t.Tier.LocalRetentionBytes, t.Tier.CopyLagBytes},
		{"ms", t.RetentionMs, t.Tier.LocalRetentionMs, t.Tier.CopyLagMs},
	} {
		invalid := fmt.Sprintf("Invalid value %d for configuration local.retention.%s: ", x.local, x.unit)
		switch {
		case x.total >= 0 && x.local == -1:
			return invalid + fmt.Sprintf("Value must not be -1 as retention.%s value is set as %d.", x.unit, x.total)
		case x.total >= 0 && x.local > x.total:
			return invalid + fmt.Sprintf("Value must not be more than retention.%s property value: %d", x.unit, x.total)
		case x.local >= 0 && x.lag > x.local:
			return fmt.Sprintf("Invalid value %d for configuration remote.copy.lag.%s: Value must not exceed local.retention.%[2]s (effective value: %d)", x.lag, x.unit, x.local)
		case t.Tier.CopyDisable && x.local != x.total:
			return fmt.Sprintf("When `remote.log.copy.disable` is set to true, the `local.retention.%s` and `retention.%[1]s` must be set to the identical value "+
				"because there will be no more logs copied to the remote storage.", x.unit)
		}
	}
	return ""
}

// Tier is the effective tiered storage configuration of a broker.
type Tier struct {
	Required            bool          // remote.log.storage.system.enable
	Replacement         bool          // moldau.store.replacement.enable
	CacheBytes          int64         // moldau.tier.cache.bytes
	UploadAfter         time.Duration // moldau.tier.upload.ms
	FetchWait           time.Duration // remote.fetch.max.wait.ms
	SearchTimeout       time.Duration // remote.list.offsets.request.timeout.ms
	CopyBytesPerSecond  int64         // remote.log.manager.copy.max.bytes.per.second
	FetchBytesPerSecond int64         // remote.log.manager.fetch.max.bytes.per.second
	FollowFromTier      bool          // follower.fetch.last.tiered.offset.enable
}

// ResolveTier computes a broker's tiered storage configuration.
func ResolveTier(l Layers) Tier {
	v := func(name string) Value { return l.effective(table.byBroker[name]).Value }
	return Tier{
		Required:            v("remote.log.storage.system.enable").Bool,
		Replacement:         v("moldau.store.replacement.enable").Bool,
		CacheBytes:          v("moldau.tier.cache.bytes").Int,
		UploadAfter:         millis(v("moldau.tier.upload.ms").Int),
		FetchWait:           millis(v("remote.fetch.max.wait.ms").Int),
		SearchTimeout:       millis(v("remote.list.offsets.request.timeout.ms").Int),
		CopyBytesPerSecond:  v("remote.log.manager.copy.max.bytes.per.second").Int,
		FetchBytesPerSecond: v("remote.log.manager.fetch.max.bytes.per.second").Int,
		FollowFromTier:      v("follower.fetch.last.tiered.offset.enable").Bool,
	}
}
