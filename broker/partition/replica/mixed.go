package replica

import (
	"fmt"
	"log/slog"
	"math"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
)

// This file applies the rules K1 to K4, under which a replica runs in an Apache Kafka cluster.

// MixedRole is the part of a Role that exists only while Kafka's controllers manage the cluster.
type MixedRole struct {
	// KafkaBrokers lists the replicas whose brokers run Apache Kafka.
	KafkaBrokers []int32
	// AcceptsLoss is the topic's unclean.leader.election.enable.
	AcceptsLoss bool
}

// mixedState is valid for one leader epoch.
type mixedState struct {
	// notAhead lists the followers that have shown a held replica that they have no more records than it.
	notAhead []int32
	// outOfRange is set if a Kafka leader has rejected the fetch offset.
	outOfRange bool
}

func (role *Role) isKafka(broker int32) bool {
	return role.Mixed != nil && slices.Contains(role.Mixed.KafkaBrokers, broker)
}

// kafkaFetch is like FollowerFetch for a Kafka follower, which counts a record as stored
// when it has written it (rule K1).
func (r *Replica) kafkaFetch(now Times, p Position, f Fetch, ready *Ready) FetchAnswer {
	if f.LastFetchedEpoch != NoEpoch && f.Offset >= r.log.LogStart() {
		// The follower would repeat its request after OFFSET_OUT_OF_RANGE at the log start offset.
		epoch, end := r.log.EpochEnd(f.LastFetchedEpoch, r.leo)
		if epoch >= 0 && (epoch < f.LastFetchedEpoch || end < f.Offset) {
			return FetchAnswer{
				HighWatermark: r.hw, LastStable: r.lastStable(), LogStart: r.log.LogStart(),
				Diverging: EpochEnd{Epoch: epoch, Offset: end},
			}
		}
		// Kafka names its latest epoch, even if that has no batch yet, or begins later in its compacted log.
		if epoch >= 0 {
			f.LastFetchedEpoch = r.log.EpochBefore(f.Offset)
		}
	}
	p.LEO, p.LastEpoch = f.Offset, f.LastFetchedEpoch
	p.Durable, p.DurableEpoch = p.LEO, p.LastEpoch
	r.recordRequest(now, p, ready)
	return r.toFollower(&f, false)
}

// queryOffset is the fetch offset of a query. No log reaches it, so Kafka reports a divergence, together with its log
// start offset, and records no position.
const queryOffset = math.MaxInt64

// queries reports whether the follower must learn the log start offset of a Kafka leader before it fetches (rule K2).
// Kafka omits that offset from OFFSET_OUT_OF_RANGE. It also adds any follower to the ISR that fetches from the high
// watermark, even if the beginning of its log is missing.
func (r *Replica) queries() bool {
	return r.role.isKafka(r.role.Leader) && (r.start == startUnverified || r.mixed.outOfRange)
}

// takeKafkaResponse handles the responses of a Kafka leader that concern its log start offset. It reports
// whether a was such a response.
func (r *Replica) takeKafkaResponse(now Times, a *Answer, ready *Ready) bool {
	isQuery := a.Ask.Offset == queryOffset
	switch {
	case !isQuery && a.Code != kafka.ErrOffsetOutOfRange:
		return false
	case !r.mayRequest() || !r.sameLeader(&a.Ask) || isQuery != r.queries():
	case !isQuery:
		r.mixed.outOfRange = r.awaits(a)
	case a.Code != kafka.ErrNone || a.LogStart < 0:
		ready.Backoff = true
	default:
		r.adoptStart(now, a.LogStart, ready)
	}
	a.Data.Release()
	ready.Follow = true
	return true
}

// adoptStart restarts the log at the log start offset of a Kafka leader, unless the log can be continued.
func (r *Replica) adoptStart(now Times, start int64, ready *Ready) {
	rejected := r.mixed.outOfRange
	r.mixed.outOfRange = false
	missesStart := start < r.log.LogStart() && (r.start == startUnverified || r.emptyAboveZero())
	switch {
	case start > r.leo:
		r.restart(now, start, nil, ready)
	case missesStart:
		r.restart(now, start, r.log.Producers().Below(start), ready)
	default:
		r.start = startVerified
		ready.Backoff = rejected
	}
}

