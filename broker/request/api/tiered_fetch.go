package api

import (
	"errors"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/remote/tier/remote"
	"github.com/moldau/moldau/broker/storage/consumerread"
)

// This file serves the partitions of a fetch whose offsets are only in the object store.

// errTierRead means that a load from the object store has failed. The tier reports the cause.
var errTierRead = errors.New("cannot read from the object store")

// prepareRemote starts the loads that the fetch needs, all concurrently but only as many as its byte
// limit can use. It reports whether a partition has records or an error, and whether any is loading.
func (c *fetchCall) prepareRemote() (ready, loading bool) {
	left := -1
	for i := range c.parts {
		p := &c.parts[i]
		if !p.isRemote() || c.early {
			continue
		}
		if c.loaded == nil {
			c.loaded = make(chan struct{}, 1)
		}
		if left < 0 {
			left = max(c.h.responseBudget(c.req.maxBytes).left, 1)
		}
		root, progress := c.resume(p)
		if progress.SkippedTo >= min(root.End, c.upperBound(p)) { // the store has no record for this consumer
			ready = true
			continue
		}
		cached, err := c.h.cfg.Tier.Reader().Prepare(root, max(p.offset, progress.SkippedTo), c.loaded)
		if err != nil { // never OFFSET_OUT_OF_RANGE, on which consumers skip records
			p.code, ready = kafka.ErrKafkaStorageError, true
			continue
		}
		ready, loading = ready || cached, loading || !cached
		if left -= max(1, min(int(p.maxBytes), remote.BlockBytes)); left <= 0 {
			break
		}
	}
	return ready, loading
}

// resume returns the root of a partition, or nil, and the progress of earlier fetches from the same offset.
// A fetch from disk can have progress too, because the last record before its offset may be in the object store.
func (c *fetchCall) resume(p *fetchPartition) (*metarecord.Root, consumerread.Progress) {
	root := p.result.Remote
	if root == nil {
		if state := c.img.Partition(p.handle.ID); state != nil {
			root = state.Root
		}
	}
	if root == nil || c.req.exact {
		return root, consumerread.Progress{}
	}
	return root, c.h.cfg.Tier.Reader().Resume(root, p.offset, c.upperBound(p))
}

// upperBound returns the offset after the last one that the fetch may return.
func (c *fetchCall) upperBound(p *fetchPartition) int64 {
	if c.req.committed {
		return p.result.LastStable
	}
	return p.result.HighWatermark
}

func (p *fetchPartition) isRemote() bool {
	return p.code == kafka.ErrNone && p.handle != nil && p.result.Remote != nil && !p.redirected
}

// remoteWait returns how much longer a fetch waits for loads. left is the rest of its own wait. As in
// Kafka, it waits for remote.fetch.max.wait.ms even if the client permits less.
func (c *fetchCall) remoteWait(left time.Duration) time.Duration {
	return min(left+max(0, c.h.cfg.Tier.Settings().FetchWait-millis(c.req.maxWaitMs)), remote.PollInterval)
}

// awaitsRebuild reports whether the offset is in an upload that a recovery of the quorum has lost. The leader
// then has the offset neither on its disk nor in its root, and plans no read although the offset is committed.
func (c *fetchCall) awaitsRebuild(p *fetchPartition) bool {
	answer := &p.result
	if p.code != kafka.ErrNone || answer.Available > 0 || answer.Remote != nil || answer.Diverging.Epoch >= 0 {
		return false
	}
	if p.offset >= c.upperBound(p) {
		return false
	}
	state := c.img.Partition(p.handle.ID)
	return state != nil && state.Root != nil && state.Root.Tiered && state.Root.LeaderEpoch < 0 && p.offset >= state.Root.End
}
