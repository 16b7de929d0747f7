package groupinfo

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/kafkaclient/fetchlimit"
)

// unreadFetchesMax and unreadBytes limit the reads of one call of FirstUnread.
const (
	unreadFetchesMax = 4
	unreadBytes      = 64 << 10
)

// Location is an offset in a partition, together with the leader that can serve it.
type Location struct {
	Topic     string
	ID        kadm.TopicID
	Leader    int32
	Partition int32
	Offset    int64
}

// Unread is the result of FirstUnread.
type Unread struct {
	Found     bool
	Offset    int64 // of the record, or at which the search stopped without finding a record
	Timestamp int64 // milliseconds since the Unix epoch
}

// FirstUnread returns the first committed record at or after a location. Offsets alone overstate a lag,
// because transaction markers, aborted records and compacted records have offsets too. The client needs
// Read on the topic.
func FirstUnread(ctx context.Context, client *kgo.Client, at Location) (Unread, error) {
	bytes := int32(1) // a response always has a whole batch, which usually suffices
	for range unreadFetchesMax {
		records, next, err := fetchCommitted(ctx, client, at, bytes)
		if err != nil || next <= at.Offset {
			return Unread{Offset: at.Offset}, err
		}
		if len(records) > 0 {
			return Unread{Found: true, Offset: records[0].Offset, Timestamp: records[0].Timestamp.UnixMilli()}, nil
		}
		at.Offset, bytes = next, unreadBytes
	}
	return Unread{Offset: at.Offset}, nil
}

func fetchCommitted(ctx context.Context, client *kgo.Client, at Location, bytes int32) (records []*kgo.Record, next int64, err error) {
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = at.Partition, at.Offset, bytes
	req := kmsg.NewPtrFetchRequest()
	req.MinBytes, req.MaxBytes, req.IsolationLevel = 1, bytes, 1
	req.Topics = []kmsg.FetchRequestTopic{{Topic: at.Topic, TopicID: at.ID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	resp, err := req.RequestWith(ctx, client.Broker(int(at.Leader)))
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil || len(resp.Topics) == 0 || len(resp.Topics[0].Partitions) == 0 {
		return nil, at.Offset, err
	}
	options := kgo.ProcessFetchPartitionOpts{Offset: at.Offset, IsolationLevel: kgo.ReadCommitted(), Topic: at.Topic, Partition: at.Partition}
	part := fetchlimit.Parse(options, &resp.Topics[0].Partitions[0])
	return part.Records, part.Next, part.Err
}
