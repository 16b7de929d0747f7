package leader

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/internal/share/state"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/shard"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// rewind removes the state of the records that an unclean election has removed from the log. New records
// reuse their offsets, and would otherwise count as delivered. It returns false if it has dropped the partition.
func (p *partition) rewind(s state.Snapshot) (state.Snapshot, bool) {
	if s.EpochsBelow == 0 || s.EpochsBelow > p.leaderEpoch {
		return s, true
	}
	q := shard.Query{Handle: p.replica, Kind: shard.QueryEpochEnd, CurrentLeaderEpoch: p.leaderEpoch, Epoch: s.EpochsBelow - 1}
	if !q.Do() || q.EpochEnd.Code != kafka.ErrNone {
		p.drop(kafka.ErrNotLeaderOrFollower, "")
		return s, false
	}
	end := q.EpochEnd.Offset
	if end < 0 || end >= s.End() {
		return s, true
	}
	mark.Hit("share.state-rewound")
	kept := s.Rewound(end)
	if r := p.perform(kmsg.WriteShareGroupState, kept); r.Code != kafka.ErrNone {
		p.fail(r)
		return s, false
	}
	p.s.cfg.Events.Emit(StateRewound{p.place(), s.End(), end})
	return kept, true
}
