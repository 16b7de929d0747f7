package uplink

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/broker/cluster/quorum/quorumtest"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metaimage/published"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/net/memnet"
	"github.com/moldau/moldau/net/transport"
)

// slowDial runs a function during a dial.
type slowDial struct {
	transport.Network
	during func()
}

func (n slowDial) Dial(address string, timeout time.Duration, stop <-chan struct{}) (transport.Conn, error) {
	c, err := n.Network.Dial(address, timeout, stop)
	n.during()
	return c, err
}

// TestRedirectMeetsADial changes the active controller during a dial to the previous one. No
// request may wait on that connection, because the controller may hang and nothing would close it.
func TestRedirectMeetsADial(t *testing.T) {
	net := memnet.New(sysclock.New())
	old, err := net.Listen("old:1")
	if err != nil {
		t.Fatal(err)
	}
	server := quorumtest.Serve(old, "c", untouched{t})
	defer server.Close()
	before, now := endpoint{1, "old:1"}, endpoint{2, "new:1"}
	u := &Uplink{stop: make(chan struct{})}
	u.target = newTarget(at("old:1", "new:1"))
	u.cfg.ClusterID = "c"
	u.cfg.Holder = published.New(metaimage.New("c"))
	u.cfg.Clock = sysclock.New()
	u.cfg.Network = slowDial{net, func() {
		if u.target.active(now, now.node) {
			u.redirect(now)
		}
	}}
	if l, err := u.dial(before, u.target.changes()); !errors.Is(err, errMoved) || l != nil || len(u.conns) > 0 {
		t.Fatalf("%v, %d connections are left", err, len(u.conns))
	}
	// A connection bound to that controller stays open.
	l, err := u.dial(before, nil)
	if err != nil {
		t.Fatal(err)
	}
	u.redirect(now)
	if len(u.conns) != 1 {
		t.Errorf("%d connections", len(u.conns))
	}
	u.hangUp(l)
}

// TestActiveChangesAfterAHint checks that confirming the active controller counts as a change even
// if a hint has already named it. Requests may still be waiting for the previous controller.
func TestActiveChangesAfterAHint(t *testing.T) {
	tg := newTarget(at("old:1", "new:1"))
	before, now := endpoint{1, "old:1"}, endpoint{2, "new:1"}
	tg.active(before, before.node)
	tg.wrong(before)
	tg.hint(before, now.node, "new", 1)
	if tg.next() != now {
		t.Fatalf("after the hint the next endpoint is %v", tg.next())
	}
	if !tg.active(now, now.node) || tg.active(now, now.node) {
		t.Error("only the first confirmation of the active controller should be a change")
	}
}

// deafDial simulates dropped packets. Its dials block until they are canceled.
type deafDial struct {
	transport.Network
	dialing chan struct{} // signaled when a dial starts
}

func (n deafDial) Dial(_ string, _ time.Duration, stop <-chan struct{}) (transport.Conn, error) {
	n.dialing <- struct{}{}
	<-stop
	return nil, transport.ErrClosed
}

// TestRedirectEndsADial changes the active controller during a dial to the previous one, which does
// not respond. The dial must end immediately. Otherwise all controller requests, such as those for
// producer ids, would wait for its timeout.
func TestRedirectEndsADial(t *testing.T) {
	for want, end := range map[error]func(*Uplink){
		errMoved:            func(u *Uplink) { u.target.active(endpoint{2, "new:1"}, 2) },
		transport.ErrClosed: (*Uplink).end,
	} {
		network := deafDial{dialing: make(chan struct{}, 1)}
		u := &Uplink{stop: make(chan struct{})}
		u.target, u.cfg.Network = newTarget(at("old:1", "new:1")), network
		u.cfg.Clock = sysclock.New()
		ended := make(chan error, 1)
		go func() {
			_, err := u.dial(endpoint{1, "old:1"}, u.target.changes())
			ended <- err
		}()
		<-network.dialing
		end(u)
		if err := <-ended; !errors.Is(err, want) {
			t.Errorf("%v, not %v", err, want)
		}
	}
}

