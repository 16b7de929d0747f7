package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/rest/internal/metadata"
)

// autoCommitTimeout limits a commit that the caller has not requested.
const autoCommitTimeout = 5 * time.Second

// Offset is a committed offset.
type Offset struct {
	Offset   int64
	Metadata string
	// The instance sets these fields from its position. The topic ID is zero if it is unknown.
	epoch   int32
	topicID [16]byte
}

func (in *Instance) member() *kgo.Client {
	if in.subscription == nil {
		return nil
	}
	return in.subscription.member
}

// Commit commits offsets, or the current positions if offsets is nil.
func (in *Instance) Commit(ctx context.Context, offsets map[metadata.Key]Offset) error {
	if err := in.awaitAssignment(ctx); err != nil {
		return err
	}
	return in.commit(ctx, in.member(), func() map[metadata.Key]Offset {
		if offsets == nil {
			return in.currentOffsets()
		}
		return in.withEpochs(offsets)
	})
}

// withEpochs adds the leader epoch of a partition's position to an offset that does not exceed the
// position. A later epoch also reveals a truncation below the offset. The caller holds mu.
func (in *Instance) withEpochs(offsets map[metadata.Key]Offset) map[metadata.Key]Offset {
	for key, o := range offsets { //det:ok each entry is independent
		o.epoch = noEpoch
		if p := in.positions[key]; p != nil && o.Offset <= p.offset {
			o.epoch = p.epoch
			o.topicID = p.topicID
		}
		offsets[key] = o
	}
	return offsets
}

// currentOffsets returns all positions. The caller holds mu.
func (in *Instance) currentOffsets() map[metadata.Key]Offset {
	offsets := map[metadata.Key]Offset{}
	for key, p := range in.positions { //det:ok copies a map
		if p.offset >= 0 {
			offsets[key] = Offset{Offset: p.offset, epoch: p.epoch, topicID: p.topicID}
		}
	}
	return offsets
}

// confirmedOffsets returns the confirmed part of the positions that have changed. The caller holds mu.
func (in *Instance) confirmedOffsets() map[metadata.Key]Offset {
	offsets := map[metadata.Key]Offset{}
	for key, p := range in.positions { //det:ok copies a map
		at := cmp.Or(p.unconfirmed, &p.place)
		if at.offset >= 0 && p.dirty {
			offsets[key] = Offset{Offset: at.offset, epoch: at.epoch, topicID: p.topicID}
		}
	}
	return offsets
}

// confirm records that the client has finished with the records of its last poll.
func (in *Instance) confirm() {
	in.mu.Lock()
	defer in.mu.Unlock()
	for _, p := range in.positions { //det:ok each entry is independent
		p.unconfirmed = nil
	}
}

// markCommitted records a stored offset. No automatic commit may move the group back before it.
func (p *position) markCommitted(offset int64) {
	switch {
	case offset == p.offset:
		p.dirty = false
		p.unconfirmed = nil
	case p.unconfirmed != nil && offset > p.unconfirmed.offset:
		p.unconfirmed = &place{min(offset, p.offset), p.epoch}
	}
}

func (in *Instance) autoCommit(ctx context.Context) error { return in.autoCommitAs(ctx, in.member()) }

// autoCommitAs is also called by rebalances and by calls, concurrently with a request.
func (in *Instance) autoCommitAs(ctx context.Context, member *kgo.Client) error {
	if !in.AutoCommit {
		return nil
	}
	ctx, cancel := timeout.Context(ctx, in.config.Host.Clock, autoCommitTimeout)
	defer cancel()
	return in.commit(ctx, member, in.confirmedOffsets)
}

// commit stores the offsets that choose returns, or fails. It calls choose while it holds mu.
func (in *Instance) commit(ctx context.Context, member *kgo.Client, choose func() map[metadata.Key]Offset) error {
	select {
	case in.committing <- struct{}{}:
		defer func() { <-in.committing }()
	case <-ctx.Done():
		return fmt.Errorf("wait for the previous commit of group %s: %w", in.id.Group, ctx.Err())
	}
	req := in.commitRequest(member) // before the positions are read, so that a rebalance fences them
	in.mu.Lock()
	offsets := choose()
	state := in.state
	in.mu.Unlock()
	if state == lost {
		return errPositionsLost()
	}
	err := in.sendCommit(ctx, req, offsets)
	if err != nil {
		return err
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	for key, committed := range offsets { //det:ok each entry is independent
		p := in.positions[key]
		if p != nil {
			p.markCommitted(committed.Offset)
		}
	}
	return nil
}

func (in *Instance) commitRequest(member *kgo.Client) *kmsg.OffsetCommitRequest {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group = in.id.Group
	if member != nil {
		req.MemberID, req.Generation = member.GroupMetadata()
	}
	return req
}

func (in *Instance) sendCommit(ctx context.Context, req *kmsg.OffsetCommitRequest, offsets map[metadata.Key]Offset) error {
	if len(offsets) == 0 {
		return nil
	}
	var replaced error // reported after the other topics' offsets are stored
	for _, key := range metadata.Sorted(offsets) {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != key.Topic {
			topic, err := metadata.Topic(ctx, in.client.Load(), key.Topic, metadata.Fresh)
			if err != nil {
				return fmt.Errorf("commit the offset of %s: %w", key, err)
			}
			req.Topics = append(req.Topics, kmsg.OffsetCommitRequestTopic{Topic: key.Topic, TopicID: topic.TopicID})
		}
		topic := &req.Topics[len(req.Topics)-1]
		if read := offsets[key].topicID; read != topic.TopicID && read != [16]byte{} { // the group would skip the new topic's records
			replaced = fmt.Errorf("commit the offset of %s: the topic was created again: %w", key, kerr.InconsistentTopicID)
			continue
		}
		p := kmsg.NewOffsetCommitRequestTopicPartition()
		p.Partition, p.Offset, p.Metadata = key.Partition, offsets[key].Offset, new(offsets[key].Metadata)
		p.LeaderEpoch = offsets[key].epoch
		topic.Partitions = append(topic.Partitions, p)
	}
	err := admin.Retry(ctx, func() error {
		resp, err := req.RequestWith(ctx, in.client.Load())
		if err != nil {
			return err
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					return fmt.Errorf("commit the offsets of group %s: %w", in.id.Group, err)
				}
			}
		}
		return nil
	})
	return cmp.Or(err, replaced)
}

// Committed returns the group's offsets in those partitions that have one.
func (in *Instance) Committed(ctx context.Context, keys []metadata.Key) (map[metadata.Key]Offset, error) {
	offsets := map[metadata.Key]Offset{}
	if len(keys) == 0 {
		return offsets, nil
	}
	var all kadm.OffsetResponses
	err := admin.Retry(ctx, func() (err error) {
		all, err = kadm.NewClient(in.client.Load()).FetchOffsets(kadm.RequireStable(ctx), in.id.Group)
		return err
	})
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, fmt.Errorf("fetch the offsets of group %s: %w", in.id.Group, err)
	}
	for _, key := range keys {
		switch o, ok := all.Lookup(key.Topic, key.Partition); {
		case o.Err != nil:
			return nil, fmt.Errorf("fetch the offset of %s: %w", key, o.Err)
		case ok && o.At >= 0:
			offsets[key] = Offset{Offset: o.At, Metadata: o.Metadata, epoch: o.LeaderEpoch}
		}
	}
	return offsets, nil
}
