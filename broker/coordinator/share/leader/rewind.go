package leader

import (
	"slices"

	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// rewind removes the state of the records that an unclean election has removed from the log. Other records
// have their offsets, and would otherwise count as delivered. It returns false if it has dropped the partition.
func (p *partition) rewind(s state.Snapshot) (state.Snapshot, bool) {
	if s.EpochsBelow > p.leaderEpoch || s.End() <= 0 {
		return s, true
	}
	if s.EpochsBelow == 0 {
		p.warnUnverified(s)
		return s, true
	}
	end, ok := p.commonEnd(s)
	if !ok || end >= s.End() {
		return s, ok
	}
	mark.Hit("share.state-rewound")
	kept := s.Rewound(end)
	if r := p.replace(kept); r.Code != kafka.ErrNone {
		p.fail(r)
		return s, false
	}
	p.s.cfg.Events.Emit(StateRewound{p.place(), s.End(), end})
	return kept, true
}

// commonEnd returns the offset below which the log has the records that a state describes. The log may
// be missing whole epochs of the state, and may continue an older epoch at their offsets (KIP-279).
func (p *partition) commonEnd(s state.Snapshot) (int64, bool) {
	epochs := s.Epochs
	if len(epochs) == 0 {
		epochs = []state.EpochStart{{Epoch: s.EpochsBelow - 1, Offset: s.End()}}
	}
	end := s.End()
	for _, e := range slices.Backward(epochs) {
		found, ok := p.epochEnd(e.Epoch)
		if !ok || found.Offset < 0 {
			return end, ok
		}
		end = min(end, found.Offset)
		if found.Epoch == e.Epoch {
			return end, true
		}
		end = min(end, e.Offset)
	}
	if len(epochs) == state.EpochsKept { // the logs may have diverged in an epoch that is no longer listed
		p.warnUnverified(s)
	}
	return end, true
}

// epochEnd performs OffsetForLeaderEpoch. It returns false if it has dropped the partition.
func (p *partition) epochEnd(epoch int32) (replica.EpochEnd, bool) {
	q := shard.Query{Handle: p.replica, Kind: shard.QueryEpochEnd, CurrentLeaderEpoch: p.leaderEpoch, Epoch: epoch}
	if !q.Do() || q.EpochEnd.Code != kafka.ErrNone {
		p.drop(kafka.ErrNotLeaderOrFollower, "")
		return q.EpochEnd, false
	}
	return q.EpochEnd, true
}

// loadEpochs reads the leader epochs of the log. It returns false if it has dropped the partition.
func (p *partition) loadEpochs() bool {
	_, ok := p.epochEnd(p.leaderEpoch) // the list must include this epoch
	if !ok {
		return false
	}
	q := shard.Query{Handle: p.replica, Kind: shard.QueryProducers}
	if !q.Do() {
		p.drop(kafka.ErrNotLeaderOrFollower, "")
		return false
	}
	for _, e := range q.Epochs {
		p.epochs = append(p.epochs, state.EpochStart{Epoch: e.Epoch, Offset: e.Offset})
	}
	return true
}

// warnUnverified reports a state that may describe other records than the log has, unless there has been no election.
func (p *partition) warnUnverified(s state.Snapshot) {
	if p.leaderEpoch > 0 {
		p.s.cfg.Events.Emit(StateUnverified{p.place(), s.Start})
	}
}
