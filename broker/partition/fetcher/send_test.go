package fetcher

import (
	"math"
	"reflect"
	"testing"
	"testing/synctest"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
)

// TestIncrementalSession checks that each fetch has the next session epoch and lists only the
// replicas that have changed (KIP-227). A change releases a fetch that waits at the leader, but at
// most two fetches are outstanding.
func TestIncrementalSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, a, b := newCluster(t, "inner"), handle(1, 0), handle(1, 1)
		c.follow(a, 10)
		s := c.session("inner")
		s.wantFetch("session 77/1 0@10")
		c.follow(a, 10)
		s.wantIdle()
		s.respond(encodeResponse())
		s.wantFetch("session 77/2")

		c.follow(b, 20)
		s.wantFetch("session 77/3 1@20")
		c.follow(a, 11)
		c.follow(b, 21)
		c.move(shard.Move{Handle: b, Gone: true})
		s.wantIdle()
		s.respond(encodeResponse())
		s.wantFetch("session 77/4 0@11 -1")
		s.respond(encodeResponse())
		s.wantIdle()
		s.respond(encodeResponse())
		s.wantFetch("session 77/5")

		c.move(shard.Move{Handle: a, Gone: true})
		s.wantClosed()
	})
}

// TestChangedRequestIsSent checks which changes of a replica's state the leader must receive
// immediately.
func TestChangedRequestIsSent(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*replica.Ask)
		sent   bool
	}{
		"leader epoch":     {func(a *replica.Ask) { a.LeaderEpoch++ }, true},
		"last epoch":       {func(a *replica.Ask) { a.LastEpoch++ }, true},
		"log start offset": {func(a *replica.Ask) { a.LogStart++ }, true},
		"incarnation":      {func(a *replica.Ask) { a.Incarnation++ }, true},
		"durable end":      {func(a *replica.Ask) { a.Durable++ }, false},
	} {
		epoch, h, ask := int64(9), handle(1, 0), askAt(10)
		p := linkedPeer(t, &epoch)
		p.applyMove(&shard.Move{Handle: h, Ready: true, Ask: ask})
		p.fetch()
		c.change(&ask)
		p.applyMove(&shard.Move{Handle: h, Ready: true, Ask: ask})
		if p.fetch(); (len(p.link.waiting) == 2) != c.sent {
			t.Errorf("new %s: %d fetches were sent", name, len(p.link.waiting))
		}
	}
}

// TestSessionEpochWraps checks that epoch 1 follows the largest epoch, as in Kafka. Epoch 0 would
// create a session, and a negative epoch would close it.
func TestSessionEpochWraps(t *testing.T) {
	epoch := int64(9)
	p := linkedPeer(t, &epoch)
	p.link.epoch = math.MaxInt32
	p.applyMove(&shard.Move{Handle: handle(1, 0), Ready: true, Ask: askAt(0)})
	if p.fetch(); p.link.epoch != 1 {
		t.Errorf("the next epoch is %d", p.link.epoch)
	}
}

// TestUnregisteredBrokerDoesNotFetch checks that the session starts when the broker has an epoch.
func TestUnregisteredBrokerDoesNotFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "inner")
		c.brokerEpoch.Store(-1)
		c.follow(handle(1, 0), 10)
		s := c.accept("inner")
		s.wantIdle()
		c.brokerEpoch.Store(0)
		c.pass(backoffMin)
		s.wantFetch("session 0/0")
	})
}

// TestDurableReports checks that a report has the latest position of each replica. It omits replicas
// that were removed and replicas whose fetch carries the position.
func TestDurableReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, idle, fetching, removed := newCluster(t, "inner"), handle(1, 0), handle(1, 1), handle(1, 2)
		report := func(h *shard.Handle, offset, durable int64) shard.Move {
			return shard.Move{Handle: h, Ready: true, Ask: askAt(offset), Report: true, Position: replica.Position{
				LeaderEpoch: 4, LEO: offset, LastEpoch: 3, Durable: durable, DurableEpoch: 2, LogStart: 1,
			}}
		}
		c.move(report(idle, 10, 5), report(fetching, 20, 5), report(removed, 30, 5))
		s := c.session("inner")
		s.wantFetch("session 77/1 0@10 1@20 2@30")
		s.wantIdle()
		wantReport := func(durable int64) {
			t.Helper()
			var got kafka.DurableReport
			_, body := s.next(kafka.KeyDurableReport)
			want := kafka.DurableReport{Broker: 5, BrokerEpoch: 9, Positions: []kafka.ReportedPosition{
				{ID: idle.ID, LeaderEpoch: 4, LEO: 10, LastEpoch: 3, Durable: durable, DurableEpoch: 2, LogStart: 1},
			}}
			if err := got.ReadFrom(body); err != nil || !reflect.DeepEqual(got, want) {
				t.Fatalf("report %+v, error %v, want %+v", got, err, want)
			}
			s.wantIdle()
		}
		c.move(report(idle, 10, 6), report(idle, 10, 7), report(fetching, 21, 6), report(removed, 30, 6), shard.Move{Handle: removed, Gone: true})
		s.wantFetch("session 77/2 1@21 -2")
		wantReport(7)
		c.move(report(idle, 10, 10))
		wantReport(10)
	})
}
