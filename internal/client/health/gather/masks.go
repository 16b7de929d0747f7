package gather

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/kafkaclient/fetchlimit"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// The size of the sample of one topic.
const (
	sampledPartitionsMax = 4
	sampledRecordsMax    = 250 // of each partition
	sampledBytesMax      = 1 << 20
)

// masks samples the topics of the masks that no schema confirms. The console's own user may not read records.
func (g *gatherer) masks(ctx context.Context) (failure error) {
	var checked []string
	for _, s := range g.facts.Services() {
		for _, mask := range s.Masks {
			if mask.State != healthapi.MaskUnverified || slices.Contains(checked, mask.Text) {
				continue
			}
			checked = append(checked, mask.Text)
			records, err := g.sample(ctx, mask.Topics)
			if err == nil && misses(mask, records) {
				g.facts.UnmatchedMasks = append(g.facts.UnmatchedMasks, mask.Text)
			}
			failure = errors.Join(failure, err)
		}
	}
	return failure
}

// sample returns recent records of the topics.
func (g *gatherer) sample(ctx context.Context, topics []string) (records []*kgo.Record, err error) {
	if len(topics) == 0 { // that would select all topics
		return nil, nil
	}
	adm := kadm.NewClient(g.Client)
	details, detailsErr := adm.ListTopics(ctx, topics...)
	starts, startsErr := adm.ListStartOffsets(ctx, topics...)
	ends, endsErr := adm.ListEndOffsets(ctx, topics...)
	if err := errors.Join(detailsErr, startsErr, endsErr); err != nil {
		return nil, err
	}
	for _, topic := range details.Sorted() {
		sampled := 0
		for _, p := range topic.Partitions.Sorted() {
			start, _ := starts.Lookup(p.Topic, p.Partition)
			end, _ := ends.Lookup(p.Topic, p.Partition)
			if start.Offset >= end.Offset || sampled == sampledPartitionsMax {
				continue
			}
			some, err := g.fetch(ctx, topic.ID, p, max(start.Offset, end.Offset-sampledRecordsMax))
			if err != nil {
				return nil, err
			}
			records = append(records, some...)
			sampled++
		}
	}
	return records, nil
}

func (g *gatherer) fetch(ctx context.Context, id [16]byte, p kadm.PartitionDetail, from int64) ([]*kgo.Record, error) {
	wanted := kmsg.NewFetchRequestTopicPartition()
	wanted.Partition, wanted.FetchOffset, wanted.PartitionMaxBytes = p.Partition, from, sampledBytesMax
	req := kmsg.NewPtrFetchRequest()
	req.Topics = []kmsg.FetchRequestTopic{
		{Topic: p.Topic, TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{wanted}},
	}
	resp, err := req.RequestWith(ctx, g.Client.Broker(int(p.Leader)))
	if err != nil {
		return nil, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return nil, errors.New("the fetch response has no partition")
	}
	at := kgo.ProcessFetchPartitionOpts{Offset: from, Topic: p.Topic, Partition: p.Partition}
	got := fetchlimit.Parse(at, &resp.Topics[0].Partitions[0])
	return got.Records, got.Err
}

// misses reports whether the mask hides nothing in the records, although some of them show their content. The console
// hides a key or a value completely if it cannot decode it, so only JSON counts.
func misses(mask healthapi.Mask, records []*kgo.Record) bool {
	shown := false
	for _, r := range records {
		for _, path := range mask.Paths {
			matches, readable := matchesRecord(path, r)
			if matches {
				return false
			}
			shown = shown || readable
		}
	}
	return shown
}

func matchesRecord(path []string, r *kgo.Record) (matches, readable bool) {
	if len(path) < 2 {
		return true, true
	}
	data := r.Value
	switch path[0] {
	case "header":
		name := strings.Join(path[1:], ".")
		isNamed := func(h kgo.RecordHeader) bool { return name == "*" || strings.EqualFold(h.Key, name) }
		return slices.ContainsFunc(r.Headers, isNamed), len(r.Headers) > 0
	case "key":
		data = r.Key
	}
	var value any
	if json.Unmarshal(data, &value) != nil {
		return false, false
	}
	return hasPath(value, path[1:]), true
}

// hasPath follows the rules of the console: * matches every field, and a name applies to each element of an array.
func hasPath(value any, path []string) bool {
	if len(path) == 0 {
		return true
	}
	switch value := value.(type) {
	case map[string]any:
		for name, member := range value { //det:ok any match gives the same result
			if (path[0] == "*" || path[0] == name) && hasPath(member, path[1:]) {
				return true
			}
		}
	case []any:
		for i, element := range value {
			selected := path[0] == "*" || path[0] == strconv.Itoa(i)
			if (selected && hasPath(element, path[1:])) || hasPath(element, path) {
				return true
			}
		}
	}
	return false
}
