package config

import (
	"time"

	"github.com/moldau/moldau/internal/protocol/backupapi"
)

// RetentionPausedProperty is the property that a restore sets, so that retention does not delete
// the restored records.
const RetentionPausedProperty = "moldau.retention.paused"

func backupEntries() []Entry {
	return []Entry{
		{Name: "moldau.backup.enable", Type: Boolean, Scope: ScopeBroker, Default: value("false"), Importance: Medium,
			Doc: "Whether the cluster continuously writes backups to moldau.store.url. Backups are enabled while any broker has declared true. A broker keeps its last declaration if the property is removed, so set it to false on all brokers to disable backups."},
		{Name: "moldau.backup.interval.ms", Type: Int, Scope: ScopeBroker, Default: value("10000"), Valid: atLeast{100}, Importance: Medium,
			Doc: "The interval between restore points. A restore loses the writes of at most this interval plus the duration of one upload. The cluster uses the lowest value of the brokers that enable backups."},
		{Name: "moldau.backup.hold.ms", Type: Int, Scope: ScopeBroker, Default: value("20"), Valid: between{1, 1000}, Importance: Low,
			Doc: "The initial limit on the time for which brokers delay acknowledgements while they agree on a restore point. If that is too short, the limit doubles up to one second."},
		{Name: "moldau.backup.retention.ms", Type: Long, Scope: ScopeBroker, Default: value("86400000"), Valid: atLeast{1000}, Importance: Medium,
			Doc: "How long restore points are kept. The newest whole restore point is always kept. The cluster uses the highest value of the brokers that enable backups."},
		{Name: "moldau.backup.verify.interval.ms", Type: Int, Scope: ScopeBroker, Default: value("600000"), Valid: atLeast{100}, Importance: Low,
			Doc: "The interval at which the backup coordinator verifies the newest restore point, some older ones and the master key."},
		{Name: "moldau.backup.verify.bytes", Type: Long, Scope: ScopeBroker, Default: value("67108864"), Valid: atLeast{0}, Importance: Low,
			Doc: "The size of the random sample of records that each regular verification downloads from the newest restore point, and from one older one. With 0, it only reads the index and checks that the objects exist."},
		{Name: RetentionPausedProperty, Type: Boolean, Scope: ScopeBroker, Default: value("false"), Dynamic: Cluster, Importance: Low,
			Doc: "Whether retention.ms and retention.bytes are suspended for all topics. A restore sets it as the cluster-wide default."},
		{Name: backupapi.DrillProperty, Type: Boolean, Scope: ScopeBroker, Default: value("false"), Dynamic: Cluster, Importance: Low,
			Doc: "Whether the cluster is a restored copy of a cluster that may still be running. A restore sets it as the cluster-wide default. Connect then pauses the restored connectors once, and standalone connectors, mirrors and MirrorMaker flows do not start."},
	}
}

// Backup holds the moldau.backup.* properties.
type Backup struct {
	Enabled        bool
	Interval, Hold time.Duration
	RetentionMs    int64
	// Declared reports that moldau.backup.enable is set, to either value.
	Declared       bool
	VerifyInterval time.Duration
	VerifyBytes    int64
}

// ResolveBackup computes the configuration of backups from the broker's layers.
func ResolveBackup(l Layers) Backup {
	v := func(name string) Value { return l.effective(table.byBroker["moldau.backup."+name]).Value }
	enable := l.effective(table.byBroker["moldau.backup.enable"])
	return Backup{
		Enabled: enable.Bool, Declared: enable.origin != OriginDefault,
		Interval: millis(v("interval.ms").Int), Hold: millis(v("hold.ms").Int), RetentionMs: v("retention.ms").Int,
		VerifyInterval: millis(v("verify.interval.ms").Int), VerifyBytes: v("verify.bytes").Int,
	}
}

// RetentionPaused returns moldau.retention.paused from the broker's or a topic's layers.
func RetentionPaused(l Layers) bool {
	return l.effective(table.byBroker[RetentionPausedProperty]).Bool
}

// Retained returns a topic's configuration without its retention limits if retention is paused,
// or if the topic is a mirror topic, whose log start offset follows its source.
func (t Topic) Retained(l Layers) Topic {
	if RetentionPaused(l) || l.mirrored() {
		t.RetentionMs, t.RetentionBytes = -1, -1
	}
	return t
}
