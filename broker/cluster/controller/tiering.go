package controller

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// checkTiering validates a change of a topic's policy with respect to tiered storage.
func (x *decisionBuilder) checkTiering(topic string, before, after TopicPolicy) *apiError {
	switch {
	case before.Tiered && !after.Tiered && !after.DeleteOnDisable:
		return apiErrorf(kafka.ErrInvalidConfig, "It is invalid to disable remote storage without deleting remote data. "+
			"If you want to keep the remote data and turn to read only, please set `remote.storage.enable=true,remote.log.copy.disable=true`. "+
			"If you want to disable remote storage and delete all remote data, please set `remote.storage.enable=false,remote.log.delete.on.disable=true`.")
	case !after.Tiered:
	case after.Compact && !(before.Tiered && before.Compact):
		return apiErrorf(kafka.ErrInvalidConfig, "Topic %s uses tiered storage and cannot be compacted.", topic)
	case before.Tiered:
	case x.img.Entry(metaimage.EntryStoreID) == nil:
		return apiErrorf(kafka.ErrInvalidConfig, "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log storage. "+
			"Set moldau.store.url on all brokers.")
	case x.m.cfg.FixedTopics[topic] != "":
		return apiErrorf(kafka.ErrInvalidConfig, "The internal topic %s cannot use tiered storage.", topic)
	}
	return nil
}

// untier returns the records that end tiering for a topic, if the change disables it. Every
// partition gets an empty root with a new sequence number, which voids the proposals in flight.
func untier(topic *metaimage.Topic, before, after TopicPolicy) (records []metarecord.Record) {
	if !before.Tiered || after.Tiered {
		return nil
	}
	for id, p := range topic.Partitions() {
		root := metarecord.Root{TopicID: topic.ID, PartitionID: id, LeaderEpoch: -1, Sequence: 1, MaxTimestamp: -1}
		if p.Root != nil {
			root.Sequence += p.Root.Sequence
		}
		records = append(records, rootRecord(&root))
	}
	return records
}
