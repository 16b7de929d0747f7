package api

import (
	"cmp"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/relay"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/internal/fetchsession"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/base/life"
)

const (
	// waitMax limits how long a request waits for other clients, regardless of its own timeout. A
	// closed connection is not detected during the wait.
	waitMax = 5 * time.Minute
	// contentionCheck is the interval at which a large waiting fetch checks whether other requests
	// need the memory that it holds.
	contentionCheck = time.Second
)

// fetchCall holds the state of a Fetch request. Each connection reuses one fetchCall. The response
// is sent before the next fetch starts.
//
//   - v4 adds the isolation level, v7 sessions (KIP-227), v9 leader epochs (KIP-320), v11 racks and
//     preferred replicas (KIP-392), v12 diverging epochs (KIP-595), v13 topic IDs (KIP-516) and v16
//     leader addresses (KIP-951).
//   - A fetch waits until min_bytes are available, max_wait_ms has elapsed, or a partition has an
//     error. Records from the object store or from a closed segment end the wait regardless of min_bytes.
//   - The first batch is returned even if it exceeds the limits, so that consumers make progress.
//   - A fetch that has records but no memory for them waits for it, even beyond max_wait_ms.
//   - Package consumerread selects the batches, unless the request has mirrorapi.ExactTag.
type fetchCall struct {
	h        *Handler
	listener string
	claim    *server.Claim
	req      fetchRequest
	img      *metaimage.Image
	may      access.Permissions
	session  fetchsession.Context
	parts    []fetchPartition
	sends    []*shard.Fetch // by shard index; messages without parts are not sent
	shards   int            // number of shards queried
	log      consumerLog
	encoder  fetchEncoder
	turn     access.FetchTurn
	hinted   bool // the previous rejection by a follower named the leader; see hintLeaders
	early    bool // the fetch arrived while throttled and gets no records

	view     fetchsession.View
	wait     *shard.FetchWait // the session's, or else ownWait
	ownWait  *shard.FetchWait
	loaded   chan struct{} // signals loads from the object store; nil until the first
	timer    clock.Timer
	follower *followerConn // set after a follower has fetched on this connection
}

// fetchPartition holds the request and the result for one partition of a fetch.
type fetchPartition struct {
	name      string     // set if the topic was requested by name and does not exist
	id        kafka.UUID // set if topics are requested by ID
	topic     *metaimage.Topic
	index     int32
	offset    int64
	maxBytes  int32
	epoch     int32
	lastEpoch int32

	handle     *shard.Handle
	code       kafka.ErrorCode
	result     replica.FetchAnswer
	redirected bool  // the consumer should fetch from the preferred replica
	preferred  int32 // broker ID
	leader     *metaimage.Partition
	extent     *extent
	abort      []abortedTransaction
	listed     bool // included in the response
	standing   bool // the shard reports the next change to the session

	sp *fetchsession.Partition // nil without a session

	// For a follower: the response's place in a stream, and the position that it continues.
	step replica.StreamStep
	from fetchsession.Cursor
	// referred replaces extent if the records reach the follower through the object store.
	referred *relay.Referred
}

// fetchCallOf returns the connection's fetchCall, creating it on the first fetch.
func (h *Handler) fetchCallOf(c *server.Conn) *fetchCall {
	if s, ok := c.State.(*fetchCall); ok {
		return s
	}
	s := &fetchCall{
		h: h, listener: c.Listener.Name, ownWait: shard.NewFetchWait(),
		timer: h.cfg.Clock.NewTimer(0), sends: make([]*shard.Fetch, h.cfg.Manager.Shards()),
	}
	s.claim = c.Claim()
	s.timer.Stop()
	c.State = s
	return s
}

