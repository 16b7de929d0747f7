package fetcher

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/relay/receive"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/internal/base/invariant"
)

// This file checks the queues of a peer, and compares the hand-written codec with package kmsg. Only the
// simulator runs the audits.

// auditFrameEvery is the number of requests of which one is decoded again, with its response.
const auditFrameEvery = 4

// audit checks the state after a turn. next is the delay until the next turn.
func (p *peer) audit(next time.Duration) {
	l := p.link
	up := l != nil && l.up
	invariant.Expect(len(p.parts) == len(p.byKey) && !p.left && p.connected.Load() == up, "fetcher: the table or the connection state is wrong")
	awaiting, queued, listed := 0, 0, 0
	for _, x := range p.parts {
		invariant.Expect(p.byKey[x.h] == x && !x.gone && slices.Contains(p.dirs, x.dir), "fetcher: a replica is not in the table")
		invariant.Expect(!x.queued || slices.Contains(p.due, x), "fetcher: a queued replica is not in the queue")
		invariant.Expect(x.listed == slices.Contains(p.paused, x) && (x.listed || !x.pausing), "fetcher: a backoff will never end")
		invariant.Expect(!x.reporting || slices.Contains(p.reports, x), "fetcher: a position will never be reported")
		invariant.Expect(!x.ready || x.armed || x.awaits || x.queued || x.pausing || x.dir.full, "fetcher: a ready replica will never be requested")
		invariant.Expect(!x.armed || up && l.session != 0 && !x.dir.full, "fetcher: a replica is armed without a session")
		invariant.Expect(!x.pausing || x.until > p.now && (!x.failed.Load() || next <= x.until.Sub(p.now)), "fetcher: a backoff ends too late")
		invariant.Expect(x.pausing || !x.failed.Load(), "fetcher: a replica counts as failed without a backoff")
		awaiting, queued, listed = awaiting+count(x.awaits && x.round == p.round), queued+count(x.queued), listed+count(x.listed)
	}
	for _, x := range p.due {
		queued -= count(!x.gone)
	}
	invariant.Expect(awaiting == p.awaiting && queued == 0 && listed == len(p.paused) && next > 0, "fetcher: a count or the next turn is wrong")
	for i, d := range p.dirs {
		invariant.Expect(!slices.ContainsFunc(p.dirs[:i], func(o *directory) bool { return o.dir == d.dir }), "fetcher: a log directory is listed twice")
	}
	switch {
	case len(p.parts) == 0:
		invariant.Expect(l == nil, "fetcher: a connection is kept without replicas")
	case l == nil:
		invariant.Expect(len(p.forgets) == 0 && (p.linkAt <= p.now || next <= p.linkAt.Sub(p.now)), "fetcher: the next connection attempt is late")
		invariant.Expect(p.linkAt <= p.now.Add(p.f.backoffLimit()), "fetcher: the backoff of a connection is too long")
	case up:
		p.auditSession(next)
	}
	p.pool.audit()
}

func count(b bool) int {
	if b {
		return 1
	}
	return 0
}

// backoffLimit returns replica.fetch.backoff.ms with the largest jitter.
func (f *Fetcher) backoffLimit() time.Duration { return max(f.cfg.BackoffMax, backoffMin) * 5 / 4 }

// auditSession checks that the leader's session has the request of each armed replica and no removed
// replica, and that nothing waits without a reason.
func (p *peer) auditSession(next time.Duration) {
	l := p.link
	known := 0
	for _, x := range p.parts {
		ask, ok := l.audited[x.h.ID]
		known += count(ok && !slices.Contains(p.forgets, x.h.ID))
		invariant.Expect(x.armed || !x.streams, "fetcher: a replica has a stream without a request")
		invariant.Expect(!x.armed || ok && x.streams || ok && ask.Offset == x.ask.Offset && ask.LeaderEpoch == x.ask.LeaderEpoch && ask.LastEpoch == x.ask.LastEpoch &&
			ask.LogStart == x.ask.LogStart && ask.Incarnation == x.ask.Incarnation, "fetcher: the leader has an outdated request")
	}
	for id := range l.audited { //det:ok only counts
		known -= count(!slices.Contains(p.forgets, id))
	}
	invariant.Expect(known >= 0, "fetcher: the session keeps a removed replica")
	invariant.Expect(0 <= l.outstanding && l.outstanding <= fetchesMax, "fetcher: the count of outstanding requests is wrong")
	if l.session == 0 || l.broker != p.f.cfg.BrokerEpoch() {
		return
	}
	invariant.Expect(len(p.reports) == 0, "fetcher: a position was not reported")
	if l.outstanding == 0 && p.awaiting > 0 && p.now < p.hold {
		invariant.Expect(p.hold <= p.now.Add(stragglerWait), "fetcher: the wait for slow replicas is too long")
		invariant.Expect(next <= p.hold.Sub(p.now) || p.pool.everFull.Load(), "fetcher: the wait for slow replicas has no timer")
		return
	}
	invariant.Expect(l.outstanding == fetchesMax || l.outstanding > 0 && len(p.due) == 0 || p.pool.everFull.Load(), "fetcher: a request is due, but was not sent")
}

