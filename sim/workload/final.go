package workload

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/linearizability/history"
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
func FinalReads(env *Env, topics []*Topic, limit time.Duration, repair func() bool) {
	everything := topics == nil
	if everything {
		for _, t := range env.Recorder.Topics() {
			if !t.Gone() {
				topics = append(topics, t)
			}
		}
	}
	client := newClient(env, callLimit)
	defer client.close()
	client.byID = true
	f := newFetcher(client)
	f.least = fetchLeaderEpoch // this version also has log start offsets
	until := env.Clock.Mono().Add(limit)
	for len(topics) > 0 && !f.complete(topics) && env.Clock.Mono() < until {
		client.stale = true
		client.refresh(topics)
		client.pause(retryLater)
	}
	if everything {
		for _, b := range slices.Clone(client.brokers) {
			client.describeTopics(b.node, env.Recorder.Topics(), true)
			for _, t := range topics {
				for _, name := range env.Recorder.Altered(t) {
					if !strings.HasPrefix(name, "internal.") { // DescribeConfigs hides these
						client.describeSetting(b.node, t, name, true)
					}
				}
			}
		}
	}
	for _, topic := range topics { // open transactions end by their timeout
		for number := int32(0); topic.Spec.Transactional && number < topic.Partitions(); number++ {
			f.readFinally(topics, &cursor{topic: topic, number: number, position: history.Unknown}, true, until, repair)
			f.describeProducers(topic, number)
		}
	}
	for _, topic := range topics {
		for number := range topic.Partitions() {
			f.readFinally(topics, &cursor{topic: topic, number: number, position: history.Unknown}, false, until, repair)
		}
	}
}

// readFinally reads a partition from its log start offset to the high watermark. If committed is
// true, it reads only committed records.
func (f *fetcher) readFinally(topics []*Topic, at *cursor, committed bool, until clock.Mono, repair func() bool) {
	for !f.readOut(at, committed, repair) {
		if f.env.Clock.Mono() >= until {
			f.unserved(at)
			return
		}
		f.refresh(topics)
		f.pause(retryLater)
	}
}

// describeProducers records the producer epochs that a partition's leader reports, if it responds.
func (c *client) describeProducers(topic *Topic, number int32) {
	_, l := c.lead(topic, number)
	if l == nil {
		return
	}
	req := kmsg.NewPtrDescribeProducersRequest()
	req.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: topic.Spec.Name, Partitions: []int32{number}}}
	call := l.roundTrip(req, c.limit)
	if call.err != nil {
		c.failed(call.err)
		return
	}
	for _, t := range call.resp.(*kmsg.DescribeProducersResponse).Topics {
		for _, p := range t.Partitions {
			for _, known := range p.ActiveProducers {
				c.env.Recorder.Event(history.Event{
					Kind: history.EventProducer, Node: l.node, Topic: topic.Text(), Partition: number,
					Producer: &history.Producer{ID: known.ProducerID, Epoch: int16(known.ProducerEpoch)},
				})
			}
		}
	}
}

// unserved reports a partition that could not be read to its end.
func (f *fetcher) unserved(at *cursor) {
	if f.env.Recorder.damagedAt(at.key()) {
		f.env.trace(fmt.Sprintf("%s is damaged and stays unread from offset %d on", at, at.position))
		return
	}
	why := fmt.Sprintf("is not read beyond offset %d", at.position)
	if _, led := f.leaders[part{at.topic.ID, at.number}]; !led {
		why = "has no leader"
	}
	f.env.Recorder.Event(history.Event{Kind: history.EventUnserved, Node: history.Unknown, Topic: at.topic.Text(), Partition: at.number, Name: why})
}

// complete reports whether all leaders are known.
func (f *fetcher) complete(topics []*Topic) bool {
	for _, t := range topics {
		for number := range t.Partitions() {
			if _, ok := f.leaders[part{t.ID, number}]; !ok {
				return false
			}
		}
	}
	return !f.stale
}

// readOut reads a partition from the cursor to the high watermark and reports whether it got there.
// It starts again if the log start offset passes the cursor.
func (f *fetcher) readOut(at *cursor, committed bool, repair func() bool) bool {
	if at.position < 0 {
		offset, ok := f.listOffset(at, history.Earliest)
		if !ok {
			return false
		}
		at.position = offset
	}
	for {
		_, l := f.lead(at.topic, at.number)
		if l == nil {
			return false
		}
		results, ok := f.fetch(l, []*cursor{at}, fetchLimits{maxBytes: finalPartBytes, partBytes: finalPartBytes, final: true, committed: committed}, nil)
		if !ok || len(results) == 0 {
			return false
		}
		before := at.position
		f.advance(results)
		switch {
		case results[0].corrupt:
			return repair == nil || !repair() // without a repair, no more can be read
		case results[0].code != 0:
			return false
		case at.position >= results[0].high:
			return true
		case at.position == before:
			return false
		}
	}
}
