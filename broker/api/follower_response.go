package api

import (
	"github.com/moldau/moldau/broker/internal/fetchsession"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metaimage"
	"github.com/moldau/moldau/broker/seglog/logdir"
	"github.com/moldau/moldau/broker/server"
	"github.com/moldau/moldau/broker/shard"
	"github.com/moldau/moldau/internal/base/life"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// gather queries the shards for newly requested and changed partitions until there is something to
// respond with. It returns false if the connection has closed.
func (c *followerConn) gather(r *fetchRequest, img *metaimage.Image) bool {
	wait := c.session.Wait()
	now := c.h.cfg.Clock.Mono()
	deadline := now.Add(min(millis(r.maxWaitMs), waitMax))
	if r.IsFull() || r.minBytes <= 0 {
		deadline = now // the follower is waiting for the new session's ID
	}
	c.parts = c.parts[:0]
	var listed []int
	progress := false // some partitions are listed only for their high watermark or log start offset
	for {
		c.marks = wait.Marks(c.marks[:0])
		for _, m := range c.marks {
			c.session.Queue(m.Index)
		}
		c.session.Throttle(r.replica)
		urgent := false
		if len(c.session.Queued()) > 0 {
			c.query(r, img, wait)
			var advanced bool
			listed, urgent, advanced = c.session.Collect(listed)
			progress = progress || advanced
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
		c.timer.Reset(c.session.LimitWait(left))
		select {
		case <-wait.Wake():
			c.timer.Stop()
		case <-c.timer.C():
		case <-c.conn.Closed():
			return false
		}
	}
	c.session.List(listed, func(p *fetchsession.FollowerPart) {
		c.parts = append(c.parts, fetchPartition{
			id: p.ID.Topic, index: p.ID.Partition, maxBytes: p.Request.MaxBytes,
			handle: p.Handle, code: p.Code, result: p.Result, listed: true,
		})
	})
	return true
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
	for _, at := range c.session.Queued() {
		p := c.session.Part(at)
		if c.findReplica(p, img); p.Handle == nil {
			continue
		}
		s := p.Handle.ShardIndex()
		if c.sends[s] == nil {
			c.sends[s] = &shard.FollowerFetch{Session: wait}
		}
		f := c.sends[s]
		if len(f.Parts) == 0 {
			shards++
		}
		f.Parts = append(f.Parts, c.session.ShardQuery(at, r.replica, r.replicaEpoch))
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
			p := c.session.Part(f.Parts[i].Index)
			p.Result, p.Code = f.Parts[i].Answer, f.Parts[i].Answer.Code
			f.Parts[i].Answer.Producers = nil // the list can be large, and the response takes ownership of it
		}
	}
}

// findReplica looks up the replica, or sets the partition's error.
func (c *followerConn) findReplica(p *fetchsession.FollowerPart, img *metaimage.Image) {
	topic := img.Topic(p.ID.Topic)
	if topic == nil {
		p.Handle, p.Code = nil, kafka.ErrUnknownTopicID
		return
	}
	p.Handle, p.Code = c.h.topicHandle(topic, p.ID.Partition)
}

// respond reads the records and encodes the response.
func (c *followerConn) respond(r *fetchRequest, img *metaimage.Image) server.Body {
	s := c.session
	budget := c.h.responseBudget(r.maxBytes)
	var dir *logdir.Dir
	stalled, now := false, c.h.cfg.Clock.Mono()
	for i := range c.parts {
		fp := &c.parts[i]
		at := s.Index(kafka.TopicPartition{Topic: fp.id, Partition: fp.index})
		p := s.Part(at)
		p.RecordOffsets(fp.result.HighWatermark, fp.result.LogStart)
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
			if budget.full() || s.Owes(p, r.replica, now) > 0 {
				mark.Hit("session.partition-deferred")
				s.Postpone(at)
				continue
			}
			if p.TakeVerification() {
				fp.handle.Verify(fp.plan(&budget))
			}
			sent := fp.read(&budget)
			if sent && c.h.cfg.Throttle != nil {
				c.h.cfg.Throttle.Took(p.ID, r.replica, int(fp.extent.Len))
			}
			p.RecordRead(sent, now)
			silent = sent || fp.code != kafka.ErrNone
			if !silent {
				s.Postpone(at)
			}
		}
		if silent {
			p.Suspend()
		}
		if fp.code == kafka.ErrNotLeaderOrFollower || fp.code == kafka.ErrFencedLeaderEpoch {
			fp.leader = img.Partition(p.ID)
		}
	}
	c.h.stats.followerFetchDone(c.parts)
	e := &c.encoder
	e.begin(r)
	e.w.int32(0) // throttle time
	e.w.int16(0)
	e.w.int32(s.ID())
	e.topics(c.parts)
	e.w.noTags()
	clear(c.parts)
	if cap(c.parts) > fetchBuffersMax && len(c.parts) < cap(c.parts)/4 {
		c.parts = nil // free the memory after a burst
	}
	c.parts = c.parts[:0]
	return e
}