// audit checks the accounts of the responses that wait for the disks.
func (p *pool) audit() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, d := range p.pinned { //det:ok only checks
		invariant.Expect(0 <= d.bytes && d.bytes <= p.inUse, "fetcher: the bytes of a log directory are wrong")
		invariant.Expect(d.full && d.bytes > d.limit/2 || !d.full && d.bytes <= d.limit, "fetcher: a log directory has the wrong state for its backlog")
	}
	cachedMax := fetchesMax * int64(buffer.ClassSize(p.wholeBytesMax)) // a further leader can lower cachedBytesMax
	invariant.Expect(p.inUse >= 0 && p.cache.Size() <= cachedMax, "fetcher: the memory accounts are wrong")
}

// auditMove returns the check of a Move. A new position ends a backoff. Any other change must not cause a
// request.
func (p *peer) auditMove(m *shard.Move) func() {
	x := p.byKey[m.Handle]
	if x == nil || m.Gone || m.Backoff || x.streams || x.dir.dir != m.Handle.Dir() {
		return func() { p.auditAdopted(m) }
	}
	armed, pausing, ask := x.armed, x.pausing, x.ask
	ask.Leader, ask.Durable, ask.DurableEpoch, ask.HighWatermark = m.Ask.Leader, m.Ask.Durable, m.Ask.DurableEpoch, m.Ask.HighWatermark
	return func() {
		if p.auditAdopted(m); m.Ready && ask != m.Ask {
			invariant.Expect(!x.armed && x.tries == 0 && !x.failed.Load(), "fetcher: a new position waits for the old request")
		} else {
			invariant.Expect(x.armed == armed && (x.pausing || !pausing) || x.dir.full, "fetcher: the same request is repeated too early")
		}
	}
}

// auditAdopted checks that the peer has adopted the state of a replica.
func (p *peer) auditAdopted(m *shard.Move) {
	x := p.byKey[m.Handle]
	if invariant.Expect(m.Gone == (x == nil), "fetcher: a replica was not added or removed"); m.Gone {
		return
	}
	invariant.Expect(x.ready == m.Ready && (!m.Ready || x.ask == m.Ask) && !(m.Done && x.awaits), "fetcher: a replica has an outdated request")
	invariant.Expect(!m.Report || x.reporting && x.report == m.Position, "fetcher: a replica has an outdated position")
	invariant.Expect(!m.Backoff || x.pausing && x.failed.Load() && x.tries > 0 && x.until >= p.now.Add(backoffMin) && x.until <= p.now.Add(p.f.backoffLimit()),
		"fetcher: a replica has a wrong backoff")
}

// auditResponse checks that each replica in a response waits for its shard or backs off, as the response requires.
func (p *peer) auditResponse(m *response) {
	for i, a := range m.parts {
		x := p.byKey[a.h]
		// A bundle can release several responses of one replica, and the last one determines its state.
		superseded := m.delayed && slices.ContainsFunc(m.parts[i+1:], func(later responsePart) bool { return later.h == a.h })
		if x == nil || superseded {
			continue
		}
		current := m.l != nil && x.ask == a.ask
		if x.streams || a.step != replica.StreamNone {
			continue // whether it was current depends on the earlier state
		}
		invariant.Expect(!a.awaits || x.awaits && x.round == p.round && p.hold > p.now && !(current && x.armed), "fetcher: a replica does not wait for its shard")
		invariant.Expect(!a.failed || !current || x.pausing && !x.armed && x.until >= p.now.Add(backoffMin), "fetcher: a failed replica does not back off")
		invariant.Expect((a.failed || !x.failed.Load()) && (a.lag < 0 || x.lag.Load() == a.lag), "fetcher: the statistics of a replica are wrong")
	}
}