// held reports whether an elected replica must not lead yet (rule K3). If no complete replica is left, Kafka's
// controller elects the last known leader, whatever that has lost. The followers would then truncate the only copies
// of acknowledged records. The rule relies only on the metadata, so that it also holds after a restart.
func (r *Replica) held() bool {
	mixed := r.role.Mixed
	if mixed == nil || mixed.AcceptsLoss || !r.role.Recovering || r.role.Leader != r.cfg.NodeID {
		return false
	}
	return len(r.unproven()) > 0
}

// unproven returns the other replicas that may have records which this log is missing.
func (r *Replica) unproven() []int32 {
	return slices.DeleteFunc(slices.Clone(r.role.Replicas), func(b int32) bool {
		return b == r.cfg.NodeID || slices.Contains(r.mixed.notAhead, b)
	})
}

// compareLogs records the fetch of a follower to a held replica, which leads once no follower is ahead. As in Moldau's
// own election, the log with the later epoch is ahead, and then the longer log.
func (r *Replica) compareLogs(now Times, p *Position, f *Fetch, ready *Ready) {
	if p.LeaderEpoch != r.role.LeaderEpoch || !slices.Contains(r.unproven(), p.Broker) {
		return
	}
	epoch := r.log.EpochBefore(r.leo)
	ahead := f.LastFetchedEpoch > epoch || (f.LastFetchedEpoch == epoch && f.Offset > r.leo)
	hasLostStart := r.start == startUnverified && p.LogStart < r.log.LogStart()
	isEmpty := f.LastFetchedEpoch == NoEpoch || f.Offset == p.LogStart
	if !isEmpty && (ahead || hasLostStart) {
		ready.Events = append(ready.Events,
			LeadershipHeld{Source: r.source(), Awaited: r.unproven(), Ahead: []int32{p.Broker}})
		return
	}
	r.mixed.notAhead = append(slices.Clip(r.mixed.notAhead), p.Broker) // clones of the replica share the slice
	r.takeRole(now, false, ready)
	r.advance(now, ready)
}

// leftUnchanged reports whether Kafka's controller has accepted a proposal without a new partition epoch, because it
// equals the committed ISR. As on Kafka's own leaders, that ends all earlier proposals (rule K4).
func (r *Replica) leftUnchanged(d ProposalResult) bool {
	return r.role.Mixed != nil && d.PartitionEpoch == r.role.PartitionEpoch
}

// LeadershipHeld reports that Kafka's controller has elected the replica uncleanly, and that it serves nothing because
// other replicas may have more records.
type LeadershipHeld struct {
	Source
	Awaited []int32 // the brokers that have not shown a shorter or equal log
	Ahead   []int32 // those that are known to have more records
}

// Kind implements event.Event.
func (LeadershipHeld) Kind() string { return "leadership-held" }

// Level implements event.Event.
func (LeadershipHeld) Level() slog.Level { return slog.LevelError }

// Attrs implements event.Event.
func (e LeadershipHeld) Attrs() []slog.Attr {
	remedy := "start the awaited brokers"
	if len(e.Ahead) > 0 {
		remedy = "stop this broker and run an unclean election with kafka-leader-election.sh"
	}
	remedy += ", or accept the loss with unclean.leader.election.enable=true on the topic"
	return e.attrs(slog.Any("awaited", e.Awaited), slog.Any("ahead", e.Ahead), slog.String("repair", remedy))
}

// Lasts implements event.Lasting.
func (e LeadershipHeld) Lasts() (string, bool) {
	if len(e.Ahead) == 0 {
		return "", true
	}
	return fmt.Sprint("held: ", e.Topic, "-", e.Partition), true
}
