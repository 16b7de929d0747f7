package unrecorded

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/records"
)

const (
	listLeaderEpoch = 4  // the first ListOffsets version with leader epochs
	debugReplica    = -2 // the replica ID with which a follower serves ListOffsets
)

// RandomReader is an actor that reads from any broker, whether it leads, follows or has no replica. It uses random
// versions, epochs, racks and limits, and offsets near the ends of the log. Its requests are not recorded.
type RandomReader struct {
	Topics  []*actor.Topic // read in addition to ScratchTopic
	Racks   []string
	Every   time.Duration // mean time between steps
	Timeout time.Duration
	// Report receives the description of each response that violates the protocol.
	Report func(text string)
}

// Run implements Actor.
func (a RandomReader) Run(env *actor.Env) {
	c := actor.NewClient(env, a.Timeout)
	defer c.Close()
	for !env.Stopping() && !env.IsCalm() {
		clear(c.Versions.Drawn)
		if p := a.target(c); p != nil {
			p.run()
		}
		c.Pause(time.Duration(env.Rand.Int64N(2 * int64(a.Every))))
	}
}

// readProbe is a sequence of reads of one partition on one connection.
type readProbe struct {
	*RandomReader
	client    *actor.Client
	link      *actor.Link
	spec      *actor.TopicSpec
	id        [16]byte
	partition kmsg.MetadataResponseTopicPartition // according to the same node
}

// target draws a node and a partition. It returns nil if either is unavailable.
func (a *RandomReader) target(c *actor.Client) *readProbe {
	draw := c.Env.Rand
	l, spec := c.Link(c.AnyBroker()), actor.Pick(draw, &actor.TopicSpec{Name: actor.ScratchTopic}, &actor.Pick(draw, a.Topics...).Spec)
	if l == nil {
		return nil
	}
	topic := c.MetadataOf(l, spec.Name)
	if topic == nil || l.Node == actor.AnyNode {
		return nil
	}
	return &readProbe{RandomReader: a, client: c, link: l, spec: spec, id: topic.TopicID, partition: actor.Pick(draw, topic.Partitions...)}
}

func (p *readProbe) run() {
	draw := p.client.Env.Rand
	target := actor.Pick(draw, history.Earliest, history.Latest, history.Latest, history.MaxTimestamp, p.client.Env.Clock.Wall()-draw.Int64N(actor.TimesBackMs))
	listed, committed := p.listOffset(target)
	for range 2 {
		offset := max(0, listed.Offset+actor.Pick[int64](draw, 0, 0, 0, -1, 1, -draw.Int64N(30), draw.Int64N(30)))
		first := p.fetch(offset)
		found := committed && listed.Timestamp >= 0 && offset == listed.Offset && p.spec.Durability == history.DurabilitySync
		if found && first != nil && p.spec.Compacted {
			found = first.BaseOffset <= offset // otherwise the cleaner has removed the record since the lookup
		}
		if found && first != nil && first.LeaderEpoch != listed.LeaderEpoch {
			p.report("lists offset %d with leader epoch %d, but its batch has epoch %d", offset, listed.LeaderEpoch, first.LeaderEpoch)
		}
	}
	p.epochEnd()
}

func (p *readProbe) report(format string, args ...any) {
	p.Report(fmt.Sprintf("%s-%d: n%d ", p.spec.Name, p.partition.Partition, p.link.Node) + fmt.Sprintf(format, args...))
}

// currentEpoch draws the leader epoch that a request claims to know.
func (p *readProbe) currentEpoch() int32 {
	e := p.partition.LeaderEpoch
	return actor.Pick(p.client.Env.Rand, e, e, e, e, e, -1, -1, e-1, e+1)
}

// pastEpoch draws a leader epoch that the log may or may not contain.
func (p *readProbe) pastEpoch() int32 {
	return max(0, p.partition.LeaderEpoch+1-p.client.Env.Rand.Int32N(5))
}

// checkRole checks the error code of a request. leaderOf is the epoch that the node must lead to serve it, or -1.
func (p *readProbe) checkRole(req kmsg.Request, code int16, leaderOf int32) {
	name, known := kmsg.NameForKey(req.Key()), &p.partition
	switch code := kafka.ErrorCode(code); {
	case p.spec.Name == actor.ScratchTopic: // the metadata may describe a deleted topic
	case code == kafka.ErrUnknownTopicOrPartition, code == kafka.ErrUnknownTopicID, code == kafka.ErrUnknownServerError:
		p.report("responds to %s with %s, although its metadata has the partition", name, code.Name())
	case code == kafka.ErrNone && leaderOf >= 0 && leaderOf == known.LeaderEpoch && known.Leader >= 0 && known.Leader != p.link.Node:
		p.report("serves %s v%d in epoch %d, which n%d leads", name, req.GetVersion(), leaderOf, known.Leader)
	}
}

