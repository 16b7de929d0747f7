package quorum

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
)

// audit is the state of the simulator's audits. The loop's decisions do not depend on it.
type audit struct {
	open         int             // requests that were served and have no response yet
	fetched      map[int32]int64 // the highest fetch offset of each node
	snapshotting bool            // at the end of the previous tick
}

// auditRequest makes a request check its response. The caller runs the result after serving the request.
func (l *loop) auditRequest(r *request) (served func()) {
	req, reply := r.req, r.reply
	var check func(kmsg.Response)
	switch req := req.(type) {
	case *kmsg.FetchRequest:
		check, served = l.auditFetch(req)
	case *kmsg.DescribeQuorumRequest:
		check, served = l.auditDescribeQuorum(req), func() {}
	case *kmsg.DescribeClusterRequest:
		check, served = l.auditDescribeCluster(req), func() {}
	case *kmsg.AddRaftVoterRequest, *kmsg.RemoveRaftVoterRequest, *kmsg.ControllerRegistrationRequest, *kmsg.UnregisterControllerRequest:
		return func() {} // other goroutines respond to them, or the loop rejects or sends them itself
	default:
		if l.leadership == nil && l.electing && !l.stalled {
			return func() {} // it is served again after the activation
		}
		check, served = l.auditDecision(req)
	}
	l.audit.open++
	responded := false
	r.reply = func(resp kmsg.Response) {
		invariant.Check(!responded, "%T got two responses", req)
		invariant.Check(resp != nil && resp.Key() == req.Key() && resp.GetVersion() == req.GetVersion(), "%T got a response of another type or version", req)
		responded = true
		l.audit.open--
		check(resp)
		reply(resp)
	}
	return served
}

// auditDecision checks that the active controller responds only after its state is committed. A change
// of permissions must also have reached all unfenced brokers.
func (l *loop) auditDecision(req kmsg.Request) (check func(kmsg.Response), served func()) {
	after, began := l.machine.Image().Offset(), l.cfg.Clock.Mono()
	beat, _ := req.(*kmsg.BrokerHeartbeatRequest)
	timed, known := false, false
	if beat != nil {
		_, timed = metarecord.WallClock(beat)
		known = l.isRegistered(beat)
	}
	check = func(resp kmsg.Response) {
		if r, ok := resp.(*kmsg.BrokerHeartbeatResponse); ok && timed {
			node, named := metarecord.Answerer(r)
			session, _ := metarecord.Session(r)
			invariant.Check(named && node == l.cfg.Machine.NodeID && session > 0, "a heartbeat response does not describe the controller")
			invariant.Check(l.leadership != nil || r.ErrorCode != 0, "a standby controller accepted a heartbeat")
		}
		if l.leadership == nil {
			return
		}
		invariant.Check(after < l.feed.next, "%T got a response before offset %d was committed", req, after)
		switch kmsg.Key(req.Key()) {
		case kmsg.CreateACLs, kmsg.DeleteACLs, kmsg.AlterUserSCRAMCredentials, kmsg.CreateDelegationToken, kmsg.RenewDelegationToken, kmsg.ExpireDelegationToken:
			for id, b := range l.machine.Image().Brokers() {
				invariant.Check(b.Fenced || l.audit.fetched[id] > after, "%T got a response before broker %d had offset %d", req, id, after)
			}
		}
	}
	return check, func() {
		after = l.machine.Image().Offset()
		if timed && known && l.isRegistered(beat) {
			l.clocks.auditHeard(beat.BrokerID, began)
		}
	}
}

func (l *loop) isRegistered(beat *kmsg.BrokerHeartbeatRequest) bool {
	b := l.cfg.Holder.Load().Broker(beat.BrokerID)
	return b != nil && b.BrokerEpoch == beat.BrokerEpoch
}

// auditHeard checks that a broker's clock counts once, with the value from its latest heartbeat.
func (c *clocks) auditHeard(broker int32, since clock.Mono) {
	entries := 0
	for _, b := range c.brokers {
		if b.id == broker {
			entries++
			invariant.Check(b.lastSeen >= since, "the clock of broker %d is outdated", broker)
		}
	}
	invariant.Check(entries == 1, "the clock of broker %d counts %d times", broker, entries)
}

