package restore

import (
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/remote/backup/archive"
	"github.com/moldau/moldau/broker/remote/backup/catalog"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

// Records returns the metadata records that bootstrap a restored cluster with the given brokers.
// img is the metadata of the restore point, and at is Origin.At. The topics for which omit returns
// true are left out.
func Records(img *metaimage.Image, point backupapi.Point, at string, brokers []int32, omit func(topic kafka.UUID) bool) (records []metarecord.Record) {
	place := placer{brokers: brokers}
	var omitted []metarecord.Record
	for r := range img.Records() {
		switch r := r.(type) {
		case *metarecord.Topic:
			if omit(r.TopicID) {
				omitted = append(omitted, &metarecord.RemoveTopic{TopicID: r.TopicID})
			}
		case *metarecord.Partition:
			replicas := place.replicas(img.Topic(r.TopicID).Partition(r.PartitionID))
			records = append(records, &metarecord.Partition{
				TopicID: r.TopicID, PartitionID: r.PartitionID, Replicas: replicas, EligibleLeaderReplicas: replicas[:1:1],
				Leader: metaimage.NoLeader, LeaderEpoch: controller.JumpEpoch(r.LeaderEpoch),
			})
			continue
		}
		if portable(r) {
			records = append(records, r)
		}
	}
	origin := catalog.Origin{Cluster: img.ClusterID(), Point: point, At: at, FencedBelow: img.NextProducerID() + controller.IDJump}
	return append(append(records, omitted...),
		&metarecord.ProducerIDs{BrokerID: -1, BrokerEpoch: -1, NextProducerID: origin.FencedBelow},
		&metarecord.Config{ResourceType: int8(metaimage.ResourceBroker), Name: config.RetentionPausedProperty, Value: new("true")},
		&metarecord.NoOp{Entries: []metarecord.Entry{{Key: catalog.EntryOrigin, Version: 1, Value: catalog.Encode(origin)}}},
	)
}

// storeEntries is the prefix of the entries that describe the source cluster's object store.
const storeEntries = "store/"

// portable reports whether a snapshot record applies to other nodes and to another object store.
func portable(r metarecord.Record) bool {
	switch r := r.(type) {
	case *metarecord.Config:
		return metaimage.ResourceType(r.ResourceType) != metaimage.ResourceBroker || r.ResourceName == "" && r.Name != backupapi.DrillProperty
	case *metarecord.NoOp:
		return !slices.ContainsFunc(r.Roots, func(root metarecord.Root) bool { return !root.Tiered }) &&
			!slices.ContainsFunc(r.Entries, func(e metarecord.Entry) bool {
				return strings.HasPrefix(e.Key, catalog.EntryPrefix) || strings.HasPrefix(e.Key, storeEntries)
			})
	}
	return true
}

// placer assigns replicas to the brokers of the restored cluster.
type placer struct {
	brokers []int32
	next    int
}

// replicas returns a partition's old replicas if the cluster has all their brokers, which keeps
// them in different racks. Otherwise it assigns as many replicas as possible in turn.
func (p *placer) replicas(old *metaimage.Partition) []int32 {
	replicas := slices.DeleteFunc(slices.Clone(old.Replicas), func(b int32) bool { return slices.Contains(old.Adding, b) })
	if len(replicas) > 0 && !slices.ContainsFunc(replicas, func(b int32) bool { return !slices.Contains(p.brokers, b) }) {
		return replicas
	}
	replicas = make([]int32, min(max(len(replicas), 1), len(p.brokers)))
	for i := range replicas {
		replicas[i] = p.brokers[(p.next+i)%len(p.brokers)]
	}
	p.next++
	return replicas
}

// Pending returns the partitions that a broker must download before its first registration.
func Pending(img *metaimage.Image, broker int32) (ids []kafka.TopicPartition) {
	if _, restored := catalog.OriginOf(img); !restored || img.Broker(broker) != nil {
		return nil
	}
	for _, t := range img.Topics() {
		for index, p := range t.Partitions() {
			if p.InELR(broker) {
				ids = append(ids, kafka.TopicPartition{Topic: t.ID, Partition: index})
			}
		}
	}
	return ids
}

// HasTiered reports whether an image has a tiered partition.
func HasTiered(img *metaimage.Image) bool {
	for _, t := range img.Topics() {
		for _, p := range t.Partitions() {
			if archive.TieredRoot(p) != nil {
				return true
			}
		}
	}
	return false
}
