package broker

import (
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
)

// isStaleDir reports whether a log directory is a copy from before this broker's last start, or was
// unavailable during that run. Such a directory records the clean shutdown of an incarnation older
// than the registered one (KIP-966), and the registered one is not the current process. A clean
// shutdown newer than the registration is not the directory's fault: it means that the metadata was
// restored from a backup. Once the replicas are open, the state at startup no longer matters.
func (b *Broker) isStaleDir(img *metaimage.Image, d *logdir.Dir) bool {
	me, stopped := img.Broker(b.cfg.Settings.NodeID), d.PreviousBrokerEpoch()
	another := me != nil && me.IncarnationID != b.incarnation
	return b.manager.Load() == nil && another && stopped >= 0 && stopped < me.BrokerEpoch
}

// truncateUngranted truncates records whose leader epoch was never granted according to the loaded
// metadata. The proof in the registration depends on it.
func (b *Broker) truncateUngranted() error {
	img := b.holder.Load()
	for _, d := range b.dirs {
		for _, r := range d.Recovered() {
			part := img.Partition(r.ID)
			if r.Err != nil || part == nil || !part.HasReplica(b.cfg.Settings.NodeID) {
				continue
			}
			if err := d.CutUngranted(r.ID, part.LeaderEpoch); err != nil && d.Err() == nil {
				return fmt.Errorf("partition %s-%d has a leader epoch that the controller never granted: %w", r.Topic, r.ID.Partition, err)
			}
		}
	}
	return nil
}

// proof reports the results of recovery (see "After a crash" in docs/replication.md) and the log end offsets.
// Partitions in offline or stale directories are damaged.
func (b *Broker) proof() metarecord.Proof {
	img := b.holder.Load()
	hosted := func(id kafka.TopicPartition) bool {
		part := img.Partition(id)
		return part != nil && part.HasReplica(b.cfg.Settings.NodeID)
	}
	var p metarecord.Proof
	ends := make(map[kafka.TopicPartition]metarecord.PartitionEnd)
	for _, e := range b.logEnds(img) {
		if id := (kafka.TopicPartition{Topic: e.TopicID, Partition: e.PartitionID}); hosted(id) {
			p.Ends = append(p.Ends, e)
			ends[id] = e
		}
	}
	seen := make(map[kafka.TopicPartition]bool)
	durabilities := make(map[kafka.UUID]kafka.Durability)
	durabilityOf := func(topic kafka.UUID) kafka.Durability {
		if b.downloaded || b.imported.Imported && b.manager.Load() == nil { // all logs have been synced
			return kafka.DurabilitySync
		}
		d, known := durabilities[topic]
		if !known {
			cfg := b.topicConfig(img, img.Topic(topic).Name)
			d = cfg.Options.Durability
			if cfg.WasOS {
				d = kafka.DurabilityOS
			}
			durabilities[topic] = d
		}
		return d
	}
	for _, l := range b.foundLogs(img) {
		seen[l.ID] = true
		nothing := metarecord.End(l.ID, -1, -1)
		standing := seglog.Classify(durabilityOf(l.ID.Topic), l.State.Evidence)
		if b.isStaleDir(img, l.dir) {
			standing = seglog.Damaged
		}
		switch standing {
		case seglog.Doubtful:
			end, known := ends[l.ID]
			if !known {
				end = nothing
			}
			p.Doubtful = append(p.Doubtful, end)
		case seglog.Damaged:
			p.Damaged = append(p.Damaged, nothing)
		case seglog.Intact:
		}
	}
	b.addMissing(img, seen, durabilityOf, &p)
	return p
}

// foundLog is a log that recovery found.
type foundLog struct {
	dir *logdir.Dir
	logdir.Recovered
}

// foundLogs returns the recovered logs of the replicas that img assigns to this broker. If a
// replica has several logs, only the one in use is returned. The others reveal nothing about the
// replica.
func (b *Broker) foundLogs(img *metaimage.Image) (logs []foundLog) {
	node := b.cfg.Settings.NodeID
	copies := make(map[kafka.TopicPartition][]*logdir.Dir)
	for _, d := range b.dirs {
		for _, r := range d.Recovered() {
			if part := img.Partition(r.ID); r.Err == nil && part != nil && part.HasReplica(node) {
				logs = append(logs, foundLog{d, r})
				copies[r.ID] = append(copies[r.ID], d)
			}
		}
	}
	return slices.DeleteFunc(logs, func(l foundLog) bool {
		assigned := img.Partition(l.ID).DirectoryOf(node)
		return shard.CopyOf(l.Topic, l.ID, assigned, b.dirByID(assigned), copies[l.ID]) != l.dir
	})
}

// logEnds returns the ends of this node's logs. It uses the results of recovery until the replicas
// are open, and the current ends after that, because a broker may have to register again weeks
// later.
func (b *Broker) logEnds(img *metaimage.Image) (ends []metarecord.PartitionEnd) {
	manager := b.manager.Load()
	if manager != nil && !manager.Image().Empty() {
		return manager.Ends()
	}
	for _, l := range b.foundLogs(img) {
		ends = append(ends, metarecord.End(l.ID, l.State.Evidence.LastEpoch, l.State.Evidence.End))
	}
	return ends
}

// addMissing adds the missing replicas to the proof. A replica is missing if its log directory is
// offline, if its partition directory has disappeared although records were synced in it, or if
// that directory no longer identifies its partition. Any other replica without a partition
// directory in an online log directory was never written to, because a partition directory is
// durable before its first record. For a topic with `os` durability, that holds only after a clean
// shutdown. It never holds for a stale log directory.
func (b *Broker) addMissing(img *metaimage.Image, seen map[kafka.TopicPartition]bool, durabilityOf func(topic kafka.UUID) kafka.Durability, p *metarecord.Proof) {
	node := b.cfg.Settings.NodeID
	for _, t := range img.Topics() {
		for index, part := range t.Partitions() {
			id := kafka.TopicPartition{Topic: t.ID, Partition: index}
			dir := part.DirectoryOf(node)
			if !part.HasReplica(node) || seen[id] {
				continue
			}
			if b.imported.Unclean && b.manager.Load() == nil { // Kafka does not sync new partition directories
				p.Doubtful = append(p.Doubtful, metarecord.End(id, -1, -1))
			}
			if dir == kafka.DirUnassigned {
				continue
			}
			d := b.dirByID(dir)
			if d == nil || d.Lost(t.Name, id) || b.isStaleDir(img, d) || seglog.Classify(durabilityOf(t.ID), seglog.Evidence{Clean: d.PreviousBrokerEpoch() >= 0}) != seglog.Intact {
				p.Damaged = append(p.Damaged, metarecord.PartitionEnd{TopicID: t.ID, PartitionID: index, LastEpoch: -1, End: -1})
			}
		}
	}
}
