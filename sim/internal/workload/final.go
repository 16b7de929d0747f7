package workload

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

const finalPartBytes = 1 << 20 // size limit of one final fetch

// FinalReads reads every partition of the topics from the log start offset to the high watermark,
// and records the reads as final. No other operation may be in progress. A partition with a damaged
// log may be unavailable. Any other partition that cannot be read within limit is reported in the
// history.
//
// On corrupt data, FinalReads calls repair, which tries to replace the replica and reports whether
// it did. If repair is nil, the rest of the partition is not read.
//
// If topics is nil, FinalReads reads all declared topics that were not deleted. It then also
// queries every broker about each topic, including deleted ones, and about each changed setting.
func FinalReads(env *actor.Env, topics []*actor.Topic, limit time.Duration, repair func() bool) {
	everything := topics == nil
	if everything {
		for _, t := range env.Recorder.Topics() {
			if !t.Gone() {
				topics = append(topics, t)
			}
		}
	}
	client := actor.NewClient(env, callLimit)
	defer client.Close()
	client.ByID = true
	f := actor.NewFetcher(client)
	f.Least = actor.FetchLeaderEpoch // this version also has log start offsets
	until := env.Clock.Mono().Add(limit)
	for len(topics) > 0 && !complete(f, topics) && env.Clock.Mono() < until {
		client.Stale = true
		client.Refresh(topics)
		client.Pause(actor.RetryLater)
	}
	if everything {
		for _, b := range slices.Clone(client.Brokers) {
			describeTopics(client, b.Node, env.Recorder.Topics(), true)
			for _, t := range topics {
				for _, name := range env.Recorder.Altered(t) {
					if !strings.HasPrefix(name, "internal.") { // DescribeConfigs hides these
						describeSetting(client, b.Node, t, name, true)
					}
				}
			}
		}
	}
	for _, topic := range topics { // open transactions end by their timeout
		for number := int32(0); topic.Spec.Transactional && number < topic.Partitions(); number++ {
			readFinally(f, topics, &actor.Cursor{Topic: topic, Number: number, Position: history.Unknown}, true, until, repair)
			describeProducers(f.Client, topic, number)
		}
	}
	for _, topic := range topics {
		for number := range topic.Partitions() {
			readFinally(f, topics, &actor.Cursor{Topic: topic, Number: number, Position: history.Unknown}, false, until, repair)
		}
	}
}

// readFinally reads a partition from its log start offset to the high watermark. If committed is
// true, it reads only committed records.
func readFinally(f *actor.Fetcher, topics []*actor.Topic, at *actor.Cursor, committed bool, until clock.Mono, repair func() bool) {
	from := int32(history.Unknown)
	for !readOut(f, at, &from, committed, repair) {
		if f.Env.Clock.Mono() >= until {
			unserved(f, at)
			return
		}
		f.Refresh(topics)
		f.Pause(actor.RetryLater)
	}
}

// describeProducers records the producer epochs that a partition's leader reports, if it responds.
func describeProducers(c *actor.Client, topic *actor.Topic, number int32) {
	_, l := c.Lead(topic, number)
	if l == nil {
		return
	}
	req := kmsg.NewPtrDescribeProducersRequest()
	req.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: topic.Spec.Name, Partitions: []int32{number}}}
	call := l.RoundTrip(req, c.CallTimeout)
	if call.Err != nil {
		c.Failed(call.Err)
		return
	}
	for _, t := range call.Resp.(*kmsg.DescribeProducersResponse).Topics {
		for _, p := range t.Partitions {
			for _, known := range p.ActiveProducers {
				c.Env.Recorder.Event(history.Event{
					Kind: history.EventProducer, Node: l.Node, Topic: topic.Text(), Partition: number,
					Producer: &history.Producer{ID: known.ProducerID, Epoch: int16(known.ProducerEpoch)},
				})
			}
		}
	}
}

// unserved reports a partition that could not be read to its end.
func unserved(f *actor.Fetcher, at *actor.Cursor) {
	if f.Env.Recorder.DamagedAt(at.Key()) {
		f.Env.Trace(fmt.Sprintf("%s is damaged and stays unread from offset %d on", at, at.Position))
		return
	}
	why := fmt.Sprintf("is not read beyond offset %d", at.Position)
	if _, led := f.Leaders[actor.Part{Topic: at.Topic.ID, Number: at.Number}]; !led {
		why = "has no leader"
	}
	f.Env.Recorder.Event(history.Event{Kind: history.EventUnserved, Node: history.Unknown, Topic: at.Topic.Text(), Partition: at.Number, Name: why})
}

// complete reports whether all leaders are known.
func complete(f *actor.Fetcher, topics []*actor.Topic) bool {
	for _, t := range topics {
		for number := range t.Partitions() {
			if _, ok := f.Leaders[actor.Part{Topic: t.ID, Number: number}]; !ok {
				return false
			}
		}
	}
	return !f.Stale
}

// readOut reads a partition from the cursor to the high watermark and reports whether it got there.
// It starts again if the log start offset passes the cursor, or if the leader is no longer the node in from.
func readOut(f *actor.Fetcher, at *actor.Cursor, from *int32, committed bool, repair func() bool) bool {
	for {
		_, l := f.Lead(at.Topic, at.Number)
		if l == nil {
			return false
		}
		if at.Position < 0 || l.Node != *from {
			offset, ok := f.ListOffset(at, history.Earliest)
			if !ok {
				return false
			}
			at.Position, *from = offset, l.Node
		}
		results, ok := f.Fetch(l, []*actor.Cursor{at}, actor.FetchLimits{MaxBytes: finalPartBytes, PartBytes: finalPartBytes, Final: true, Committed: committed}, nil)
		if !ok || len(results) == 0 {
			return false
		}
		before := at.Position
		advance(f, results)
		switch {
		case results[0].Corrupt:
			return repair == nil || !repair() // without a repair, no more can be read
		case results[0].Code != 0:
			return false
		case at.Position >= results[0].High:
			return true
		case at.Position == before:
			return false
		}
	}
}
