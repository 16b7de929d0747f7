package raftmeta

import (
	"cmp"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock/simclock"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/net/transport"
)

// listensAt is the network of a process that listens on another address than it advertises.
type listensAt struct {
	transport.Network
	address string
}

func (n listensAt) Listen(string) (transport.Listener, error) { return n.Network.Listen(n.address) }

// duplicate starts a second process of a voter on a copy of its current disk. The process
// advertises the given address, or its listen address if that is empty.
func (q *quorum) duplicate(t *testing.T, of int, incarnation byte, advertised string) (v *voter, host string, reported chan string) {
	t.Helper()
	host = fmt.Sprintf("10.0.1.%d", incarnation)
	v, reported = q.process(t, of, incarnation, host, cmp.Or(advertised, host+":9093"))
	return v, host, reported
}

// process is like duplicate, on a given host. The returned channel receives the address of any
// other process that it finds, with "starts" if that process is also claiming the id.
func (q *quorum) process(t *testing.T, of int, incarnation byte, host, advertised string) (v *voter, reported chan string) {
	t.Helper()
	fence, reported := simcore.NewFence(nil), make(chan string, 1)
	network := listensAt{q.fabric.Join(host, fence), host + ":9093"}
	v = startVoter(t, network, q.disks[of].Clone(), peer(int32(of+1)), nil, func(tr *TransportConfig, c *raft.Config) {
		tr.Silence, tr.Clock = silenceMax, simclock.New(simcore.ProcessTime{}, nil).Boot(fence)
		tr.Address, tr.Incarnation = advertised, kafka.UUID{incarnation}
		tr.OnTwin = func(at string, takesPart bool) {
			if !takesPart {
				at += " starts"
			}
			reported <- at
		}
		c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = silenceMax*3/2, silenceMax*3/2, silenceMax
	})
	return v, reported
}

// TestDuplicateHasNoVote checks that a process on a copy of a voter's directory does not vote while
// the original runs. That holds even if the only voter that it reaches needs its vote, and if it
// advertises the original's name. It also does not take over when the original exits, because its
// state is older. A new process does.
func TestDuplicateHasNoVote(t *testing.T) {
	for _, cloned := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			q := newQuorum(t)
			leader, _ := q.elected(t, 0, 1, 2)
			copied, other := others(leader)[0], others(leader)[1]
			name, _ := peerAddress(peer(int32(copied + 1)))
			advertised := ""
			if cloned {
				advertised = name[0]
			}
			duplicate, host, reported := q.duplicate(t, copied, 1, advertised)
			if at := <-reported; at != name[0] {
				t.Errorf("the original was found at %s, not at %s", at, name[0])
			}
			q.fabric.Split([]string{q.hosts[leader], q.hosts[copied]}, []string{q.hosts[other], host})
			sysclock.New().Sleep(10*time.Second, nil)
			if q.voters[other].raft.State() == raft.Leader || duplicate.raft.State() == raft.Leader {
				t.Error("two leaders: one of them by a vote that was cast twice")
			}

			q.stop(t, copied)
			q.fabric.HealAll()
			sysclock.New().Sleep(time.Second, nil)
			if duplicate.transport.TakesPart() {
				t.Error("the copy took over from the original")
			}
			duplicate.stop(t)
			again, _, _ := q.duplicate(t, copied, 2, "")
			q.stop(t, leader)
			q.voters = append(q.voters, again)
			q.elected(t, other, 3)
			q.stop(t, other, 3)
		})
	}
}

// certified is a network whose servers have certificates for the voters' names only.
type certified struct {
	transport.Network
	expected string
}

func (n certified) Expecting(address string) transport.Network { return certified{n.Network, address} }

func (n certified) Dial(address string, timeout time.Duration, stop <-chan struct{}) (transport.Conn, error) {
	for node := int32(1); node <= 3; node++ {
		if names, _ := peerAddress(peer(node)); names[0] == cmp.Or(n.expected, address) {
			return n.Network.Dial(address, timeout, stop)
		}
	}
	return nil, errors.New("bad certificate")
}

// TestCopyHoldsTheID starts a copy under the original's name while the original is down. The
// original must find the copy, although all other voters know both by one name, and no certificate has
// the copy's address.
func TestCopyHoldsTheID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQuorum(t, func(tr *TransportConfig) { tr.Network = certified{Network: tr.Network} })
		leader, _ := q.elected(t, 0, 1, 2)
		copied, other := others(leader)[0], others(leader)[1]
		name, _ := peerAddress(peer(int32(copied + 1)))
		q.stop(t, copied)
		duplicate, host, _ := q.duplicate(t, copied, 1, name[0])
		sysclock.New().Sleep(2*time.Second, nil)
		first, reported := q.process(t, copied, 2, q.hosts[copied], name[0])
		if at := <-reported; at != host+":9093" || !duplicate.transport.TakesPart() || first.transport.TakesPart() {
			t.Errorf("the copy participates: %t, and was found at %s", duplicate.transport.TakesPart(), at)
		}
		first.stop(t)
		duplicate.stop(t)
		q.stop(t, leader, other)
	})
}

