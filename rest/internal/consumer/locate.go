package consumer

import (
	"context"
	"fmt"
	"maps"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/rest/internal/metadata"
	"github.com/moldau/moldau/rest/internal/wire"
)

// topicsByName holds the results of metadata lookups.
type topicsByName map[string]topicLookup

type topicLookup struct {
	topic *kmsg.MetadataResponseTopic
	err   error
}

// lookUpTopics refreshes the metadata of the cursors' topics. If the broker does not respond in time,
// the previous metadata stays in use.
func (p *poll) lookUpTopics(ctx context.Context, cursors []*cursor) {
	if p.calls.topics == nil {
		age := metadata.Recent
		if p.stale {
			age = retryPause
		}
		p.stale = false
		wait := responseWait
		found := topicsByName{}
		for _, c := range cursors {
			found[c.key.Topic] = p.topics[c.key.Topic]
			if found[c.key.Topic].topic == nil {
				wait = callTimeout
			}
		}
		client := p.client.Load()
		p.calls.topics = startCall(p.Instance, wait, func(ctx context.Context) (topicsByName, error) {
			for name, previous := range maps.Clone(found) { //det:ok each entry is independent
				topic, err := metadata.Topic(ctx, client, name, age)
				if previous.topic == nil || ctx.Err() == nil {
					found[name] = topicLookup{topic, err}
				}
			}
			return found, nil
		})
	}
	if p.calls.topics.await(ctx) {
		p.topics = p.calls.topics.value
		p.calls.topics = nil
	}
}

// locate returns the cursors whose partitions have a leader.
func (p *poll) locate(ctx context.Context, cursors []*cursor) (located []*cursor, err error) {
	p.lookUpTopics(ctx, cursors)
	for _, c := range cursors {
		found := p.topics[c.key.Topic]
		if found.err != nil {
			err = graver(err, fmt.Errorf("topic %s: %w", c.key.Topic, found.err))
			continue
		}
		if found.topic == nil { // a later round has the result
			continue
		}
		switch partition := metadata.Partition(found.topic, c.key.Partition); {
		case partition == nil:
			err = graver(err, kerr.UnknownTopicOrPartition)
		case partition.Leader < 0:
			err = graver(err, fmt.Errorf("partition %s: %w", c.key, kerr.LeaderNotAvailable))
		default:
			c.leader = partition.Leader
			c.leaderEpoch = partition.LeaderEpoch
			p.identify(c, found.topic.TopicID)
			located = append(located, c)
		}
	}
	return located, err
}

// identify records the topic ID of a partition. It discards the position in a topic that was created again.
func (p *poll) identify(c *cursor, topicID [16]byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if known := c.position.topicID; known != topicID && known != [16]byte{} {
		c.place = place{unresolved, noEpoch}
		c.position.place = c.place
	}
	c.topicID = topicID
	c.position.topicID = topicID
}

// start is the result of the lookup for a missing position.
type start struct {
	place
	replaces  int64 // unresolved or outOfRange
	committed bool
}

// resolve sets the missing positions from the committed offsets or from auto.offset.reset.
func (p *poll) resolve(ctx context.Context, cursors []*cursor) error {
	var missing []cursor
	for _, c := range cursors {
		if c.offset < 0 {
			missing = append(missing, *c)
		}
	}
	if len(missing) == 0 {
		p.calls.starts = nil
		return nil
	}
	if p.calls.starts == nil {
		wait := responseWait
		if len(missing) == len(cursors) { // the poll has nothing else to do
			wait = callTimeout
		}
		in := p.Instance
		p.calls.starts = startCall(in, wait, func(ctx context.Context) (map[*position]start, error) { return in.findStarts(ctx, missing) })
	}
	lookup := p.calls.starts
	if !lookup.await(ctx) {
		return nil
	}
	p.calls.starts = nil
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range cursors {
		found, ok := lookup.value[c.position]
		if ok && found.replaces == c.offset {
			c.place = found.place
			c.position.place = found.place
			c.position.dirty = !found.committed
		}
	}
	return lookup.err
}

// findStarts looks up missing positions. After an error, the result has the partitions that succeeded.
func (in *Instance) findStarts(ctx context.Context, missing []cursor) (map[*position]start, error) {
	var keys []metadata.Key
	for _, c := range missing {
		if c.offset == unresolved {
			keys = append(keys, c.key)
		}
	}
	committed, err := in.Committed(ctx, keys)
	if err != nil {
		return nil, err
	}
	starts := map[*position]start{}
	resets := map[metadata.Key]int64{}
	for _, c := range missing {
		switch found, ok := committed[c.key]; {
		case ok:
			starts[c.position] = start{place: place{found.Offset, found.epoch}, replaces: c.offset, committed: true}
		case in.Reset == "earliest":
			resets[c.key] = metadata.Start
		case in.Reset == "latest":
			resets[c.key] = metadata.End
		default:
			return starts, wire.Errorf(wire.IllegalState, "The partition %s has no valid offset, and auto.offset.reset is none.", c.key)
		}
	}
	offsets, err := metadata.Offsets(ctx, in.client.Load(), in.config.Isolation, resets)
	for _, c := range missing {
		if offset, ok := offsets[c.key]; ok {
			starts[c.position] = start{place: place{offset, noEpoch}, replaces: c.offset}
		}
	}
	return starts, err
}
