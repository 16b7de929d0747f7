package fetcher

import (
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/net/transport"
)

// TestBrokenSessionIsReplaced checks that the follower closes a connection whose session is unusable.
// After a backoff it creates a new session and requests all replicas again.
func TestBrokenSessionIsReplaced(t *testing.T) {
	valid := encodeResponse()
	for name, tc := range map[string]struct {
		fault func(*cluster, *leaderConn)
		want  error // nil for an error without a sentinel
	}{
		"unknown session": {func(_ *cluster, s *leaderConn) { s.respond(emptyResponse(kafka.ErrFetchSessionIDNotFound, 77)) }, kafka.ErrFetchSessionIDNotFound},
		"wrong epoch":     {func(_ *cluster, s *leaderConn) { s.respond(emptyResponse(kafka.ErrInvalidFetchSessionEpoch, 77)) }, kafka.ErrInvalidFetchSessionEpoch},
		"closed session":  {func(_ *cluster, s *leaderConn) { s.respond(emptyResponse(kafka.ErrNone, 0)) }, nil},
		"correlation ID":  {func(_ *cluster, s *leaderConn) { s.pending[0]++; s.respond(valid) }, nil},
		"truncated":       {func(_ *cluster, s *leaderConn) { s.respond(valid[:len(valid)-1]) }, errMalformed},
		"other partition": {func(_ *cluster, s *leaderConn) { s.respond(encodeResponse(partitionResponse(7, kafka.ErrNone, nil))) }, errMalformed},
		"leader closes":   {func(_ *cluster, s *leaderConn) { _ = s.Close() }, io.EOF},
		"no response": {func(c *cluster, s *leaderConn) {
			c.pass(testWait + testTimeout - 1)
			s.wantIdle()
			c.pass(1)
		}, transport.ErrTimeout},
		"stalled response": {func(c *cluster, s *leaderConn) {
			_, _ = s.Write([]byte{0, 0, 0, 9, 0})
			s.wantIdle()
			c.pass(testTimeout)
		}, transport.ErrTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, "inner")
				c.follow(handle(1, 0), 10)
				s := c.session("inner")
				s.wantFetch("session 77/1 0@10")
				if got := c.takeEvents(); len(got) != 1 || got[0] != (Following{Leader: leaderID, Address: "inner:1"}) {
					t.Fatalf("events after connecting: %v", got)
				}
				tc.fault(c, s)
				s.wantClosed()
				events := c.takeEvents()
				if len(events) != 1 {
					t.Fatalf("events after the fault: %v", events)
				}
				if e := events[0].(Disconnected); e.Leader != leaderID || e.Address != "inner:1" || e.Err == nil || tc.want != nil && !errors.Is(e.Err, tc.want) {
					t.Errorf("%+v, want the error %v", e, tc.want)
				}
				if got := c.f.Stats(); got != (Stats{Partitions: 1, Disconnected: 1}) || len(c.accepted) > 0 {
					t.Errorf("during the backoff: %+v, %d new connections", got, len(c.accepted))
				}
				c.pass(backoffMin * 5 / 4)
				c.session("inner").wantFetch("session 77/1 0@10")
				if got := c.f.Stats(); got != (Stats{Partitions: 1}) {
					t.Errorf("after reconnecting: %+v", got)
				}
			})
		})
	}
}

// TestConnectionWithoutRequests checks that the read timeout applies only while a fetch is
// outstanding, and that an unsolicited response closes the connection.
func TestConnectionWithoutRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "inner")
		c.move(shard.Move{Handle: handle(1, 0)})
		s := c.accept("inner")
		c.pass(2 * testTimeout)
		s.wantIdle()
		s.write(encodeResponse())
		s.wantClosed()
	})
}

