package leader

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/shard"
)

// Apache Kafka's share coordinator does not store the leader epochs of the records that a state describes. It stores
// the epoch of the last leader that has read the state, which is 0 after a reset. This file derives
// state.Snapshot.EpochsBelow from that.

// kafkaBound is the EpochsBelow of the state with a state epoch. The zero value means that it is unknown.
type kafkaBound struct{ stateEpoch, epochsBelow int32 }

// complete returns a state with the bound, unless it has its own.
func (b kafkaBound) complete(s state.Snapshot) state.Snapshot {
	if s.EpochsBelow == 0 && s.StateEpoch == b.stateEpoch {
		s.EpochsBelow = b.epochsBelow
	}
	return s
}

// mayHaveKafkaState reports whether one of Kafka's brokers may store the state, or may have written it.
func (s *Service) mayHaveKafkaState() bool {
	return s.cfg.Settings.Mixed || s.cfg.Manager.Image().Switch().Stage != metaimage.NoSwitch
}

// rewindKafkaState is like rewind for a state of Kafka. It precedes the first read in this leader epoch, which
// overwrites the last reader's epoch. It returns false if it has dropped the partition.
func (p *partition) rewindKafkaState() (kafkaBound, bool) {
	if p.leaderEpoch == 0 || !p.s.mayHaveKafkaState() {
		return kafkaBound{}, true
	}
	summary := p.perform(kmsg.ReadShareGroupStateSummary, state.Snapshot{})
	if summary.Code != kafka.ErrNone {
		p.fail(summary)
		return kafkaBound{}, false
	}
	bound := kafkaBound{summary.StateEpoch, summary.LeaderEpoch + 1}
	if summary.LeaderEpoch <= 0 { // a reset may have skipped records of any epoch
		q := shard.Query{Handle: p.replica, Kind: shard.QueryStatus}
		q.Do() // the status of a stopped shard has no unclean election
		bound.epochsBelow = q.Status.UncleanEpoch
	}
	if summary.Start == state.None || bound.epochsBelow == 0 || bound.epochsBelow > p.leaderEpoch {
		return bound, true
	}
	r := p.performAs(bound.epochsBelow-1, kmsg.ReadShareGroupState, state.Snapshot{})
	if r.Code == kafka.ErrFencedLeaderEpoch { // a later leader has read the state
		return kafkaBound{}, true
	}
	if r.Code != kafka.ErrNone {
		p.fail(r)
		return bound, false
	}
	p.stateEpoch = r.StateEpoch
	_, ok := p.rewind(bound.complete(r.Snapshot))
	return bound, ok
}

// replace stores a state instead of the one that an earlier leader has left. A write to Kafka's coordinator only
// advances the state, but an initialization replaces it. Moldau's coordinator ignores that repeated initialization.
func (p *partition) replace(s state.Snapshot) state.Result {
	if p.s.cfg.Settings.Mixed {
		r := p.perform(kmsg.InitializeShareGroupState, state.Snapshot{Start: s.Start})
		if r.Code != kafka.ErrNone {
			return r
		}
	}
	return p.perform(kmsg.WriteShareGroupState, s)
}
