package broker

import (
	"cmp"
	"strconv"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/remote/tier/format"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/compact"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
)

// layers returns the configuration layers of a topic in an image, or those of this broker if topic
// is empty.
func (b *Broker) layers(img *metaimage.Image, topic string) config.Layers {
	l := config.Layers{
		Broker:        img.ExplicitConfigs(metaimage.Resource{Type: metaimage.ResourceBroker, Name: strconv.Itoa(int(b.cfg.Settings.NodeID))}),
		DefaultBroker: img.ExplicitConfigs(metaimage.Resource{Type: metaimage.ResourceBroker}),
		Static:        b.cfg.Settings.Static,
	}
	if topic != "" {
		r := metaimage.Resource{Type: metaimage.ResourceTopic, Name: topic}
		l.Topic, l.Derived = img.ExplicitConfigs(r), img.DerivedConfigs(r)
	}
	return l
}

// arrivalShare divides replica.lag.time.max.ms to give the time for which acks=all may wait for a
// follower that is about to join the ISR.
const arrivalShare = 10

// topicConfig resolves a topic's configuration for its local replicas.
func (b *Broker) topicConfig(img *metaimage.Image, topic string) shard.TopicConfig {
	layers := b.layers(img, topic)
	t := tunedTopic(&b.cfg.Tuning, layers, config.ResolveTopic(layers).Retained(layers))
	t.Compact = t.Compact && !t.Tier.Enable // the controller cannot check this broker's log.cleanup.policy
	replicas := 1
	if meta := img.TopicByName(topic); meta != nil {
		if p := meta.Partition(0); p != nil {
			replicas = p.Factor()
		}
	}
	log := seglog.DefaultConfig()
	log.SegmentBytes, log.SegmentMs, log.SegmentJitterMs = t.SegmentBytes, t.SegmentMs, t.SegmentJitterMs
	log.IndexBytes, log.IndexIntervalBytes = t.SegmentIndexBytes, t.IndexIntervalBytes
	log.RetentionMs, log.RetentionBytes = t.RetentionMs, t.RetentionBytes
	log.Delete, log.Compact = t.Delete, t.Compact
	if t.Compact { // only closed segments can be compacted
		log.SegmentMs = min(log.SegmentMs, t.MaxCompactionLagMs)
	}
	if t.Tier.Enable { // only closed segments can leave the disk
		log.SegmentBytes = min(log.SegmentBytes, format.ObjectBytes)
	}
	log.ProducerExpirationMs = config.ProducerIDExpirationMs(layers)
	log.JitterSeed = uint64(b.cfg.Settings.NodeID)
	schema := b.schemaPolicy(img, img.TopicByName(topic))
	return shard.TopicConfig{
		Replica: replica.Config{
			Log: log, Durability: t.Durability, MinISR: t.MinInsync(replicas), FlushMessages: t.FlushMessages, FlushMs: max(t.FlushMs, 1),
			RetentionCheck: b.cfg.Settings.RetentionCheck, LagMax: b.cfg.Settings.ReplicaLagMax, ArrivalMax: b.cfg.Settings.ReplicaLagMax / arrivalShare,
			NeededLag: b.cfg.Settings.NeededReplicaLag,
			Tier:      tierConfig(layers, &t), Out: b.cfg.Tuning.Out,
			ProducerCheck: cmp.Or(b.cfg.Tuning.ProducerCheck, b.cfg.Settings.ProducerCheck),
		},
		AcceptsLoss: t.UncleanLeaderElection,
		WasOS:       b.wasOS(layers),
		Options: logdir.Options{
			Durability:      t.Durability,
			FileDeleteDelay: t.FileDeleteDelay,
			IndexBytes:      t.SegmentIndexBytes,
		},
		Settings: shard.Settings{Policy: policy(&t), Schema: schema, Tiered: t.Tier.Enable, StorePath: b.useStorePath(img, topic), Compacted: t.Compact, Compaction: compact.Config{
			On: t.Compact, DirtyRatio: t.MinCleanableDirtyRatio, LagMin: t.MinCompactionLagMs, LagMax: t.MaxCompactionLagMs,
			DeleteRetention: t.DeleteRetentionMs, SegmentBytes: t.SegmentBytes, IndexBytes: t.SegmentIndexBytes, IndexInterval: t.IndexIntervalBytes,
		}},
	}
}

// policy returns the validation rules for batches produced to a topic.
func policy(t *config.Topic) batch.Policy {
	p := batch.Policy{
		MaxMessageBytes: t.MaxMessageBytes, MaxSegmentBytes: int(t.SegmentBytes),
		MaxRecordBytes: t.MaxDecompressedMessageBytes, Compacted: t.Compact,
		BeforeMaxMs: t.TimestampBeforeMaxMs, AfterMaxMs: t.TimestampAfterMaxMs, TrustCompressed: t.TrustCompressed,
	}
	if t.LogAppendTime {
		p.TimestampType = batch.LogAppendTime
	}
	if t.Compression != config.CompressionProducer {
		p.Recompress = true
		p.Target.Codec = batch.Codec(t.Compression)
		switch p.Target.Codec {
		case batch.CodecGzip:
			p.Target.Level = t.GzipLevel
		case batch.CodecLZ4:
			p.Target.Level = t.LZ4Level
		case batch.CodecZstd:
			p.Target.Level = t.ZstdLevel
		}
	}
	return p
}
