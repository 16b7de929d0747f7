package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// ErrNoCommittedOffset matches the error for a reset that depends on a committed
// offset that the group does not have.
var ErrNoCommittedOffset = errors.New("the group has no committed offsets")

// ResetKind is a strategy for choosing the new offsets of a group.
type ResetKind int

// The strategies, with the meaning of ResetTarget.Value for each.
const (
	ResetToEarliest ResetKind = iota // the log start offset
	ResetToLatest                    // the log end offset
	ResetToTime                      // the first record at or after Value, in Unix milliseconds, or else the log end offset
	ResetToOffset                    // the offset Value
	ResetShiftBy                     // the committed offset plus Value, which may be negative
)

// ResetTarget selects the new offset in each partition. An offset outside the
// log is clamped to the log start offset or the log end offset.
type ResetTarget struct {
	Kind  ResetKind
	Value int64
}

// OffsetReset is the planned change for one partition.
type OffsetReset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	OldOffset *int64 `json:"oldOffset"` // nil if no offset is committed
	NewOffset int64  `json:"newOffset"`
}

// PlanReset computes new offsets for a group without committing them. The group
// must have no members. The result is sorted by topic and partition.
//
// The set of partitions may contain AllPartitions. An empty set selects every
// partition for which the group has committed an offset. With an explicit set,
// the group does not have to exist.
func (c *Client) PlanReset(ctx context.Context, group string, partitions kadm.TopicsSet, target ResetTarget) ([]OffsetReset, error) {
	err := c.checkEmpty(ctx, group)
	if err != nil && (len(partitions) == 0 || !errors.Is(err, kerr.GroupIDNotFound)) {
		return nil, RequestError(err, "")
	}
	var committed kadm.OffsetResponses
	err = Retry(ctx, func() (err error) {
		committed, err = c.adm.FetchOffsets(ctx, group)
		return cmp.Or(err, committed.Error())
	})
	if (err == nil && len(committed) == 0) || errors.Is(err, kerr.GroupIDNotFound) { // it may be a share group
		committed, err = c.offsetsOf(ctx, group)
	}
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, RequestError(err, "")
	}
	set := committed.Offsets().TopicsSet()
	if len(partitions) > 0 {
		if set, err = c.existingPartitions(ctx, partitions); err != nil {
			return nil, err
		}
	}
	var plan []OffsetReset
	for _, topic := range set.Sorted() {
		for _, partition := range topic.Partitions {
			r := OffsetReset{Topic: topic.Topic, Partition: partition}
			if o, ok := committed.Lookup(r.Topic, partition); ok && o.At >= 0 {
				r.OldOffset = &o.At
			} else if target.Kind == ResetShiftBy {
				return nil, detailf(ErrNoCommittedOffset, "the group has no committed offset to shift in %s-%d", r.Topic, partition)
			}
			plan = append(plan, r)
		}
	}
	if len(plan) == 0 {
		return nil, ErrNoCommittedOffset
	}
	if err := ResolveReset(ctx, c.adm, plan, target); err != nil {
		return nil, Cause(err)
	}
	return plan, nil
}

// existingPartitions replaces AllPartitions with the partition numbers of the
// topic. It fails if a topic or a partition does not exist.
func (c *Client) existingPartitions(ctx context.Context, partitions kadm.TopicsSet) (kadm.TopicsSet, error) {
	details, err := c.adm.ListTopics(ctx, partitions.Topics()...)
	if err != nil {
		return nil, RequestError(err, "")
	}
	set := kadm.TopicsSet{}
	for _, topic := range partitions.Sorted() {
		if err := details[topic.Topic].Err; err != nil {
			return nil, fmt.Errorf("topic %s: %w", topic.Topic, RequestError(err, ""))
		}
		existing := details[topic.Topic].Partitions.Numbers()
		for _, partition := range topic.Partitions {
			switch {
			case partition == AllPartitions:
				set.Add(topic.Topic, existing...)
			case slices.Contains(existing, partition):
				set.Add(topic.Topic, partition)
			default:
				return nil, fmt.Errorf("topic %s has no partition %d", topic.Topic, partition)
			}
		}
	}
	return set, nil
}

