package clusterload

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/admin/groupinfo"
	"github.com/moldau/moldau/internal/client/balance"
)

// Collect returns the state of a cluster with the rates over an interval, for which it waits. If
// the interval is zero, all rates are zero.
func Collect(ctx context.Context, client *admin.Client, on clock.Clock, interval time.Duration) (balance.Cluster, error) {
	first, err := Read(ctx, client, on)
	if err != nil {
		return balance.Cluster{}, err
	}
	if interval <= 0 {
		return first.Cluster, nil
	}
	on.Sleep(interval, ctx.Done())
	second, err := Read(ctx, client, on)
	if err != nil {
		return balance.Cluster{}, err
	}
	return Between(first, second), nil
}

// Since returns the time between an earlier sample and s.
func (s *Sample) Since(earlier *Sample) time.Duration { return s.at.Sub(earlier.at) }

// Between returns the cluster of the later sample, with the average rates since the earlier sample.
func Between(earlier, later *Sample) balance.Cluster {
	c, seconds := later.Cluster, later.Since(earlier).Seconds()
	c.Partitions = slices.Clone(c.Partitions)
	for i := range c.Partitions {
		p := &c.Partitions[i]
		if j, ok := earlier.index[key{p.Topic, p.Partition}]; ok && seconds > 0 {
			p.BytesIn = written(earlier.counters[j], later.counters[i], earlier.Cluster.Partitions[j].Bytes, p.Bytes) / seconds
			if before, after := earlier.counters[j].end, later.counters[i].end; before >= 0 && after > before {
				p.RecordsIn = float64(after-before) / seconds
			}
			p.BytesOut = p.BytesIn * float64(later.counters[i].readers)
		}
	}
	return c
}

// written estimates the bytes that were appended to a partition. The growth of the log is exact,
// unless retention, compaction or tiered storage has removed segments. Otherwise the estimate is the
// number of new offsets times the average size per offset.
func written(before, after counters, sizeBefore, sizeAfter int64) float64 {
	growth := float64(max(sizeAfter-sizeBefore, 0))
	switch {
	case min(before.start, before.end, after.start, after.end) < 0:
		return growth
	case after.end <= before.end:
		return 0
	case after.start == before.start && growth > 0 || after.end <= after.start:
		return growth
	}
	return max(growth, float64(after.end-before.end)*float64(sizeAfter)/float64(after.end-after.start))
}

// readOffsets records the start and end offsets. It ignores errors, because the sizes can replace them.
func (s *Sample) readOffsets(ctx context.Context, client *kgo.Client) {
	const latest, earliest = -1, -2
	for _, timestamp := range []int64{latest, earliest} {
		req := kmsg.NewPtrListOffsetsRequest()
		for _, p := range s.Cluster.Partitions {
			if p.Leader < 0 {
				continue
			}
			if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Topic {
				req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.Topic})
			}
			asked, t := kmsg.NewListOffsetsRequestTopicPartition(), &req.Topics[len(req.Topics)-1]
			asked.Partition, asked.Timestamp = p.Partition, timestamp
			t.Partitions = append(t.Partitions, asked)
		}
		if len(req.Topics) == 0 {
			return
		}
		resp, _ := req.RequestWith(ctx, client)
		if resp == nil {
			return
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if i, ok := s.index[key{t.Topic, p.Partition}]; ok && p.ErrorCode == 0 && timestamp == latest {
					s.counters[i].end = p.Offset
				} else if ok && p.ErrorCode == 0 {
					s.counters[i].start = p.Offset
				}
			}
		}
	}
}

// readGroups counts the readers of each partition. It ignores errors, which lower only the estimate
// of the outbound rates.
func (s *Sample) readGroups(ctx context.Context, client *kgo.Client) {
	adm := kadm.NewClient(client)
	listed, _ := adm.ListGroups(ctx)
	var groups []string
	for _, g := range listed.Sorted() {
		if g.State != "Empty" && g.State != "Dead" && (g.ProtocolType == "consumer" || g.ProtocolType == "streams") {
			groups = append(groups, g.Group)
		}
	}
	for _, group := range groupinfo.Committed(ctx, adm, groups) {
		group.Fetched.Each(func(o kadm.OffsetResponse) {
			if i, ok := s.index[key{o.Topic, o.Partition}]; ok && o.Err == nil && o.At >= 0 {
				s.counters[i].readers++
			}
		})
	}
}

// AddMinISR sets the MinISR of all partitions from the configs of their topics.
func AddMinISR(ctx context.Context, client *admin.Client, c *balance.Cluster) error {
	const name = "min.insync.replicas"
	req := kmsg.NewPtrDescribeConfigsRequest()
	for i, p := range c.Partitions {
		if i == 0 || c.Partitions[i-1].Topic != p.Topic {
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: p.Topic, ConfigNames: []string{name}})
		}
	}
	if len(req.Resources) == 0 {
		return nil
	}
	resp, err := req.RequestWith(ctx, client.Kafka())
	if err != nil {
		return failure(name, err)
	}
	values := map[string]int{}
	for _, r := range resp.Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil && err != kerr.UnknownTopicOrPartition {
			return failure(name+" of topic "+r.ResourceName, err)
		}
		for _, config := range r.Configs {
			if config.Name == name {
				values[r.ResourceName], _ = strconv.Atoi(text(config.Value))
			}
		}
	}
	for i := range c.Partitions {
		c.Partitions[i].MinISR = values[c.Partitions[i].Topic]
	}
	return nil
}