// auditQueues checks that each request without a response is in one queue, and that only a full pipeline
// or a stop delays the backlog.
func (l *loop) auditQueues() {
	queued := len(l.parked)
	if o := l.leadership; o != nil {
		queued += len(o.waiting) + len(o.propagating) + len(o.unconfirmed) + len(o.elections)
		for _, w := range o.waiting {
			if key := kmsg.Key(w.req.Key()); key == kmsg.ControllerRegistration || key == kmsg.UnregisterController {
				queued--
			}
		}
	}
	invariant.Check(queued == l.audit.open, "%d requests have no response, but %d are queued", l.audit.open, queued)
	invariant.Check(len(l.backlog) == 0 || l.stop != nil || l.leadership != nil && (len(l.leadership.proposals) > 0 || l.outrunsSnapshot()), "the backlog waits without a reason")
	invariant.Check(len(l.early) == 0 || l.electing && !l.stalled, "requests wait for an activation that is not due")
}

func (l *loop) auditStop() {
	invariant.Check(l.audit.open == 0 && l.leadership == nil, "the controller stops while it leads, or with %d requests that have no response", l.audit.open)
}

// auditTick checks the state in which the loop goes to sleep.
func (l *loop) auditTick(now clock.Mono, next time.Duration) {
	invariant.Check(l.machine.Active() == (l.leadership != nil), "the state machine and the loop disagree about the leadership")
	if o := l.leadership; o != nil {
		invariant.Check(o.next == l.machine.Image().Offset()+1, "the next offset is %d, but the image ends at %d", o.next, l.machine.Image().Offset())
		invariant.Check(o.term == l.activeTerm && !l.electing, "the controller is active, but waits for an activation or has another term")
		invariant.Check(len(o.unconfirmed) == 0 || len(o.proposals) > 0 || l.stop != nil || l.outrunsSnapshot(), "fetches wait for a confirmation that was not proposed")
	}
	invariant.Check(next <= l.cfg.Machine.HeartbeatInterval && l.clocks.next > now, "the periodic work is overdue")
	for _, p := range l.parked {
		invariant.Check(p.until > now && next <= p.until.Sub(now), "a parked fetch would miss its deadline")
	}
	due := l.feed.sinceSnap >= min(l.cfg.SnapshotBytes, l.compactBytes) || l.feed.sinceSnap > 0 && l.cfg.SnapshotInterval > 0 && now >= l.snapshotAt.Add(l.cfg.SnapshotInterval)
	due = due && now >= l.snapshotNext && l.stop == nil
	img := l.cfg.Holder.Load()
	invariant.Check(l.snapshotting || !due || img.InTransaction() || img.Offset()+1 != l.feed.next, "a snapshot is due, but has not started")
	invariant.Check(!l.snapshotting || due || l.audit.snapshotting, "a snapshot has started before it was due")
	l.audit.snapshotting = l.snapshotting
}

// auditCommit checks that nothing still waits for the entries that were just committed.
func (l *loop) auditCommit() {
	invariant.Check(l.replayNoted || l.handled < l.replayEnd, "the end of the replay was not signaled")
	if o := l.leadership; o != nil {
		invariant.Check(len(o.waiting) == 0 || o.waiting[0].after >= l.feed.next, "a response waits for an offset that is committed")
	}
	for _, p := range l.parked {
		offset := p.req.Topics[0].Partitions[0].FetchOffset
		invariant.Check(offset >= l.feed.next || p.req.MinBytes > 1, "a fetch at offset %d waits, but the log ends at %d", offset, l.feed.next)
	}
	if len(l.feed.batches)%16 == 1 {
		l.feed.audit()
	}
}

// audit checks that the batches have no gaps, and that the counters match them.
func (f *feed) audit() {
	next, epoch, size := f.start, f.startEpoch, int64(0)
	for _, b := range f.batches {
		invariant.Check(b.BaseOffset == next && b.Epoch >= epoch, "the feed has a batch at offset %d instead of %d, or a falling epoch", b.BaseOffset, next)
		next, epoch, size = b.NextOffset, b.Epoch, size+int64(len(b.Batch))
	}
	invariant.Check(next == f.next && size == f.bytes && f.sinceSnap <= size, "the feed's end or size does not match its batches")
}

// auditTrim checks that a trim has removed only batches that the snapshot covers, and as many as it may.
func (f *feed) auditTrim(end, trailing int64, removed int) {
	f.audit()
	uncovered := int64(0)
	for _, b := range f.batches {
		if b.NextOffset > end {
			uncovered += int64(len(b.Batch))
		}
	}
	invariant.Check(uncovered == f.sinceSnap, "%d bytes follow the snapshot, but %d are counted", uncovered, f.sinceSnap)
	invariant.Check(removed == 0 || f.start <= end, "the feed starts at offset %d, after the snapshot's end %d", f.start, end)
	invariant.Check(f.bytes <= trailing || f.bytes == uncovered || len(f.batches) <= trailingBatchesMin, "the feed retains %d bytes instead of %d", f.bytes, trailing)
}