// listOffset looks up an offset. committed reports that the leader has found it for a consumer.
func (p *readProbe) listOffset(target int64) (listed kmsg.ListOffsetsResponseTopicPartition, committed bool) {
	draw, one := p.client.Env.Rand, kmsg.NewListOffsetsRequestTopicPartition()
	one.Partition, one.CurrentLeaderEpoch, one.Timestamp = p.partition.Partition, p.currentEpoch(), target
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID, req.IsolationLevel = actor.Pick[int32](draw, -1, debugReplica), actor.Pick[int8](draw, 0, 1)
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: p.spec.Name, Partitions: []kmsg.ListOffsetsRequestTopicPartition{one}}}
	p.client.SetVersion(req, max(listLeaderEpoch, actor.LeastFor(target)))
	resp, ok := p.client.Unrecorded(p.link, req).(*kmsg.ListOffsetsResponse)
	if !ok {
		return listed, false
	}
	if listed = resp.Topics[0].Partitions[0]; req.ReplicaID == debugReplica {
		return listed, false
	}
	p.checkRole(req, listed.ErrorCode, one.CurrentLeaderEpoch)
	return listed, listed.ErrorCode == 0
}

func (p *readProbe) epochEnd() {
	one := kmsg.OffsetForLeaderEpochRequestTopicPartition{Partition: p.partition.Partition, CurrentLeaderEpoch: p.currentEpoch(), LeaderEpoch: p.pastEpoch()}
	req := actor.EpochEndRequest(p.spec.Name, one)
	p.client.SetVersion(req, actor.AnyVersion)
	if resp, ok := p.client.Unrecorded(p.link, req).(*kmsg.OffsetForLeaderEpochResponse); ok {
		p.checkRole(req, resp.Topics[0].Partitions[0].ErrorCode, one.CurrentLeaderEpoch)
	}
}

// fetch fetches from an offset, and returns the first batch or nil.
func (p *readProbe) fetch(offset int64) *records.Batch {
	draw, one := p.client.Env.Rand, kmsg.NewFetchRequestTopicPartition()
	one.Partition, one.FetchOffset, one.PartitionMaxBytes = p.partition.Partition, offset, actor.Pick[int32](draw, 0, 100, 4000, 4000)
	one.CurrentLeaderEpoch, one.LastFetchedEpoch = p.currentEpoch(), actor.Pick(draw, -1, p.pastEpoch())
	req := kmsg.NewPtrFetchRequest()
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = actor.Pick[int32](draw, 0, 150, 500), actor.Pick[int32](draw, 0, 1, 1, 1000), actor.Pick[int32](draw, 0, 100, 4000, 4000)
	req.SessionEpoch, req.IsolationLevel, req.Rack = -1, actor.Pick[int8](draw, 0, 1), actor.Pick(draw, p.Racks...)
	req.Topics = []kmsg.FetchRequestTopic{{Topic: p.spec.Name, TopicID: p.id, Partitions: []kmsg.FetchRequestTopicPartition{one}}}
	p.client.SetVersion(req, actor.Pick[int16](draw, actor.FetchLeast, actor.FetchLeaderEpoch, actor.FetchLeaderEpoch))
	resp, ok := p.client.Unrecorded(p.link, req).(*kmsg.FetchResponse)
	if !ok || resp.ErrorCode != 0 {
		return nil
	}
	got, leaderOf := &resp.Topics[0].Partitions[0], int32(-1)
	if req.Version < actor.FetchRack {
		leaderOf = actor.Fenced(req.Version, one.CurrentLeaderEpoch)
	}
	if p.checkRole(req, got.ErrorCode, leaderOf); got.ErrorCode != 0 || got.PreferredReadReplica >= 0 || got.DivergingEpoch.Epoch >= 0 {
		return nil
	}
	end := got.HighWatermark
	if req.IsolationLevel == 1 {
		end = got.LastStableOffset
	}
	return p.checkBatches(got.RecordBatches, offset, end, int(min(req.MaxBytes, one.PartitionMaxBytes)))
}

// checkBatches checks that a fetch stays between two offsets, and that only a single batch exceeds its size
// limit (KIP-74). It returns the first batch or nil.
func (p *readProbe) checkBatches(raw []byte, from, end int64, limit int) (first *records.Batch) {
	for rest := raw; len(rest) > 0; {
		b, after, err := records.Next(rest)
		switch {
		case err != nil && first == nil:
			p.report("returns no complete batch for offset %d: %v", from, err)
		case err != nil: // the last batch may be incomplete
		case b.LastOffset() < from || b.BaseOffset >= end:
			p.report("returns offsets %d to %d for a fetch from %d that must end at %d", b.BaseOffset, b.LastOffset(), from, end)
		case first == nil:
			first = b
		case len(raw) > limit:
			p.report("returns several batches with %d bytes for a limit of %d", len(raw), limit)
		}
		rest = after
	}
	return first
}