// TestHintAtAnExchangedAddress covers two controllers that have swapped addresses. The controller
// that is mistaken for the active one names the active one, whose known address is the address that
// just responded.
func TestHintAtAnExchangedAddress(t *testing.T) {
	list := []Controller{{Node: 1, Addresses: []string{"b:1"}}, {Node: 2, Addresses: []string{"a:1"}}}
	tg := newTarget(func() []Controller { return list })
	tg.hint(endpoint{2, "a:1"}, 2, "b", 1) // node 1 is at a and reports the address of node 2
	if at := tg.next(); at.addr != "b:1" {
		t.Errorf("it is looked for at %v", at)
	}
	tg.hint(endpoint{1, "b:1"}, 2, "elsewhere", 1) // the known address takes precedence
	if at := tg.next(); at.addr != "a:1" {
		t.Errorf("it is looked for at %v", at)
	}
}

// TestHintAfterAMove covers an active controller that does not respond at its known address, while
// another controller reports a new one. The broker tries the new address, and returns to the known
// one if that fails too. Each failure is reported twice, by the fetching and the registering
// goroutine.
func TestHintAfterAMove(t *testing.T) {
	for _, known := range [][]string{{"a:1"}, {"a:1", "b:1"}} {
		tg := newTarget(func() []Controller { return []Controller{{Node: 1, Addresses: known}} })
		for _, want := range []string{"a:1", "now:1", known[len(known)-1], "now:1"} {
			tg.hint(endpoint{2, "other:1"}, 1, "now", 1)
			at := tg.next()
			if at.addr != want {
				t.Errorf("known at %v, it is looked for at %v, not %s", known, at, want)
			}
			tg.unreachable(at)
			tg.unreachable(at)
		}
	}
}

// TestOtherControllerAtAnAddress checks that the next heartbeat tries another address, if there is
// one, when a different controller responds.
func TestOtherControllerAtAnAddress(t *testing.T) {
	list := []Controller{{Node: 1, Addresses: []string{"a:1", "b:1"}}, {Node: 2, Addresses: []string{"c:1"}}}
	tg := newTarget(func() []Controller { return list })
	if !tg.mismatch(endpoint{1, "a:1"}) || tg.reach(list[0]).addr != "b:1" {
		t.Errorf("node 1 is looked for at %v", tg.reach(list[0]))
	}
	if tg.mismatch(endpoint{2, "c:1"}) {
		t.Error("node 2 is given up at its only address")
	}
}

// TestOneMoreWayToTheActive reaches the active controller both under its own id and at another
// controller's address. The second route counts only while the first does not work.
func TestOneMoreWayToTheActive(t *testing.T) {
	tg := newTarget(at("old:1"))
	own, alias, taken := endpoint{2, "a:1"}, endpoint{UnknownNode, "alias:1"}, endpoint{1, "b:1"}
	tg.current = own // tried, but no response yet
	for _, step := range []struct {
		at      endpoint
		changes bool
	}{{alias, true}, {own, true}, {alias, false}, {taken, false}, {own, false}} {
		if changes := tg.active(step.at, 2); changes != step.changes {
			t.Errorf("node 2 at %v: changed %v", step.at, changes)
		}
	}
	tg.wrong(own)
	if !tg.active(taken, 2) || !tg.mayBeActive(taken) || tg.mayBeActive(own) {
		t.Error("the way that is left is not taken")
	}
}

// TestUnconfirmedActiveController covers a broker that registers at a configured address and sends heartbeats to
// the controllers by id. Until one is confirmed as active, any of them may report the registration
// as stale.
func TestUnconfirmedActiveController(t *testing.T) {
	tg := newTarget(at("a:1"))
	if tg.next(); !tg.mayBeActive(endpoint{1, "a:1"}) {
		t.Error("the active controller is not believed")
	}
	if tg.active(endpoint{2, "b:1"}, 2); tg.mayBeActive(endpoint{1, "a:1"}) {
		t.Error("another one is believed")
	}
}

// TestControllerUnderTwoNames covers a controller that is known by its id and by an alias of its
// address. Both receive heartbeats, and no connection is closed because of that.
func TestControllerUnderTwoNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, nil)
		var dials atomic.Int32
		u := c.broker(2, func(cfg *Config) {
			cfg.Controllers = func() []Controller {
				return []Controller{{1, []string{controllerAddr}}, {UnknownNode, []string{"localhost:9093"}}}
			}
			cfg.Network = slowDial{c.net, func() { dials.Add(1) }}
		})
		defer u.Close()
		c.ready(u)
		<-time.After(time.Minute) // startup is complete
		before := dials.Load()
		<-time.After(time.Minute)
		if n := dials.Load() - before; n > 0 {
			t.Errorf("%d connections were made in a minute", n)
		}
	})
}
