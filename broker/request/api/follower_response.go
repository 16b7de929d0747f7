package api

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/request/internal/fetchsession"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/life"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// gather queries the shards for newly requested and changed partitions until there is something to
// respond with. It returns false if the connection has closed.
func (c *followerConn) gather(f *followerFetch) bool {
	r, deadline, wait := &f.req, f.deadline, c.session.Wait()
	c.parts = c.parts[:0]
	listed := c.listed[:0]
	progress := false // some partitions are listed only for their high watermark or log start offset
	for {
		polled := c.endPoll(wait)
		c.marks = wait.Marks(c.marks[:0])
		for _, m := range c.marks {
			c.session.Queue(m.Index)
		}
		c.session.Throttle(r.replica)
		urgent := false
		if len(c.session.Queued()) > 0 {
			c.query(r, c.h.cfg.Manager.Image(), wait)
			var advanced bool
			listed, urgent, advanced = c.session.Collect(listed)
			progress = progress || advanced
		}
		now := c.h.cfg.Clock.Mono()
		left := deadline.Sub(now)
		if urgent || (polled && len(listed) > 0) || left <= 0 || c.superseded() || c.owesUploads() {
			break
		}
		if wait.Marked() {
			continue
		}
		if progress {
			deadline = min(deadline, now.Add(followerProgressWait))
			left, progress = min(left, followerProgressWait), false
		}
		if c.pollAt != 0 {
			left = min(left, max(c.pollAt.Sub(now), 0))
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
	if cap(listed) <= fetchBuffersMax {
		c.listed = listed
	}
	return true
}

// startPoll follows streamed records. Their commit will move the high watermark, which can travel with the
// next records. If there are none, the writer looks for it after followerProgressWait.
func (c *followerConn) startPoll(now clock.Mono) {
	c.pollAt = now.Add(followerProgressWait)
	c.session.Wait().Poll(true)
}

// endPoll reports whether that time has come. The caller must read the marks afterwards, because the shards
// have not woken it for them.
func (c *followerConn) endPoll(wait *shard.FollowerSession) bool {
	if c.pollAt == 0 || c.h.cfg.Clock.Mono() < c.pollAt {
		return false
	}
	c.pollAt = 0
	wait.Poll(false)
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

// read opens the records of the response, and records in the session what it sends. It returns false if the
// follower must send a request to get the rest.
func (c *followerConn) read(r *fetchRequest) (complete bool) {
	s := c.session
	budget := c.h.responseBudget(r.maxBytes)
	var dir *logdir.Dir
	stalled, now := false, c.h.cfg.Clock.Mono()
	complete = true
	for i := range c.parts {
		fp := &c.parts[i]
		at := s.Index(kafka.TopicPartition{Topic: fp.id, Partition: fp.index})
		p := s.Part(at)
		p.RecordOffsets(fp.result.HighWatermark, fp.result.LogStart)
		if fp.hasRecords() {
			if d := fp.handle.Dir(); d != dir && len(c.h.cfg.Dirs) > 1 {
				dir, stalled = d, d.Stalled() > c.h.cfg.Settings.DiskStall
			}
			if stalled { // a read would delay the partitions in other log directories
				fp.code = kafka.ErrKafkaStorageError
			}
		}
		if fp.hasRecords() && !c.readRecords(fp, p, &budget, r.replica, now) {
			s.Postpone(at)
			complete = false
		}
		sent, bytes := fp.sent()
		var suspended bool
		fp.from = p.Cursor()
		fp.step, suspended = s.Respond(at, sent, bytes)
		complete = complete && !suspended
		if bytes > 0 && fp.step.Continues() {
			c.startPoll(now)
		}
		if fp.code == kafka.ErrNotLeaderOrFollower || fp.code == kafka.ErrFencedLeaderEpoch {
			fp.leader = c.h.cfg.Manager.Image().Partition(p.ID)
		}
	}
	return complete
}

// readRecords opens a partition's records. It returns false if they must wait for the next fetch.
func (c *followerConn) readRecords(fp *fetchPartition, p *fetchsession.FollowerPart, budget *responseBudget, follower int32, now clock.Mono) bool {
	// Checking the throttle after each partition keeps the responses small, so that they do not delay
	// the records of in-sync replicas.
	if budget.full() || c.session.Owes(p, follower, now) > 0 {
		mark.Hit("session.partition-deferred")
		return false
	}
	if p.TakeVerification() {
		fp.handle.Verify(fp.plan(budget))
	}
	var sent bool
	if c.standard {
		sent = c.h.readForKafka(fp, budget, follower)
	} else {
		sent = c.refer(fp, p) || fp.read(budget)
	}
	if sent && c.h.cfg.Throttle != nil {
		bytes, _ := fp.records()
		c.h.cfg.Throttle.Took(p.ID, follower, int(bytes))
	}
	p.RecordRead(sent, now)
	return sent || fp.code != kafka.ErrNone
}

func (p *fetchPartition) hasRecords() bool { return p.result.Available > 0 && p.code == kafka.ErrNone }

// records returns the size of a partition's records on either path, and the offset after them.
func (p *fetchPartition) records() (bytes, next int64) {
	switch {
	case p.referred != nil:
		return p.referred.Bytes, p.referred.Next
	case p.extent != nil:
		return p.extent.Len, p.extent.Next
	}
	return 0, -1
}

// sent describes a partition of a follower's response, and returns the size of its records.
func (p *fetchPartition) sent() (fetchsession.Sent, int64) {
	bytes, next := p.records()
	switch {
	case p.code != kafka.ErrNone, p.result.Diverging.Epoch >= 0:
		return fetchsession.SentOther, 0
	case bytes == 0:
		return fetchsession.SentOffsets, 0
	case next == p.result.Plan.UpTo:
		return fetchsession.SentAll, bytes
	}
	return fetchsession.SentOther, bytes
}

// encode encodes the response.
func (c *followerConn) encode(f *followerFetch) server.Body {
	c.h.stats.followerFetchDone(c.parts, c.crossesRack)
	e := &c.encoder
	e.begin(&f.req)
	e.w.int32(0) // throttle time
	e.w.int16(0)
	e.w.int32(c.session.ID())
	e.topics(c.parts)
	c.encodeTags(&e.w, f.more)
	clear(c.parts)
	if cap(c.parts) > fetchBuffersMax && len(c.parts) < cap(c.parts)/4 {
		c.parts = nil // free the memory after a burst
	}
	c.parts = c.parts[:0]
	return e
}