// TestDuplicatesStartTogether starts two processes on copies of one voter's directory at about the
// same time. At most one may participate, regardless of their order and of unresponsive voters. If
// they start milliseconds apart, both may be rejected.
func TestDuplicatesStartTogether(t *testing.T) {
	for _, later := range []time.Duration{0, time.Microsecond, time.Millisecond, 3 * time.Millisecond, 100 * time.Millisecond, time.Second} {
		for _, first := range []byte{1, 2} {
			synctest.Test(t, func(t *testing.T) {
				q := newQuorum(t)
				leader, _ := q.elected(t, 0, 1, 2)
				gone := others(leader)[0]
				q.stop(t, gone)
				q.fabric.Isolate(q.hosts[gone]) // its address does not respond
				a, _, _ := q.duplicate(t, gone, first, "")
				sysclock.New().Sleep(later, nil)
				b, _, _ := q.duplicate(t, gone, 3-first, "")
				sysclock.New().Sleep(5*time.Second, nil)
				switch {
				case a.transport.TakesPart() && b.transport.TakesPart():
					t.Errorf("%s apart, both participate", later)
				case !a.transport.TakesPart() && !b.transport.TakesPart() && later > 10*time.Millisecond:
					t.Errorf("%s apart, neither participates", later)
				case later > 10*time.Millisecond && !a.transport.TakesPart():
					t.Errorf("%s apart, the later one participates", later)
				}
				a.stop(t)
				b.stop(t)
				q.stop(t, leader, others(leader)[1])
			})
		}
	}
}

// findsItsCopy starts a copy of a voter's directory while that voter, leader or not, is presumed
// dead. When the voter returns, it must find the copy and send no more Raft messages.
func findsItsCopy(t *testing.T, leaves, returns func(q *quorum, voter int)) {
	for _, leads := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			q := newQuorum(t)
			first, _ := q.elected(t, 0, 1, 2)
			if !leads {
				first = others(first)[0]
			}
			leaves(q, first)
			q.elected(t, others(first)...) // before the copy could be elected
			duplicate, host, _ := q.duplicate(t, first, 1, "")
			sysclock.New().Sleep(2*time.Second, nil)
			if !duplicate.transport.TakesPart() {
				t.Fatal("the copy does not participate")
			}
			returns(q, first)
			sysclock.New().Sleep(3*time.Second, nil)
			if len(q.found) != 1 || q.voters[first].transport.TakesPart() {
				t.Fatalf("the original participates: %t, and found %d others", q.voters[first].transport.TakesPart(), len(q.found))
			}
			if at := <-q.found; at != host+":9093" {
				t.Errorf("the copy was found at %s", at)
			}
			q.stop(t, 0, 1, 2)
			duplicate.stop(t)
		})
	}
}

func TestPausedWithDuplicate(t *testing.T) {
	findsItsCopy(t, func(q *quorum, voter int) { q.fences[voter].Pause() }, func(q *quorum, voter int) {
		q.fences[voter].Resume()
		if err := q.voters[voter].transport.stream.awaitClaim(nil); !errors.Is(err, errDuplicate) {
			t.Errorf("the first raft message after the pause: %v", err)
		}
	})
}

func TestWasCutOff(t *testing.T) {
	findsItsCopy(t, func(q *quorum, voter int) { q.fabric.Isolate(q.hosts[voter]) }, func(q *quorum, _ int) { q.fabric.HealAll() })
}

// TestConnectedWhileItClaims checks that a voter keeps and accepts connections while it repeats its
// claim. A rejected leader would retry with a growing backoff.
func TestConnectedWhileItClaims(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQuorum(t)
		q.elected(t, 0, 1, 2)
		s := q.voters[0].transport.stream
		s.mu.Lock()
		s.claims.lose()
		connects := s.claims.connects()
		s.mu.Unlock()
		if !connects {
			t.Error("it has no connections during the claim")
		}
		q.stop(t, 0, 1, 2)
	})
}

// TestPausedWithoutDuplicate checks that a paused voter participates again if no other process has
// its id.
func TestPausedWithoutDuplicate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQuorum(t)
		leader, _ := q.elected(t, 0, 1, 2)
		still, other := others(leader)[0], others(leader)[1]
		q.fences[still].Pause()
		sysclock.New().Sleep(2*time.Second, nil)
		q.fences[still].Resume()
		sysclock.New().Sleep(time.Second, nil)
		q.stop(t, leader)
		if _, took := q.elected(t, still, other); took > 2*silenceMax {
			t.Errorf("the next leader was elected after %s", took)
		}
		q.stop(t, still, other)
	})
}
