package quorum

import (
	"maps"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/kafka"
)

// TestMovedSinceTheSnapshot checks that a voter's new address is found in the log before it is in
// the image. All voters may have moved, so that none can notify the others.
func TestMovedSinceTheSnapshot(t *testing.T) {
	n := mustStart(t, newFS(), 1, func(cfg *Config) { cfg.Addresses = func(int32) []string { return []string{"old:1"} } })
	n.register() // wait for activation
	req := n.q.Registration()
	req.ControllerID, req.Listeners = 2, []kmsg.ControllerRegistrationRequestListener{{Name: "CONTROLLER", Host: "new", Port: 1}}
	if r := n.call(req).(*kmsg.ControllerRegistrationResponse); r.ErrorCode != 0 {
		t.Fatal(kafka.ErrorCode(r.ErrorCode))
	}
	next := &Quorum{cfg: n.q.cfg, replayed: make(chan struct{})} // on the same log, after a power loss
	if list, err := next.resolve(raftmeta.Peer{Node: 2}); err != nil || !slices.Equal(list, []string{"new:1", "old:1"}) {
		t.Errorf("before the log is replayed: %q, %v", list, err)
	}
	close(next.replayed)
	if list, err := next.resolve(raftmeta.Peer{Node: 2}); err != nil || !slices.Equal(list, []string{"old:1"}) {
		t.Errorf("when the image knows all: %q, %v", list, err)
	}
	if err := n.q.Stop(); err != nil {
		t.Fatal(err)
	}
}

// TestExpectedAddress checks that only a voter with peers has an address that it must listen on.
// The address is the one in its newest registration.
func TestExpectedAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t)
		n := c.nodes[1]
		check := func(self raftmeta.Peer, want string) {
			t.Helper()
			if got, err := Expected(n.q.cfg.Store, n.id.ClusterID, self); err != nil || got != want {
				t.Errorf("%s: got %q, %v, want %q", self, got, err, want)
			}
		}
		check(n.q.cfg.self(), "")
		c.start(2)
		c.change(1, addVoterRequest(2, directoryOf(2)), kafka.ErrNone)
		check(n.q.cfg.self(), "n1:9093")
		for _, host := range []string{"old", "new"} {
			req := c.nodes[2].q.Registration()
			req.Listeners[0].Host = host
			c.change(1, req, kafka.ErrNone)
		}
		check(c.nodes[2].q.cfg.self(), "new:9093")
		check(raftmeta.Peer{Node: 2, Directory: directoryOf(8)}, "")
	})
}

func TestPeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		got, want := startCluster(t, 2, 3).nodes[2].q.Peers(), map[int32][]string{1: {"n1:9093"}, 3: {"n3:9093"}}
		if !maps.EqualFunc(got, want, slices.Equal) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}
