package mirrorinfo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/kafkaclient/fetchlimit"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// Topic is the compacted topic in the target cluster that holds the reports. It has one partition.
const Topic = "_moldau-mirror"

// ReportPrefix starts the keys of reports. The name of the mirror and the instance follow.
const ReportPrefix = "report/"

// Read returns the status of all mirrors that write to a cluster. The list is empty if there are none.
// It requires Read on Topic. It sends Fetch requests, but does not use the client's consumer.
func Read(ctx context.Context, client *kgo.Client, nowMs int64) ([]Status, error) {
	reports, err := Reports(ctx, client)
	if err != nil {
		return nil, err
	}
	all := Merge(reports, nowMs)
	for i := range all {
		if all[i].State != Following && all[i].State != Promoted {
			all[i].MarkPromoted(promoted(ctx, client, all[i].Topics))
		}
	}
	return all, nil
}

// Reports returns the last report of each instance.
func Reports(ctx context.Context, client *kgo.Client) (reports []Report, err error) {
	values, err := Values(ctx, client)
	for _, key := range slices.Sorted(maps.Keys(values)) {
		var r Report
		if strings.HasPrefix(key, ReportPrefix) && json.Unmarshal(values[key], &r) == nil {
			reports = append(reports, r)
		}
	}
	return reports, err
}

// promoted returns a function that reports whether a topic is known to be promoted.
func promoted(ctx context.Context, client *kgo.Client, topics []TopicStatus) func(string) bool {
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, t := range topics {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: t.Topic, ConfigNames: []string{mirrorapi.StateConfig},
		})
	}
	found := map[string]bool{}
	if resp, err := req.RequestWith(ctx, client); err == nil { // otherwise the reported states remain
		for _, r := range resp.Resources {
			found[r.ResourceName] = len(r.Configs) == 1 && r.Configs[0].Value != nil && *r.Configs[0].Value == string(mirrorapi.Promoted)
		}
	}
	return func(topic string) bool { return found[topic] }
}

// Values returns the newest value of each key in Topic.
func Values(ctx context.Context, client *kgo.Client) (map[string][]byte, error) {
	topics, err := kadm.NewClient(client).ListTopics(ctx, Topic)
	if err == nil {
		err = topics[Topic].Err
	}
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil, nil
	}
	values := map[string][]byte{}
	for offset, end := int64(0), int64(1); err == nil && offset < end; {
		var got kgo.FetchPartition
		got, offset, err = fetch(ctx, client, topics[Topic], offset)
		end = got.HighWatermark
		for _, r := range got.Records {
			if values[string(r.Key)] = r.Value; r.Value == nil {
				delete(values, string(r.Key))
			}
		}
	}
	if err != nil {
		return nil, fmt.Errorf("read topic %s: %w", Topic, err)
	}
	return values, nil
}

func fetch(ctx context.Context, client *kgo.Client, topic kadm.TopicDetail, offset int64) (got kgo.FetchPartition, next int64, err error) {
	leader, ok := topic.Partitions[0]
	if !ok || leader.Leader < 0 {
		return got, 0, kerr.LeaderNotAvailable
	}
	p := kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset, p.PartitionMaxBytes = offset, 1<<20
	req := kmsg.NewPtrFetchRequest()
	req.Topics = []kmsg.FetchRequestTopic{{Topic: Topic, TopicID: topic.ID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	resp, err := req.RequestWith(ctx, client.Broker(int(leader.Leader)))
	if err != nil {
		return got, 0, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return got, 0, errors.Join(errors.New("the response has no partition"), kerr.ErrorForCode(resp.ErrorCode))
	}
	at := kgo.ProcessFetchPartitionOpts{Offset: offset, Topic: Topic}
	parsed := fetchlimit.Parse(at, &resp.Topics[0].Partitions[0])
	got, next = parsed.FetchPartition, parsed.Next
	if got.Err == nil && next <= offset && offset < got.HighWatermark {
		return got, 0, fmt.Errorf("no batch at offset %d", offset)
	}
	return got, next, got.Err
}