// TestReconnectBackoff checks that the delay between connection attempts doubles up to
// replica.fetch.backoff.ms. A new session does not reset the delay, but a response within a session
// does.
func TestReconnectBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "inner")
		c.follow(handle(1, 0), 10)
		s := c.session("inner")
		reconnect := func(delay time.Duration) {
			t.Helper()
			_ = s.Close()
			synctest.Wait()
			if c.pass(delay - 1); len(c.accepted) > 0 {
				t.Fatalf("the follower reconnected in less than %v", delay)
			}
			c.pass(delay/4 + 1)
			s = c.session("inner")
		}
		for _, ms := range []time.Duration{5, 10, 20, 40, 80, 160, 320, 640, 1000, 1000} {
			reconnect(ms * time.Millisecond)
		}
		s.wantFetch("session 77/1 0@10")
		s.respond(encodeResponse())
		reconnect(backoffMin)
	})
}

// TestListenerSelection checks when the follower tries another of the leader's listeners.
func TestListenerSelection(t *testing.T) {
	denied := func(s *leaderConn) { s.respond(emptyResponse(kafka.ErrClusterAuthorizationFailed, 0)) }
	closed := func(s *leaderConn) { _ = s.Close() }
	worked := func(s *leaderConn) { s.respond(encodeResponse()); _ = s.Close() }
	type attempt struct {
		host   string
		result func(*leaderConn)
	}
	for name, tc := range map[string]struct {
		hosts    []string
		attempts []attempt
		next     string
	}{
		"own listener fails":       {[]string{"a", "inner"}, []attempt{{"inner", closed}}, "inner"},
		"own listener denies":      {[]string{"a", "inner"}, []attempt{{"inner", denied}}, "a"},
		"all listeners fail":       {[]string{"a", "inner", "b"}, []attempt{{"inner", denied}, {"a", closed}, {"b", closed}}, "inner"},
		"another listener worked":  {[]string{"a", "inner"}, []attempt{{"inner", denied}, {"a", worked}}, "a"},
		"own listener is not used": {[]string{"a", "b"}, []attempt{{"a", closed}}, "b"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, tc.hosts...)
				c.follow(handle(1, 0), 10)
				for _, a := range tc.attempts {
					s := c.accept(a.host)
					s.wantFetch("session 0/0")
					a.result(s)
					s.wantClosed()
					c.pass(longestBackoff)
				}
				c.accept(tc.next)
			})
		})
	}
}

// TestLeaderAddressChanges checks that the follower connects as soon as an image has an address for
// the leader, and that it reconnects only if the address changes.
func TestLeaderAddressChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		c.listen("old")
		c.listen("new")
		c.follow(handle(1, 0), 10)
		if events := c.takeEvents(); len(events) > 0 {
			t.Fatalf("without an address: %v", events)
		}
		c.register("offline")
		if events := c.takeEvents(); len(events) != 1 || events[0].(Disconnected).Address != "offline:1" {
			t.Fatalf("with an unreachable address: %v", events)
		}
		c.register("old") // ends the backoff
		s := c.session("old")
		s.wantFetch("session 77/1 0@10")
		c.register("old", "new")
		s.wantIdle()

		c.register("new")
		s.wantClosed()
		s = c.session("new")
		s.wantFetch("session 77/1 0@10")
		c.register()
		s.wantClosed()
		if lost := c.f.Lost(time.Hour); len(lost) > 0 {
			t.Errorf("the follower closed the connections, but reports %v as lost", lost)
		}
	})
}

// TestLostLeaders checks that a leader is lost from the end of a connection that had worked until
// its next response.
func TestLostLeaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "inner")
		wantLost := func(when string, within time.Duration, want ...int32) {
			t.Helper()
			if synctest.Wait(); !slices.Equal(c.f.Lost(within), want) {
				t.Errorf("%s: lost %v, want %v", when, c.f.Lost(within), want)
			}
		}
		c.follow(handle(1, 0), 10)
		_ = c.accept("inner").Close()
		wantLost("before the first response", time.Hour)
		c.pass(longestBackoff)
		_ = c.session("inner").Close()
		wantLost("after a session", 1, leaderID)
		c.pass(longestBackoff)
		s := c.accept("inner")
		wantLost("connected again", time.Hour, leaderID)
		wantLost("outside the period", longestBackoff)
		s.wantFetch("session 0/0")
		s.respond(encodeResponse())
		wantLost("after a response", time.Hour)
	})
}