func (h *Handler) fetch(req *server.Request) (server.Body, bool, error) {
	c := h.fetchCallOf(req.Conn)
	if err := readFetch(req, &h.gate, &h.followerGate, &c.req); err != nil {
		return nil, false, err
	}
	if c.req.isFollower() {
		return h.followerFetch(req, c)
	}
	defer h.gate.leave(c.req.elements)
	c.img = h.cfg.Manager.Image()
	c.may = h.accessFor(req)
	var code kafka.ErrorCode
	if c.session, code = h.sessions.Begin(&c.req.Request); code != kafka.ErrNone {
		return c.errorResponse(code), false, nil
	}
	defer c.session.End()
	payer := h.quotas.PayerOf(req)
	begun := payer.Worked(req)
	c.early = h.quotas.AdmitFetch(payer, &c.turn, &c.req.maxBytes)
	if c.early {
		c.req.maxWaitMs = 0
	}
	member := h.tenants.LimitMemberFetch(req.Conn, &c.req.maxBytes)
	c.begin()
	if !c.gather(req) {
		return nil, false, errConnectionGone
	}
	c.reauthorize()
	if invariant.Enabled {
		c.auditRedirects()
	}
	c.hintLeaders()
	c.confirmFollowerStarts(req)
	if !c.early && !c.readWithMemory(req) {
		return nil, false, errConnectionGone
	}
	body := c.respond()
	if payer.Charged() || member != nil {
		size := c.encoder.bytes()
		c.encoder.throttle(max(h.quotas.PayFetch(payer, &c.turn, c.early, size), h.quotas.PayTime(payer, req, begun),
			h.tenants.ChargeMemberFetch(req.Conn, member, int(size))))
	}
	c.req.trim()
	return body, false, nil
}

var errConnectionGone = errors.New("the connection closed while a fetch was waiting")

// errorResponse returns a response with a top-level error, such as an invalid session.
func (c *fetchCall) errorResponse(code kafka.ErrorCode) server.Body {
	resp := kmsg.NewPtrFetchResponse()
	resp.Version = c.req.Version
	resp.ErrorCode = int16(code)
	return resp
}

// begin finds the replicas and groups the partitions by shard.
func (c *fetchCall) begin() {
	if cap(c.parts) > max(fetchBuffersMax, 4*len(c.parts)) {
		c.parts, c.encoder = nil, fetchEncoder{}
		clear(c.sends)
	}
	clear(c.parts)
	c.updateView()
	c.wait = cmp.Or(c.session.Wait(), c.ownWait)
	c.parts = c.partitions(c.parts[:0])
	for _, f := range c.sends {
		if f != nil {
			clear(f.Parts)
			f.Parts = f.Parts[:0]
		}
	}
	c.shards = 0
	for i := range c.parts {
		c.assign(i, &c.parts[i])
	}
}

// assign adds a partition to the message for its shard, or sets its error.
func (c *fetchCall) assign(i int, p *fetchPartition) {
	if p.topic == nil {
		p.handle = nil
		p.code = kafka.ErrUnknownTopicID
		if c.req.Version < 13 {
			p.code = kafka.ErrUnknownTopicOrPartition
		}
		if !c.may.All() && c.req.Version < 13 && !c.may.May(acl.Read, acl.Topic, p.name) {
			p.code = kafka.ErrTopicAuthorizationFailed // do not reveal whether the topic exists
		}
		return
	}
	if !c.authorize(p) {
		return
	}
	if p.handle == nil {
		p.handle, p.code = c.h.topicHandle(p.topic, p.index)
	}
	if p.handle == nil {
		if p.code == kafka.ErrNotLeaderOrFollower {
			p.leader = c.h.otherLeader(kafka.TopicPartition{Topic: p.topic.ID, Partition: p.index})
		}
		return
	}
	p.preferred, p.redirected = c.h.preferredReplica(c.img, p, &c.req, c.listener)
	s := p.handle.ShardIndex()
	if c.sends[s] == nil {
		c.sends[s] = &shard.Fetch{}
	}
	f := c.sends[s]
	if len(f.Parts) == 0 {
		c.shards++
		f.Wait, f.Watch = c.wait, c.req.maxWaitMs > 0
	}
	var key any
	if p.sp != nil {
		key = p.sp
		p.sp.Handle = p.handle
	}
	f.Parts = append(f.Parts, shard.FetchPart{
		Handle: p.handle, Index: i, Key: key,
		Ask: replica.Fetch{
			Offset: p.offset, CurrentLeaderEpoch: p.epoch, LastFetchedEpoch: p.lastEpoch,
			MaxBytes: int(p.maxBytes), ReadCommitted: c.req.committed, LeaderOnly: c.req.Version < 11,
			RackAware: c.h.isRackAware(&c.req), Elsewhere: p.redirected, Nearest: p.preferred,
		},
	})
}

// authorize reports whether the client may read a partition. If not, the denial replaces the partition's result.
func (c *fetchCall) authorize(p *fetchPartition) bool {
	if c.may.May(acl.Read, acl.Topic, p.topic.Name) {
		return true
	}
	p.code = kafka.ErrTopicAuthorizationFailed
	p.handle = nil
	p.leader = nil
	p.redirected = false
	p.result = replica.FetchAnswer{}
	c.may.AuditDenied(keyFetch)
	return false
}

