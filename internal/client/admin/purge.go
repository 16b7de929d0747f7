package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// PurgeSpec selects the records that PlanPurge deletes. The zero value selects all records.
type PurgeSpec struct {
	Partitions   []int32 // empty for all partitions
	BeforeOffset *int64
	BeforeTimeMs *int64
}

// Purge is the change of one partition's log start offset.
type Purge struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	OldStart  int64  `json:"oldStartOffset"`
	NewStart  int64  `json:"newStartOffset"`
	End       int64  `json:"endOffset"`
}

// PlanPurge returns the new log start offsets of topics. It fails unless all topics can be purged.
func (c *Client) PlanPurge(ctx context.Context, spec PurgeSpec, topics ...string) ([]Purge, error) {
	internal, err := c.InternalTopics(ctx)
	if err != nil {
		return nil, err
	}
	var plan []Purge
	for _, topic := range slices.Compact(slices.Sorted(slices.Values(topics))) {
		if internal.Has(topic) {
			return nil, fmt.Errorf("purge topic %s: it is an internal topic, which holds the state of the cluster or of a service", topic)
		}
		part, err := c.planTopicPurge(ctx, spec, topic)
		if err != nil {
			return nil, fmt.Errorf("purge topic %s: %w", topic, RequestError(err, ""))
		}
		plan = append(plan, part...)
	}
	return plan, nil
}

func (c *Client) planTopicPurge(ctx context.Context, spec PurgeSpec, topic string) ([]Purge, error) {
	configs := c.topicValues(ctx, topic)
	obstacle := purgeObstacle(topic, configs)
	if obstacle != "" {
		return nil, RequestError(kerr.PolicyViolation, obstacle)
	}
	starts, err := c.adm.ListStartOffsets(ctx, topic)
	if err = cmp.Or(err, starts[topic][-1].Err); err != nil { // partition -1 has the error of the topic
		return nil, err
	}
	ends, err := c.adm.ListEndOffsets(ctx, topic)
	targets := ends
	if err == nil && spec.BeforeTimeMs != nil {
		targets, err = c.adm.ListOffsetsAfterMilli(ctx, max(*spec.BeforeTimeMs, 0), topic) // negative times have special meanings
	}
	if err != nil {
		return nil, err
	}
	plan, err := spec.plan(topic, starts[topic], targets[topic], ends[topic])
	if err != nil {
		return nil, err
	}
	metadata, _ := c.adm.Metadata(ctx, topic) // without it, the purge itself times out
	return plan, checkMinISR(plan, metadata.Topics[topic].Partitions, configs["min.insync.replicas"])
}

// checkMinISR returns an error if a partition of a plan has too few in-sync replicas to commit a deletion.
func checkMinISR(plan []Purge, partitions kadm.PartitionDetails, setting string) error {
	minISR, _ := strconv.Atoi(setting) // 0 if the user may not read it
	for _, purge := range plan {
		p := partitions[purge.Partition]
		required := min(minISR, len(p.Replicas))
		if len(p.ISR) < required {
			const format = "partition %d has %d of the %d in-sync replicas that min.insync.replicas requires: " +
				"restore its replicas first; moldau doctor names the cause"
			return RequestError(kerr.NotEnoughReplicas, fmt.Sprintf(format, p.Partition, len(p.ISR), required))
		}
	}
	return nil
}

func (s PurgeSpec) plan(topic string, starts, targets, ends map[int32]kadm.ListedOffset) (plan []Purge, err error) {
	partitions := slices.Compact(slices.Sorted(slices.Values(s.Partitions)))
	if len(partitions) == 0 {
		partitions = slices.Sorted(maps.Keys(starts))
	}
	for _, p := range partitions {
		start, exists := starts[p]
		if !exists {
			return nil, fmt.Errorf("partition %d does not exist", p)
		}
		if err := cmp.Or(start.Err, targets[p].Err, ends[p].Err); err != nil {
			return nil, fmt.Errorf("partition %d: %w", p, RequestError(err, ""))
		}
		end := ends[p].Offset
		target := min(targets[p].Offset, end)
		if s.BeforeOffset != nil {
			target = *s.BeforeOffset
		}
		if target > end {
			return nil, fmt.Errorf("partition %d ends at offset %d, before offset %d", p, end, target)
		}
		plan = append(plan, Purge{Topic: topic, Partition: p, OldStart: start.Offset, NewStart: max(target, start.Offset), End: end})
	}
	return plan, nil
}

// ApplyPurge deletes the records of a plan, and returns the partitions for which it succeeded. The
// error may be a *PartialError.
func (c *Client) ApplyPurge(ctx context.Context, plan []Purge) ([]Purge, error) {
	var before kadm.Offsets
	for _, p := range plan {
		before.AddOffset(p.Topic, p.Partition, p.NewStart, -1)
	}
	results, err := c.adm.DeleteRecords(ctx, before)
	var failed PartialError
	done := []Purge{}
	for _, p := range plan {
		r, responded := results.Lookup(p.Topic, p.Partition)
		if !responded {
			r.Err = changeError(cmp.Or(err, errors.New("the response omits the partition")))
		}
		if r.Err != nil {
			failed.Add(fmt.Sprintf("purge %s-%d", p.Topic, p.Partition), r.Err, "")
			continue
		}
		done = append(done, p)
	}
	return done, failed.Err()
}
