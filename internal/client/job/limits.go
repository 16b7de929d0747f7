package job

import (
	"cmp"
	"context"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/kafkaclient/batchsize"
)

// The client's limit on a batch must admit the largest record of any topic. A job therefore limits its batches
// by the number of bytes that it hands to the client at a time.
const (
	StepRecordsMax = 10_000
	StepBytesMax   = 1_000_000
)

// roundRecordsMax limits the records that are in flight together. A rejection can leave a gap after each of them, and
// the progress must still fit into a note.
const roundRecordsMax = 1000

// Limits knows which records topics reject, as far as the user may read their configuration.
type Limits struct {
	admin  *kadm.Client
	topics map[string]topicLimits
}

type topicLimits struct {
	bytesMax int // 0 if it is unknown
	needsKey bool
}

// NewLimits returns Limits that describe each topic once.
func NewLimits(client *kgo.Client) *Limits {
	return &Limits{admin: kadm.NewClient(client), topics: map[string]topicLimits{}}
}

func (l *Limits) of(ctx context.Context, topic string) topicLimits {
	limits, isCached := l.topics[topic]
	if isCached {
		return limits
	}
	described, _ := l.admin.DescribeTopicConfigs(ctx, topic) // without the limits, the broker decides
	for _, resource := range described {
		for _, c := range resource.Configs {
			switch c.Key {
			case "max.message.bytes":
				limits.bytesMax, _ = strconv.Atoi(c.MaybeValue())
			case "cleanup.policy":
				limits.needsKey = strings.Contains(c.MaybeValue(), "compact")
			}
		}
	}
	l.topics[topic] = limits
	return limits
}

// IsTooLarge reports whether a record's topic is known to reject it even in a batch of its own.
func (l *Limits) IsTooLarge(ctx context.Context, rec *kgo.Record) bool {
	limit := l.of(ctx, rec.Topic).bytesMax
	if limit == 0 || batchsize.Plain(rec) <= limit {
		return false
	}
	snappy, _ := kgo.DefaultCompressor(kgo.SnappyCompression()) // the client's default, and a valid codec
	return batchsize.Compressed(rec, snappy) > limit
}

// LacksKey reports whether a record has no key, although its topic is known to be compacted.
func (l *Limits) LacksKey(ctx context.Context, rec *kgo.Record) bool {
	return rec.Key == nil && l.of(ctx, rec.Topic).needsKey
}

// fitting returns how many of the first records fit into one batch of each of their topics. It is at least 1.
func fitting[T any](ctx context.Context, l *Limits, items []Item[T]) int {
	size, limit := 0, StepBytesMax
	for i, item := range items {
		size += batchsize.Plain(item.Record)
		limit = min(limit, cmp.Or(l.of(ctx, item.Topic).bytesMax, limit))
		if size > limit {
			return max(i, 1)
		}
	}
	return len(items)
}