// reauthorize applies the ACLs that have changed during the wait.
func (c *fetchCall) reauthorize() {
	if !c.h.cfg.Access.Renew(&c.may, c.h.cfg.Manager.Image) {
		return
	}
	for i := range c.parts {
		if p := &c.parts[i]; p.handle != nil {
			c.authorize(p)
		}
	}
}

// gather queries the shards until there is enough data for a response. It returns false if the
// connection closes first.
func (c *fetchCall) gather(req *server.Request) bool {
	failed := c.shards == 0 && !c.session.HasIdle()
	for i := range c.parts {
		switch c.parts[i].code {
		case kafka.ErrNone:
		case kafka.ErrUnknownTopicID, kafka.ErrUnknownTopicOrPartition: // consumers of a deleted topic would retry in a tight loop
		default:
			failed = true
		}
	}
	minBytes := int64(max(0, min(int(c.req.minBytes), c.h.responseBudget(c.req.maxBytes).left)))
	if failed || c.req.maxWaitMs <= 0 {
		minBytes = 0
	}
	start := c.h.cfg.Clock.Mono()
	c.h.fetchMemory.Trim(start)
	deadline := start.Add(min(millis(c.req.maxWaitMs), waitMax))
	for c.shards > 0 || c.session.HasIdle() {
		c.query(minBytes)
		sum, stop := c.collect(minBytes)
		now := c.h.cfg.Clock.Mono()
		left := deadline.Sub(now)
		ready, loading := c.prepareRemote()
		enough := sum >= minBytes
		if loading && !failed {
			left, enough = c.remoteWait(left), enough && sum > 0
		}
		if stop || ready || enough || left <= 0 {
			break
		}
		if c.req.elements > 0 {
			if c.h.gate.contended() {
				break
			}
			left = min(left, contentionCheck)
		}
		if invariant.Enabled && !loading {
			c.auditWait()
		}
		c.req.release()
		req.Release()
		c.timer.Reset(left)
		select {
		case <-c.wait.Wake():
			c.timer.Stop()
		case <-c.loaded:
			c.timer.Stop()
		case <-c.timer.C():
		case <-req.Conn.Closed():
			c.unwatch()
			return false
		}
		req.Waited(now)
		c.addChanged()
	}
	c.unwatch()
	c.sortParts()
	return true
}

// query sends the messages to the shards and waits for all results.
func (c *fetchCall) query(minBytes int64) {
	c.wait.Arm(c.shards, minBytes)
	for _, f := range c.sends {
		if f != nil && len(f.Parts) > 0 {
			f.Send()
		}
	}
	for !c.wait.Answered() {
		life.Receive(c.h.cfg.Life, c.wait.Wake())
	}
}

// collect reads the shards' results. It returns the available bytes and whether a result ends the
// wait immediately.
func (c *fetchCall) collect(minBytes int64) (sum int64, stop bool) {
	for _, f := range c.sends {
		if f == nil {
			continue
		}
		for i := range f.Parts {
			from := &f.Parts[i]
			p := &c.parts[from.Index]
			p.result, p.code = from.Answer, from.Answer.Code
			p.standing = from.Standing
			if p.redirected = from.Answer.Elsewhere; p.redirected {
				p.result.Available, stop = 0, true
				continue
			}
			if c.awaitsRebuild(p) { // never OFFSET_OUT_OF_RANGE, on which consumers skip records
				p.code = kafka.ErrKafkaStorageError
				stop = true
			}
			sum += min(from.Answer.Available, int64(max(p.maxBytes, 1)))
			stop = stop || from.Answer.EndsWait()
			if p.code == kafka.ErrNotLeaderOrFollower || p.code == kafka.ErrFencedLeaderEpoch {
				p.leader = c.h.newestImage().Partition(p.handle.ID)
			}
		}
	}
	return sum, stop
}

// unwatch cancels the watches of a fetch without a session. Those of a session end with it, or when they
// fire.
func (c *fetchCall) unwatch() {
	if c.wait != c.ownWait {
		return
	}
	c.wait.Unwatch(func(yield func(*shard.Handle) bool) {
		for _, f := range c.sends {
			for i := 0; f != nil && f.Watching && i < len(f.Parts); i++ {
				if !yield(f.Parts[i].Handle) {
					return
				}
			}
		}
	})
}
