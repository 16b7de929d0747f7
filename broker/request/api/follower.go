package api

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/relay"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/request/internal/fetchsession"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/clock"
)

const (
	// followerFetchesMax is the maximum number of outstanding fetches on a follower's connection:
	// one that is waiting and one that supersedes it.
	followerFetchesMax = 2
	// followerFetchMinVersion is the first Fetch version that includes the broker epoch.
	followerFetchMinVersion = 15
	// followerProgressWait is how long the leader delays a response to a caught-up follower if only
	// the high watermark or log start offset has changed.
	followerProgressWait = 10 * time.Millisecond
)

// followerConn is the state of a connection on which a broker fetches as a follower. The
// connection's reader decodes requests, and its writer responds to them in order. A waiting fetch
// therefore does not block the reader from receiving durability reports or the next fetch, which
// ends the wait.
//
// The session and the shards' watches persist between fetches. The cost of a fetch depends on the
// partitions that were requested again or have changed, not on the idle ones. After a partition has
// returned records, an error or a diverging epoch, it is omitted until the follower requests it
// again. The exception is a stream: records that reach the LEO are followed by later ones, and the fetch
// has a response for each, until its maximum wait ends.
type followerConn struct {
	h        *Handler
	conn     *server.Conn
	listener string
	timer    clock.Timer
	session  *fetchsession.Follower

	reports []*shard.DurableReports // by shard index; belongs to the reader

	mu      sync.Mutex
	waiting []*followerFetch // decoded and waiting for a response

	// The remaining fields belong to the writer.
	marks   []shard.Mark
	sends   []*shard.FollowerFetch // by shard index
	parts   []fetchPartition       // partitions of the response
	encoder fetchEncoder
	listed  []int // indices of the session's partitions with an update
	// pollAt is when the marks are read for the high watermarks that follow streamed records, or 0.
	pollAt clock.Mono
	// standard reports that the follower may run Apache Kafka.
	standard bool
	// crossesRack reports that the follower is in another rack. sender is nil until it offers to use the store.
	crossesRack bool
	sender      *relay.Sender
}

// followerFetch is one fetch from a follower. It implements server.Serial.
type followerFetch struct {
	c        *followerConn
	req      fetchRequest
	deadline clock.Mono // for its last response
	more     bool       // it has had a response, and will have another
}

// followerFetch accepts a follower's fetch on the reader. The writer sends the response.
func (h *Handler) followerFetch(req *server.Request, c *fetchCall) (server.Body, bool, error) {
	if req.Version < followerFetchMinVersion {
		h.followerGate.leave(c.req.elements)
		return c.errorResponse(kafka.ErrUnsupportedVersion), false, nil
	}
	// Only brokers may fetch as followers, and the same applies to reports. A follower's position
	// determines what is committed, and a follower reads uncommitted records. On a client listener
	// the broker epoch is no proof of identity, because it is a metadata offset that is easy to
	// guess.
	if may := h.accessFor(req); !h.cfg.Settings.BetweenBrokers(c.listener) || !may.MayCluster(acl.ClusterAction) {
		h.followerGate.leave(c.req.elements)
		return c.errorResponse(kafka.ErrClusterAuthorizationFailed), false, nil
	}
	if c.follower == nil {
		c.follower = &followerConn{
			h: h, conn: req.Conn, listener: c.listener, timer: h.cfg.Clock.NewTimer(0),
			session: h.followers.Open(req.Conn),
			reports: make([]*shard.DurableReports, h.cfg.Manager.Shards()),
			sends:   make([]*shard.FollowerFetch, h.cfg.Manager.Shards()),
		}
		c.follower.timer.Stop()
		req.Overlap()
	}
	f := &followerFetch{c: c.follower, req: c.req}
	c.req = fetchRequest{}
	if !c.follower.admit(f) {
		h.followerGate.leave(f.req.elements)
		return nil, false, server.Refused{Text: "too many outstanding fetches from a follower"}
	}
	req.Slot().Complete(f)
	return nil, true, nil
}

// admit queues a request and interrupts the waiting one.
func (c *followerConn) admit(f *followerFetch) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.waiting) >= followerFetchesMax {
		return false
	}
	c.waiting = append(c.waiting, f)
	c.session.Supersede(&f.req.Request)
	c.session.Wait().Interrupt()
	return true
}

