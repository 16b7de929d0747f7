package console

import (
	"context"
	"encoding/binary"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/console/watch"
	"github.com/moldau/moldau/internal/client/admin/groupinfo"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// firstUnread returns the first committed record at or after a position. The console's default ACLs
// do not let it read topics. It then asks the leader, for which Moldau requires only Describe.
func firstUnread(ctx context.Context, client *kgo.Client, from watch.Record) (watch.Unread, error) {
	unread, err := groupinfo.FirstUnread(ctx, client, groupinfo.Location(from))
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		listed, ok := listFirstRecord(ctx, client, from)
		if ok {
			return listed, nil
		}
	}
	return watch.Unread(unread), err
}

// listFirstRecord looks up a record with the tagged field TagFirstRecords, which Apache Kafka ignores.
func listFirstRecord(ctx context.Context, client *kgo.Client, from watch.Record) (unread watch.Unread, ok bool) {
	const latest, readCommitted = -1, 1
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition = from.Partition
	p.Timestamp = latest
	p.UnknownTags.Set(extension.TagFirstRecords, binary.BigEndian.AppendUint64(nil, uint64(from.Offset)))
	req := kmsg.NewPtrListOffsetsRequest()
	req.IsolationLevel = readCommitted
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: from.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
	resp, err := req.RequestWith(ctx, client.Broker(int(from.Leader)))
	if err != nil || len(resp.Topics) == 0 || len(resp.Topics[0].Partitions) == 0 {
		return unread, false
	}
	resp.Topics[0].Partitions[0].UnknownTags.Each(func(key uint32, value []byte) {
		var found struct{ From, Offset, Timestamp int64 }
		_, err := binary.Decode(value, binary.BigEndian, &found)
		if key == extension.TagFirstRecords && err == nil {
			unread = watch.Unread{Found: found.Timestamp > 0, Offset: max(found.Offset, from.Offset), Timestamp: found.Timestamp}
			ok = true
		}
	})
	return unread, ok
}
