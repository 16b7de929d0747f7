package fetcher

import (
	"slices"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/net/transport"
)

// discardConn is a connection that discards all writes.
type discardConn struct{ transport.Conn }

func (discardConn) SetWriteTimeout(time.Duration) error { return nil }
func (discardConn) Write(b []byte) (int, error)         { return len(b), nil }
func (discardConn) Close() error                        { return nil }

// linkedPeer returns a peer with a session under the given broker epoch.
func linkedPeer(t *testing.T, brokerEpoch *int64) *peer {
	p := testPeer(t)
	p.f.cfg.BrokerEpoch = func() int64 { return *brokerEpoch }
	p.link = &link{p: p, up: true, session: 77, epoch: 1, broker: *brokerEpoch, conn: discardConn{}, sentFetch: map[kafka.TopicPartition]sentFetch{}}
	return p
}

func askAt(offset int64) replica.Ask { return replica.Ask{LeaderEpoch: 1, Offset: offset} }

// TestAnotherBrokerEpochIsAnotherSession checks that a broker that registers again requests all its
// replicas again, including idle ones, because the leader discards their positions.
func TestAnotherBrokerEpochIsAnotherSession(t *testing.T) {
	epoch := int64(9)
	p := linkedPeer(t, &epoch)
	p.linkAt = clock.Mono(time.Hour) // when the next connection is opened
	p.applyMove(&shard.Move{Handle: handle(1, 0), Ready: true, Ask: askAt(0)})
	if p.act(); p.link == nil || len(p.due) != 0 {
		t.Fatal("not requested")
	}
	epoch = 10
	if p.act(); p.link != nil || len(p.due) != 1 {
		t.Errorf("the session continues: %t; %d replicas are due", p.link != nil, len(p.due))
	}
}

// TestSessionBeginsSmall checks that the first fetch of a session is small and that the second
// requests all replicas. The leader recognizes a follower, and reserves memory for it, only after
// the first fetch.
func TestSessionBeginsSmall(t *testing.T) {
	epoch := int64(9)
	p := linkedPeer(t, &epoch)
	p.link.session, p.link.epoch = 0, 0
	p.applyMove(&shard.Move{Handle: handle(1, 0), Ready: true, Ask: askAt(0)})
	p.fetch()
	p.fetch() // waits for the session
	(&response{l: p.link, session: 77}).on(p)
	p.fetch()
	if sent := p.link.waiting; len(sent) != 2 || len(sent[0].asks) != 0 || len(sent[1].asks) != 1 {
		t.Errorf("sent %+v", sent)
	}
}

// TestStragglerIsWaitedForOnce checks that a replica with a slow or failed disk delays the other
// replicas once, not on every fetch.
func TestStragglerIsWaitedForOnce(t *testing.T) {
	epoch := int64(9)
	p := linkedPeer(t, &epoch)
	slow, well := handle(1, 0), handle(1, 1)
	respond := func(offset int64, handles ...*shard.Handle) {
		m := &response{l: p.link, session: 77}
		for _, h := range handles {
			m.parts = append(m.parts, responsePart{h: h, ask: askAt(offset), awaits: true})
		}
		m.on(p)
	}
	p.applyMove(&shard.Move{Handle: slow, Ready: true, Ask: askAt(0)})
	p.applyMove(&shard.Move{Handle: well, Ready: true, Ask: askAt(0)})
	p.fetch()
	respond(0, slow, well)
	held := 0
	for offset := int64(1); offset <= 10; offset++ {
		p.applyMove(&shard.Move{Handle: well, Ready: true, Ask: askAt(offset), Done: true})
		if wait := p.fetch(); p.link.outstanding == 0 {
			held++
			p.now = p.now.Add(wait)
			p.fetch()
		}
		respond(offset, well)
	}
	if held != 1 {
		t.Errorf("%d of 10 fetches waited", held)
	}
	p.applyMove(&shard.Move{Handle: well, Gone: true})
	p.applyMove(&shard.Move{Handle: slow, Ready: true, Ask: askAt(1), Done: true})
	if p.awaiting != 0 || len(p.due) != 1 {
		t.Errorf("at the end %d replicas are awaited, %d are due", p.awaiting, len(p.due))
	}
}

// TestFullDirectoryLeavesTheSession checks that the replicas of a log directory with a large write
// backlog are not fetched, including those that are already in the session.
func TestFullDirectoryLeavesTheSession(t *testing.T) {
	epoch := int64(9)
	p := linkedPeer(t, &epoch)
	well, hung, dir := handle(1, 0), handle(1, 1), new(logdir.Dir)
	for _, h := range []*shard.Handle{well, hung} {
		p.applyMove(&shard.Move{Handle: h, Ready: true, Ask: askAt(0)})
	}
	p.byKey[hung].dir = p.directory(dir)
	next := func() request {
		p.link.outstanding = 0
		p.fetch()
		return p.link.waiting[len(p.link.waiting)-1]
	}
	if r := next(); len(r.asks) != 2 {
		t.Fatalf("at first %d replicas are requested", len(r.asks))
	}
	waits := p.pool.share(buffer.NewFrame(make([]byte, pinnedBytesMax/2+1), nil), dir)
	written := p.pool.share(buffer.NewFrame(make([]byte, pinnedBytesMax/2), nil), dir)
	if r := next(); len(r.asks) != 0 || !slices.Equal(r.forgets, []kafka.TopicPartition{hung.ID}) {
		t.Errorf("while it is full: requested %d, forgotten %v", len(r.asks), r.forgets)
	}
	p.byKey[hung].ask = askAt(1)
	p.consider(p.byKey[hung])
	written.frame.Release() // not enough to resume
	if r := next(); len(r.asks) != 0 || len(r.forgets) != 0 {
		t.Errorf("still full: requested %d, forgotten %v", len(r.asks), r.forgets)
	}
	waits.frame.Release()
	if r := next(); len(r.asks) != 1 || r.asks[0].h != hung {
		t.Errorf("with room again: requested %d", len(r.asks))
	}
}