// superseded reports whether another request is queued behind the current one.
func (c *followerConn) superseded() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.waiting) > 1
}

// done removes the first request from the queue.
func (c *followerConn) done() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.waiting[0] = nil
	c.waiting = append(c.waiting[:0], c.waiting[1:]...)
}

// onClose cancels the shards' watches for a closed connection and releases its queued requests.
func (c *followerConn) onClose() {
	c.session.Close()
	for _, f := range c.waiting {
		c.h.followerGate.leave(f.req.elements)
	}
	c.waiting = nil
}

// AppendTo implements server.Body. It is unused because Await returns the response.
func (f *followerFetch) AppendTo(dst []byte) []byte { return dst }

// More implements server.Serial.
func (f *followerFetch) More() bool { return f.more }

// Await implements server.Deferred. It runs on the connection's writer.
func (f *followerFetch) Await() (server.Body, bool) {
	c := f.c
	if !f.more {
		if code := f.begin(); code != kafka.ErrNone {
			c.done()
			resp := kmsg.NewPtrFetchResponse()
			resp.Version, resp.ErrorCode = f.req.Version, int16(code)
			return resp, true
		}
	}
	if !c.gather(f) {
		c.done()
		return nil, false
	}
	complete := c.read(&f.req)
	if c.standard && f.req.IsFull() {
		c.listAll()
	}
	// After an incomplete response, the follower's next request covers all partitions that need one.
	f.more = complete && c.session.AcceptsStreams() && !c.superseded() && c.h.cfg.Clock.Mono() < f.deadline
	if !f.more {
		c.done()
	}
	return c.encode(f), true
}

// begin applies the request to the session, and starts its wait.
func (f *followerFetch) begin() kafka.ErrorCode {
	c, r := f.c, &f.req
	var code kafka.ErrorCode
	c.standard = c.h.needsStandardSession(r)
	if c.standard {
		code = c.session.BeginStandard(&r.Request)
	} else {
		code = c.session.Begin(&r.Request, r.replica, r.replicaEpoch)
	}
	if code == kafka.ErrNone {
		c.session.Update(&r.Request)
		c.choosePath(r)
	}
	// The session has absorbed the request. Leave the gate, so that a waiting fetch does not block
	// other followers.
	r.Topics, r.Partitions, r.Forgotten = nil, nil, nil
	c.h.followerGate.leave(r.elements)
	f.deadline = c.h.cfg.Clock.Mono()
	// After a full request, the follower is waiting for the new session's ID.
	if !r.IsFull() && r.minBytes > 0 {
		f.deadline = f.deadline.Add(min(millis(r.maxWaitMs), waitMax))
	}
	return code
}

// durableReport immediately applies a report that a follower sends between fetches.
func (h *Handler) durableReport(req *server.Request) error {
	if req.Version != 0 || !h.cfg.Settings.BetweenBrokers(req.Conn.Listener.Name) {
		return server.Refused{Text: "DurableReport requires version 0 and the inter-broker listener"}
	}
	report := h.reports.Get()
	defer h.reports.Put(report)
	if err := report.ReadFrom(req.Body); err != nil {
		return malformed(req, err)
	}
	call, ok := req.Conn.State.(*fetchCall)
	if !ok || call.follower == nil {
		return nil // there is no session yet, and the first fetch carries all positions
	}
	call.follower.session.Report(report)
	session := call.follower.session.Wait()
	sends := call.follower.reports
	defer clear(sends)
	for i := range report.Positions {
		p := &report.Positions[i]
		handle := h.cfg.Manager.Find(p.ID)
		if handle == nil {
			continue
		}
		s := handle.ShardIndex()
		if sends[s] == nil {
			sends[s] = h.shardReports.Get()
			sends[s].Session, sends[s].Home = session, &h.shardReports
		}
		sends[s].Parts = append(sends[s].Parts, shard.ReportPart{Handle: handle, Position: replica.Position{
			Broker: report.Broker, BrokerEpoch: report.BrokerEpoch, LeaderEpoch: p.LeaderEpoch, LEO: p.LEO, LastEpoch: p.LastEpoch,
			Durable: p.Durable, DurableEpoch: p.DurableEpoch, LogStart: p.LogStart,
		}})
	}
	for _, d := range sends {
		if d != nil {
			d.Send()
		}
	}
	return nil
}
