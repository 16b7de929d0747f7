package api

import (
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metaimage"
	"github.com/moldau/moldau/broker/replica"
	"github.com/moldau/moldau/broker/seglog/logdir"
	"github.com/moldau/moldau/broker/server"
	"github.com/moldau/moldau/broker/shard"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/life"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// gather queries the shards for newly requested and changed partitions until there is something to
// respond with. It returns false if the connection has closed.
func (c *followerConn) gather(r *fetchRequest, img *metaimage.Image) bool {
	wait := c.session.wait.Load()
	now := c.h.cfg.Clock.Mono()
	deadline := now.Add(min(millis(r.maxWaitMs), waitMax))
	if r.sessionEpoch == sessionless || r.sessionEpoch == sessionEpochFirst || r.minBytes <= 0 {
		deadline = now // the follower is waiting for the new session's ID
	}
	c.parts = c.parts[:0]
	var listed []int
	progress := false // some partitions are listed only for their high watermark or log start offset
	for {
		c.marks = wait.Marks(c.marks[:0])
		for _, m := range c.marks {
			c.queue(m.Index)
		}
		c.throttle(r.replica)
		urgent := false
		if len(c.dirty) > 0 {
			c.query(r, img, wait)
			for _, at := range c.dirty {
				p := &c.session.parts[at]
				p.queued = false
				if some, atOnce := p.hasUpdate(); some {
					listed = append(listed, at)
					urgent, progress = urgent || atOnce, progress || !atOnce
				}
			}
			c.dirty = c.dirty[:0]
		}
		left := deadline.Sub(c.h.cfg.Clock.Mono())
		if urgent || left <= 0 || c.superseded() {
			break
		}
		if wait.Marked() {
			continue
		}
		if progress {
			deadline = min(deadline, c.h.cfg.Clock.Mono().Add(followerProgressWait))
			left, progress = min(left, followerProgressWait), false
		}
		if len(c.session.held) > 0 {
			left = min(left, max(c.session.heldTo.Sub(c.h.cfg.Clock.Mono()), 0))
		}
		c.timer.Reset(left)
		select {
		case <-wait.Wake():
			c.timer.Stop()
		case <-c.timer.C():
		case <-c.conn.Closed():
			return false
		}
	}
	c.list(listed)
	return true
}

// throttle defers the partitions for which the follower has exceeded its replication quota, and
// resumes those whose delay has elapsed.
func (c *followerConn) throttle(follower int32) {
	s := c.session
	if c.h.cfg.Throttle == nil {
		return
	}
	now := c.h.cfg.Clock.Mono()
	if len(s.held) > 0 && s.heldTo <= now {
		held := s.held
		s.held = nil
		for _, at := range held {
			s.parts[at].held = false
			c.queue(at)
		}
	}
	kept := c.dirty[:0]
	for _, at := range c.dirty {
		p := &s.parts[at]
		wait := time.Duration(0)
		if p.requested {
			wait = c.owes(p, follower, now)
		}
		if wait <= 0 {
			kept = append(kept, at)
			continue
		}
		p.queued = false
		if until := now.Add(wait); len(s.held) == 0 || until < s.heldTo {
			s.heldTo = until
		}
		if !p.held {
			p.held, s.held = true, append(s.held, at)
		}
	}
	c.dirty = kept
}

// owes returns how long the throttle delays a partition.
func (c *followerConn) owes(p *followerPart, follower int32, now clock.Mono) time.Duration {
	if t := c.h.cfg.Throttle; t != nil && !p.arrival.Near(p.request.offset, now, c.h.cfg.ArrivalMax) {
		return t.Owes(p.id, follower)
	}
	return 0
}

// query sends the dirty partitions to their shards and waits for the results.
func (c *followerConn) query(r *fetchRequest, img *metaimage.Image, wait *shard.FollowerSession) {
	for _, f := range c.sends {
		if f != nil {
			clear(f.Parts)
			f.Parts, f.Session = f.Parts[:0], wait
		}
	}
	shards := 0
	for _, at := range c.dirty {
		p := &c.session.parts[at]
		if c.findReplica(p, img); p.handle == nil {
			continue
		}
		s := p.handle.ShardIndex()
		if c.sends[s] == nil {
			c.sends[s] = &shard.FollowerFetch{Session: wait}
		}
		f := c.sends[s]
		if len(f.Parts) == 0 {
			shards++
		}
		f.Parts = append(f.Parts, c.shardQuery(p, r, at))
	}
	if shards == 0 {
		return
	}
	wait.Arm(shards)
	for _, f := range c.sends {
		if f != nil && len(f.Parts) > 0 {
			f.Send()
		}
	}
	for !wait.Answered() {
		life.Receive(c.h.cfg.Life, wait.Wake())
	}
	for _, f := range c.sends {
		if f == nil {
			continue
		}
		for i := range f.Parts {
			p := &c.session.parts[f.Parts[i].Index]
			p.result, p.code = f.Parts[i].Answer, f.Parts[i].Answer.Code
			f.Parts[i].Answer.Producers = nil // the list can be large, and the response takes ownership of it
		}
	}
}

// findReplica looks up the replica, or sets the partition's error.
func (c *followerConn) findReplica(p *followerPart, img *metaimage.Image) {
	topic := img.Topic(p.id.Topic)
	if topic == nil {
		p.handle, p.code = nil, kafka.ErrUnknownTopicID
		return
	}
	p.handle, p.code = c.h.topicHandle(topic, p.id.Partition)
}

// shardQuery builds the shard query for one partition.
func (c *followerConn) shardQuery(p *followerPart, r *fetchRequest, at int) shard.FollowerPart {
	a := &p.request
	q := shard.FollowerPart{
		Handle: p.handle, Index: at,
		Position: replica.Position{
			Broker: r.replica, BrokerEpoch: r.replicaEpoch, LeaderEpoch: a.epoch, LEO: a.offset, LastEpoch: a.lastEpoch,
			Durable: a.follows.durable, DurableEpoch: a.follows.durableEpoch, LogStart: a.follows.logStart,
		},
		Ask: replica.Fetch{
			Offset: a.offset, CurrentLeaderEpoch: a.epoch, LastFetchedEpoch: a.lastEpoch,
			MaxBytes: int(a.maxBytes), AtLeastOne: true,
		},
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if d, ok := c.reported[p.id]; ok && d.LeaderEpoch == a.epoch && d.Durable > a.follows.durable && d.Durable <= a.offset {
		q.Position.Durable, q.Position.DurableEpoch = d.Durable, d.DurableEpoch
	}
	return q
}

// report records the positions that a follower reported between fetches.
func (c *followerConn) report(d *kafka.DurableReport) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range d.Positions {
		if len(c.reported) < followerPartitionsMax {
			c.reported[d.Positions[i].ID] = d.Positions[i]
		}
	}
}

// list builds the partitions of the response.
func (c *followerConn) list(listed []int) {
	for _, at := range listed {
		p := &c.session.parts[at]
		if some, _ := p.hasUpdate(); !some || p.queued {
			continue // duplicate entry
		}
		p.queued = true
		c.parts = append(c.parts, fetchPartition{
			id: p.id.Topic, index: p.id.Partition, maxBytes: p.request.maxBytes,
			handle: p.handle, code: p.code, result: p.result, listed: true,
		})
		p.result.Producers = nil
	}
	for i := range listed {
		c.session.parts[listed[i]].queued = false
	}
}

// respond reads the records and encodes the response.
func (c *followerConn) respond(r *fetchRequest, img *metaimage.Image) server.Body {
	s := c.session
	budget := c.h.responseBudget(r.maxBytes)
	var dir *logdir.Dir
	stalled, now := false, c.h.cfg.Clock.Mono()
	for i := range c.parts {
		fp := &c.parts[i]
		at := s.byKey[kafka.TopicPartition{Topic: fp.id, Partition: fp.index}]
		p := &s.parts[at]
		p.hw, p.logStart = fp.result.HighWatermark, fp.result.LogStart
		if fp.result.Available > 0 && fp.code == kafka.ErrNone {
			if d := fp.handle.Dir(); d != dir && len(c.h.cfg.Dirs) > 1 {
				dir, stalled = d, d.Stalled() > c.h.cfg.Settings.DiskStall
			}
			if stalled { // a read would delay the partitions in other log directories
				fp.code = kafka.ErrKafkaStorageError
			}
		}
		silent := fp.code != kafka.ErrNone || fp.result.Diverging.Epoch >= 0
		if !silent && fp.result.Available > 0 {
			// Checking the throttle after each partition keeps the responses small, so that they
			// do not delay the records of in-sync replicas.
			if budget.full() || c.owes(p, r.replica, now) > 0 {
				mark.Hit("session.partition-deferred")
				s.unread = append(s.unread, at)
				continue
			}
			if p.repeats >= followerRepeatsMax {
				p.repeats = 0
				fp.handle.Verify(fp.plan(&budget))
			}
			if p.sent = fp.read(&budget); p.sent && c.h.cfg.Throttle != nil {
				c.h.cfg.Throttle.Took(p.id, r.replica, int(fp.extent.Len))
			}
			if p.sent {
				p.arrival.Responded(fp.result.HighWatermark, now)
			}
			silent = p.sent || fp.code != kafka.ErrNone
			if !silent {
				s.unread = append(s.unread, at)
			}
		}
		p.requested = p.requested && !silent
		if fp.code == kafka.ErrNotLeaderOrFollower || fp.code == kafka.ErrFencedLeaderEpoch {
			fp.leader = img.Partition(p.id)
		}
	}
	c.h.stats.followerFetchDone(c.parts)
	e := &c.encoder
	e.begin(r)
	e.w.int32(0) // throttle time
	e.w.int16(0)
	e.w.int32(s.id)
	e.topics(c.parts)
	e.w.noTags()
	clear(c.parts)
	if cap(c.parts) > fetchBuffersMax && len(c.parts) < cap(c.parts)/4 {
		c.parts = nil // free the memory after a burst
	}
	c.parts = c.parts[:0]
	return e
}