// ResolveReset sets NewOffset in each entry of plan, which must be sorted and
// not empty. ResetShiftBy requires OldOffset in each entry. ResolveReset fails if
// a leader does not return an offset, because a guess would make the group skip
// or repeat records.
func ResolveReset(ctx context.Context, adm *kadm.Client, plan []OffsetReset, target ResetTarget) error {
	starts, err := listOffsets(ctx, plan, adm.ListStartOffsets)
	if err != nil {
		return err
	}
	var atTime []int64
	if target.Kind == ResetToTime {
		atTime, err = listOffsets(ctx, plan, func(ctx context.Context, topics ...string) (kadm.ListedOffsets, error) {
			return adm.ListOffsetsAfterMilli(ctx, max(target.Value, 0), topics...)
		})
		if err != nil {
			return err
		}
	}
	ends, err := listOffsets(ctx, plan, adm.ListEndOffsets)
	if err != nil {
		return err
	}
	for i := range plan {
		r, start, end := &plan[i], starts[i], ends[i]
		switch target.Kind {
		case ResetToEarliest:
			r.NewOffset = start
		case ResetToLatest:
			r.NewOffset = end
		case ResetToTime:
			r.NewOffset = min(max(atTime[i], start), end)
		case ResetToOffset:
			r.NewOffset = min(max(target.Value, start), end)
		case ResetShiftBy:
			old := *r.OldOffset
			r.NewOffset = old + min(max(target.Value, start-old), end-old) // clamp first, so that the sum cannot overflow
		}
	}
	return nil
}

// listOffsets returns one offset for each entry of the sorted plan. Errors for
// other partitions of the same topics are ignored.
func listOffsets(ctx context.Context, plan []OffsetReset, list func(context.Context, ...string) (kadm.ListedOffsets, error)) ([]int64, error) {
	var topics []string
	for _, r := range plan {
		topics = append(topics, r.Topic)
	}
	listed, err := list(ctx, slices.Compact(topics)...)
	if some := (*kadm.ShardErrors)(nil); err != nil && !errors.As(err, &some) {
		return nil, err
	}
	offsets := make([]int64, len(plan))
	for i, r := range plan {
		o, ok := listed.Lookup(r.Topic, r.Partition)
		if !ok {
			o.Err = cmp.Or(err, error(kerr.UnknownTopicOrPartition))
		}
		if o.Err != nil {
			return nil, fmt.Errorf("cannot list the offsets of partition %d of %s: %w", r.Partition, r.Topic, o.Err)
		}
		offsets[i] = o.Offset
	}
	return offsets, nil
}

// CommitReset commits the offsets of a plan from PlanReset. If a member has
// joined the group since then, the coordinator rejects all of the offsets.
func (c *Client) CommitReset(ctx context.Context, group string, plan []OffsetReset) error {
	offsets := kadm.Offsets{}
	for _, r := range plan {
		offsets.AddOffset(r.Topic, r.Partition, r.NewOffset, -1)
	}
	var results kadm.OffsetResponses
	var requestErr error
	err := Retry(ctx, func() error {
		results, requestErr = c.adm.CommitOffsets(ctx, group, offsets)
		return cmp.Or(requestErr, results.Error())
	})
	switch {
	case errors.Is(err, kerr.GroupIDNotFound): // a commit creates a missing group, so this is a share group
		return c.resetShareGroup(ctx, group, offsets)
	case requestErr != nil:
		return changeError(requestErr)
	case errors.Is(err, kerr.UnknownMemberID), errors.Is(err, kerr.RebalanceInProgress):
		return ErrGroupNotEmpty
	}
	var failed PartialError
	for _, r := range results.Sorted() {
		if r.Err != nil {
			failed.Add(fmt.Sprintf("%s-%d", r.Topic, r.Partition), r.Err, "")
		}
	}
	if n := len(failed.Failures); n > 0 && n < len(plan) {
		return fmt.Errorf("%w; the other partitions were reset", failed.Err())
	}
	return failed.Err()
}