// auditRequest records the changes that a Fetch request makes to the session, and checks its encoding.
func (p *peer) auditRequest(l *link, frame []byte, r request) {
	if l.audited == nil {
		l.audited = map[kafka.TopicPartition]replica.Ask{}
	}
	for _, id := range r.forgets {
		delete(l.audited, id)
	}
	for _, a := range r.asks {
		l.audited[a.h.ID] = a.ask
	}
	if l.correlation%auditFrameEvery != 0 && len(r.forgets) == 0 {
		return
	}
	req := kmsg.FetchRequest{Version: fetchVersion}
	const header = 4 + 2 + 2 + 4 + 2 + len(clientID) + 1
	err := req.ReadFrom(frame[header:])
	invariant.Expect(err == nil && req.ReplicaState.ID == p.f.cfg.NodeID && req.ReplicaState.Epoch >= 0 && req.SessionID == l.session && req.SessionEpoch == l.epoch &&
		req.MinBytes == p.f.cfg.MinBytes && int64(req.MaxWaitMillis) == p.f.cfg.WaitMax.Milliseconds() && req.IsolationLevel == 0, "fetcher: a request has wrong fields")
	asks, forgets := r.asks, r.forgets
	for i, t := range req.Topics {
		invariant.Expect(i == 0 || req.Topics[i-1].TopicID != t.TopicID, "fetcher: a request repeats a topic")
		for _, got := range t.Partitions {
			var durable []byte
			got.UnknownTags.Each(func(tag uint32, value []byte) {
				if tag == kafka.TagDurable {
					durable = value
				}
			})
			a := &asks[0].ask
			invariant.Expect(asks[0].h.ID == kafka.TopicPartition{Topic: t.TopicID, Partition: got.Partition} && got.CurrentLeaderEpoch == a.LeaderEpoch &&
				got.FetchOffset == a.Offset && got.LastFetchedEpoch == a.LastEpoch && got.LogStartOffset == a.LogStart &&
				slices.Equal(durable, kafka.AppendDurable(nil, a.Durable, a.DurableEpoch)), "fetcher: a request has a wrong position")
			asks = asks[1:]
		}
	}
	for _, t := range req.ForgottenTopics {
		for _, partition := range t.Partitions {
			invariant.Expect(forgets[0] == kafka.TopicPartition{Topic: t.TopicID, Partition: partition}, "fetcher: a request forgets a wrong partition")
			forgets = forgets[1:]
		}
	}
	invariant.Expect(len(asks)+len(forgets) == 0, "fetcher: a request omits a partition")
}

// audit compares the results of a successful parse with the response.
func (t *responseParser) audit(body []byte) {
	if binary.BigEndian.Uint32(body)%auditFrameEvery != 0 {
		return
	}
	resp := kmsg.FetchResponse{Version: fetchVersion}
	invariant.Expect(resp.ReadFrom(body[5:]) == nil && resp.ErrorCode == 0 && resp.SessionID == t.session, "fetcher: a response was parsed wrongly")
	var answers []shard.FollowAnswer
	for i, f := range t.sends {
		for _, a := range f.Parts {
			invariant.Expect(i == slices.IndexFunc(t.sends, func(o *shard.FollowAnswers) bool { return shard.SameShard(o.Parts[0].Handle, a.Handle) }), "fetcher: a response goes to a wrong shard")
		}
		answers = append(answers, f.Parts...)
	}
	parts := t.parts
	for _, topic := range resp.Topics {
		for i := range topic.Partitions {
			id := kafka.TopicPartition{Topic: topic.TopicID, Partition: topic.Partitions[i].Partition}
			if slices.ContainsFunc(t.held, func(r receive.Response[held]) bool { return r.Partition == id }) {
				continue
			}
			auditPartition(&topic.Partitions[i], parts[0], answers)
			parts = parts[1:]
		}
	}
}

func auditPartition(p *kmsg.FetchResponseTopicPartition, result responsePart, answers []shard.FollowAnswer) {
	i := slices.IndexFunc(answers, func(a shard.FollowAnswer) bool { return a.Handle == result.h })
	if i < 0 {
		invariant.Expect(result.failed && len(p.RecordBatches) > 0, "fetcher: a replica does not receive its response")
		return
	}
	a, end, lag := &answers[i].Answer, result.ask.Offset, int64(-1)
	if n := len(a.Batches); n > 0 {
		end = a.Batches[n-1].LastOffset() + 1
	}
	if p.ErrorCode == 0 && p.HighWatermark >= 0 {
		lag = max(0, p.HighWatermark-end)
	}
	invariant.Expect(int16(a.Code) == p.ErrorCode && a.HighWatermark == p.HighWatermark && a.LogStart == p.LogStartOffset && a.Ask == result.ask &&
		a.Diverging == replica.EpochEnd{Epoch: p.DivergingEpoch.Epoch, Offset: p.DivergingEpoch.EndOffset}, "fetcher: a replica receives wrong fields")
	invariant.Expect(result.failed == (p.ErrorCode != 0) && result.awaits == answers[i].Owed && result.lag == lag &&
		result.awaits == (p.ErrorCode == 0 && !a.Step.Continues() && (len(p.RecordBatches) > 0 || p.DivergingEpoch.Epoch >= 0 || a.Step == replica.StreamLast)), "fetcher: a response has a wrong outcome")
}
