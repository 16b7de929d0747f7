package admin

import (
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/client/admin/tierinfo"
)

// Ranges holds the start and end offsets of partitions.
type Ranges struct{ starts, ends kadm.ListedOffsets }

// ListRanges returns the offsets of topics. Offsets that the cluster does not report are unknown.
func (c *Client) ListRanges(ctx context.Context, topics ...string) (r Ranges) {
	if len(topics) > 0 { // an empty list would mean all topics
		r.starts, _ = c.adm.ListStartOffsets(ctx, topics...)
		r.ends, _ = c.adm.ListEndOffsets(ctx, topics...)
	}
	return r
}

// Of returns the offsets of a partition.
func (r Ranges) Of(topic string, partition int32) (start, end int64, known bool) {
	first, hasStart := r.starts.Lookup(topic, partition)
	last, hasEnd := r.ends.Lookup(topic, partition)
	return first.Offset, last.Offset, hasStart && hasEnd && first.Err == nil && last.Err == nil
}

// Records returns the number of offsets in a topic, or -1 if it is unknown.
func (r Ranges) Records(topic string) (n int64) {
	if len(r.starts[topic]) == 0 || len(r.starts[topic]) != len(r.ends[topic]) {
		return -1
	}
	for partition := range r.starts[topic] { //det:ok a sum
		start, end, known := r.Of(topic, partition)
		if !known {
			return -1
		}
		n += max(end-start, 0)
	}
	return n
}

// AddContents sets the offsets and the size of each partition. It leaves the numbers unset that the user
// may not see, or that a broker does not report in time, because topics are often described in an outage.
func (c *Client) AddContents(ctx context.Context, topics []Topic) {
	ctx, cancel := context.WithTimeout(ctx, BrokerTimeout(c.timeout))
	defer cancel()
	var names []string
	var partitions kadm.TopicsSet
	for _, t := range topics {
		names = append(names, t.Topic)
		for _, p := range t.Partitions {
			partitions.Add(t.Topic, p.Partition)
		}
	}
	if len(partitions) == 0 {
		return
	}
	var dirs kadm.DescribedAllLogDirs
	var reading sync.WaitGroup
	reading.Go(func() { dirs, _ = c.adm.DescribeAllLogDirs(ctx, partitions) })
	ranges := c.ListRanges(ctx, names...)
	reading.Wait()
	sizes := newSizes(dirs, tierinfo.State{})
	for _, t := range topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if start, end, known := ranges.Of(t.Topic, p.Partition); known {
				p.StartOffset, p.EndOffset = &start, &end
			}
			if size := sizes.Replica(t.Topic, p.Partition, p.Leader); size >= 0 {
				p.LocalBytes = &size
			}
		}
	}
}
