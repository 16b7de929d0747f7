package world

import (
	"log/slog"
	"strings"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/cluster/quorum"
	"github.com/moldau/moldau/broker/coordinator/txn"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/fetcher"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/recovery"
	"github.com/moldau/moldau/linearizability/history"
)

// sink writes a broker's events to the trace while its process is alive.
type sink struct {
	node    *Node
	process *process
}

// Emit implements event.Sink.
func (s sink) Emit(e event.Event) {
	if !s.process.fence.Alive() {
		return
	}
	s.forward(e)
	if emitted := s.node.world.Emitted; emitted != nil {
		emitted(s.node, e)
	}
	if e.Level() < slog.LevelInfo {
		return
	}
	var b strings.Builder
	b.WriteString(e.Kind())
	for _, a := range e.Attrs() {
		b.WriteByte(' ')
		b.WriteString(a.Key)
		b.WriteByte('=')
		b.WriteString(a.Value.String())
	}
	s.node.world.Trace(s.node.Host, b.String())
}

// forward passes relevant events to the run's callbacks and the history.
func (s sink) forward(e event.Event) {
	cfg := &s.node.world.cfg
	switch e := e.(type) {
	case broker.DirectoryOffline:
		s.process.lose()
		if cfg.DirectoryGone != nil {
			cfg.DirectoryGone(s.node, e.Path, false)
		}
	case shard.DamageFound:
		s.process.lose() // the operator follows the hint in the event and restarts the node
	case quorum.LeaderElectedUnclean:
		if cfg.Elected != nil {
			cfg.Elected(e.Topic, e.Partition)
		}
	case fetcher.CorruptAnswer:
		if cfg.Unsound != nil {
			cfg.Unsound(e.Leader, e.Topic, e.Partition)
		}
	case recovery.LogCut:
		if cfg.LogCut != nil {
			cfg.LogCut(e.Topic, e.Partition)
		}
	case broker.PartitionsWithoutLeader:
		if cfg.Leaderless != nil {
			cfg.Leaderless(e.Topic, e.Partitions)
		}
	case quorum.OfficeWon:
		if cfg.Controls != nil {
			cfg.Controls(s.node, true)
		}
		s.lead(history.EventLeads, 0, history.Lead{Topic: kafka.MetadataTopicName, Epoch: e.Epoch})
	case quorum.VoteGiven:
		s.node.world.Event(history.Event{Kind: history.EventVoted, Node: s.node.ID, Vote: &history.Vote{Voter: e.Voter, To: e.To, Term: e.Epoch}})
	case quorum.OfficeLost:
		if cfg.Controls != nil {
			cfg.Controls(s.node, false)
		}
	case replica.LeaderEpochStarted:
		if cfg.Leads != nil {
			cfg.Leads(s.node, e.Topic, e.Partition, e.Epoch, true)
		}
		if cfg.Granted != nil {
			cfg.Granted(s.node, s.process.metadata(), e.Topic, e.Partition)
		}
		s.process.joins.forget(e.Source) // a recreated topic reuses the name and the partition epochs
		s.lead(history.EventLeads, e.Partition, history.Lead{Topic: e.Topic, Epoch: e.Epoch, End: e.Start, Damaged: e.Standing == seglog.Damaged})
	case replica.LeadEnded:
		if cfg.Leads != nil {
			cfg.Leads(s.node, e.Topic, e.Partition, e.Epoch, false)
		}
	case txn.TransactionTimedOut:
		s.node.world.Event(history.Event{Kind: history.EventTxnTimedOut, Node: s.node.ID, Producer: &history.Producer{ID: e.ProducerID, Epoch: e.Epoch}})
	case replica.ISRProposed:
		s.process.joins.proposed(e)
	case replica.ISRRefused:
		s.process.joins.forget(e.Source)
	case replica.LogTruncated:
		s.lead(history.EventCut, e.Partition, history.Lead{Topic: e.Topic, Epoch: e.Epoch, End: e.To, HighWatermark: e.HighWatermark})
	case replica.LogRestarted:
		s.lead(history.EventCut, e.Partition, history.Lead{Topic: e.Topic, Epoch: e.Epoch, End: e.To, HighWatermark: e.HighWatermark})
	}
}

// lead reports to the checkers what the node does with a partition's log.
func (s sink) lead(kind history.EventKind, partition int32, lead history.Lead) {
	s.node.world.Event(history.Event{Kind: kind, Node: s.node.ID, Partition: partition, Lead: &lead})
}