// TestRemovalsAreBatched checks that a peer scans its list once per turn, regardless of how many
// replicas leave.
func TestRemovalsAreBatched(t *testing.T) {
	epoch := int64(9)
	p := linkedPeer(t, &epoch)
	stays := handle(1, 0)
	p.applyMove(&shard.Move{Handle: stays, Ready: true, Ask: askAt(0)})
	for i := range int32(3) {
		h := handle(1, i+1)
		p.applyMove(&shard.Move{Handle: h, Ready: true, Ask: askAt(0), Backoff: true})
		p.applyMove(&shard.Move{Handle: h, Ready: true, Ask: askAt(1), Backoff: true}) // backs off again
		p.applyMove(&shard.Move{Handle: h, Gone: true})
	}
	if len(p.parts) != 4 || len(p.paused) != 3 {
		t.Errorf("%d replicas, of which %d paused, before the end of the turn", len(p.parts), len(p.paused))
	}
	if p.act(); len(p.parts) != 1 || p.parts[0].h != stays || len(p.paused) != 0 {
		t.Errorf("%d replicas, of which %d paused, after it", len(p.parts), len(p.paused))
	}
}

// debt is a throttle that delays every replica by that duration.
type debt time.Duration

func (d *debt) Owes(kafka.TopicPartition, int32) time.Duration {
	return min(time.Duration(*d), time.Second)
}
func (d *debt) Took(kafka.TopicPartition, int32, int) {}

// TestThrottledReplicaResumes checks that a replica that is throttled for more than one pause is
// requested when the whole delay has passed.
func TestThrottledReplicaResumes(t *testing.T) {
	epoch := int64(9)
	p := linkedPeer(t, &epoch)
	owes := debt(2500 * time.Millisecond)
	p.f.cfg.Throttle = &owes
	p.applyMove(&shard.Move{Handle: handle(1, 0), Ready: true, Ask: askAt(0)})
	for owes > 0 {
		pause := p.resumePaused(time.Hour)
		if pause > time.Second || len(p.paused) != 1 || len(p.due) != 0 {
			t.Fatalf("throttled for %v: checked again after %v, %d paused, %d are due", time.Duration(owes), pause, len(p.paused), len(p.due))
		}
		p.now = p.now.Add(pause)
		owes -= debt(pause)
	}
	if p.resumePaused(time.Hour); len(p.paused) != 0 || len(p.due) != 1 {
		t.Errorf("not throttled: %d paused, %d are due", len(p.paused), len(p.due))
	}
}

// TestArrivingReplicaIsNotThrottled checks that the throttle does not delay a replica that has
// reached the high watermark, because producers wait for such a replica.
func TestArrivingReplicaIsNotThrottled(t *testing.T) {
	for hw, wantDue := range map[int64]int{10: 1, 11: 0} {
		epoch, owes, h := int64(9), debt(0), handle(1, 0)
		p := linkedPeer(t, &epoch)
		p.f.cfg.Throttle, p.f.cfg.ArrivalMax = &owes, time.Second
		p.applyMove(&shard.Move{Handle: h, Ready: true, Ask: askAt(0)})
		p.fetch()
		owes = debt(time.Minute)
		(&response{l: p.link, session: 77, parts: []responsePart{{h: h, ask: askAt(0), awaits: true, lag: hw - 10, hw: hw}}}).on(p)
		if p.applyMove(&shard.Move{Handle: h, Ready: true, Ask: askAt(10), Done: true}); len(p.due) != wantDue {
			t.Errorf("at offset 10 of %d: %d replicas are due", hw, len(p.due))
		}
	}
}

// TestMovedReplicaFollowsItsNewDirectory checks that the write backlog of a log directory does not
// delay a replica that has left the directory.
func TestMovedReplicaFollowsItsNewDirectory(t *testing.T) {
	epoch, h := int64(9), handle(1, 0)
	p := linkedPeer(t, &epoch)
	p.applyMove(&shard.Move{Handle: h})
	old := p.directory(new(logdir.Dir))
	p.byKey[h].dir = old
	p.setFull(old, true)
	if p.applyMove(&shard.Move{Handle: h, Ready: true, Ask: askAt(0)}); len(p.due) != 1 || p.byKey[h].dir.dir != h.Dir() {
		t.Errorf("%d replicas are due", len(p.due))
	}
}

// TestBackoffDelaysTheNextFetch checks that a replica is not requested again until its backoff has
// ended.
func TestBackoffDelaysTheNextFetch(t *testing.T) {
	epoch := int64(9)
	p := linkedPeer(t, &epoch)
	p.applyMove(&shard.Move{Handle: handle(1, 0), Ready: true, Ask: askAt(0), Backoff: true})
	wait := p.resumePaused(time.Hour)
	if wait < backoffMin || wait > backoffMin*5/4 || len(p.due) != 0 {
		t.Fatalf("during the backoff: next check in %v, %d replicas are due", wait, len(p.due))
	}
	p.now = p.now.Add(wait)
	if p.resumePaused(time.Hour); len(p.paused) != 0 || len(p.due) != 1 {
		t.Errorf("after the backoff: %d replicas are paused, %d are due", len(p.paused), len(p.due))
	}
}
