package fetchsession

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
)

// Queue marks a partition for the next shard query.
func (s *Follower) Queue(at int) {
	p := &s.parts[at]
	if p.flow != flowSuspended && !p.turn.queued() {
		p.turn.enqueue()
		s.dirty = append(s.dirty, at)
	}
}

// Queued returns the indices of the partitions for the next shard query. It is valid until Collect.
func (s *Follower) Queued() []int { return s.dirty }

// Part returns the partition at an index. It is valid until the next Update.
func (s *Follower) Part(at int) *FollowerPart { return &s.parts[at] }

// Index returns the index of a partition that is in the session.
func (s *Follower) Index(id kafka.TopicPartition) int { return s.byKey[id] }

// ShardQuery builds the shard query for one partition.
func (s *Follower) ShardQuery(at int, broker int32, brokerEpoch int64) shard.FollowerPart {
	p := &s.parts[at]
	from, position := p.Cursor(), s.position(p)
	position.Broker = broker
	position.BrokerEpoch = brokerEpoch
	return shard.FollowerPart{
		Handle: p.Handle, Index: at, Position: position, MayStream: p.mayStream(), Streaming: p.Streaming(),
		Ask: replica.Fetch{
			Offset: from.Offset, CurrentLeaderEpoch: p.Request.Epoch, LastFetchedEpoch: from.LastEpoch,
			MaxBytes: int(p.Request.MaxBytes), AtLeastOne: true,
		},
	}
}

// position returns the position in a partition's request, with any later report about the records that the
// follower had or was sent.
func (s *Follower) position(p *FollowerPart) replica.Position {
	a := &p.Request
	position := replica.Position{
		LeaderEpoch: a.Epoch, LEO: a.Offset, LastEpoch: a.LastEpoch,
		Durable: a.Follows.Durable, DurableEpoch: a.Follows.DurableEpoch, LogStart: a.Follows.LogStart,
	}
	s.mu.Lock()
	d, ok := s.reported[p.ID]
	s.mu.Unlock()
	if !ok || d.LeaderEpoch != a.Epoch {
		return position
	}
	if d.Durable > position.Durable && d.Durable <= p.Cursor().Offset {
		position.Durable = d.Durable
		position.DurableEpoch = d.DurableEpoch
	}
	if p.Streaming() { // otherwise a new log start offset causes a request
		position.LogStart = max(position.LogStart, d.LogStart)
	}
	return position
}

// Collect empties the queue after a shard query, and appends the partitions with updates to listed.
// urgent reports that the response must be sent immediately. progress reports that a partition is
// listed only for its high watermark or log start offset.
func (s *Follower) Collect(listed []int) (_ []int, urgent, progress bool) {
	for _, at := range s.dirty {
		p := &s.parts[at]
		p.turn.dequeue()
		if some, atOnce := p.hasUpdate(); some {
			listed = append(listed, at)
			urgent, progress = urgent || atOnce, progress || !atOnce
		}
	}
	s.dirty = s.dirty[:0]
	return listed, urgent, progress
}

// List calls add once for each listed partition that still has an update. add takes ownership of the
// result's producers.
func (s *Follower) List(listed []int, add func(*FollowerPart)) {
	for _, at := range listed {
		p := &s.parts[at]
		some, _ := p.hasUpdate()
		if !some || p.turn.queued() {
			continue // duplicate entry
		}
		p.turn.enqueue() // the queue is empty, so its state can mark the partitions that were added
		add(p)
		p.Result.Producers = nil
	}
	for i := range listed {
		s.parts[listed[i]].turn.dequeue()
	}
}

// Postpone queues a partition for the next fetch, because its records are not in this response.
func (s *Follower) Postpone(at int) { s.unread = append(s.unread, at) }
