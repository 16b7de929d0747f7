package raftmeta

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/clock/simclock"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/net/simnet"
)

// silenceMax is the leader timeout of a test quorum.
const silenceMax = 250 * time.Millisecond

// quorum is three voters on separate hosts in a synctest bubble.
type quorum struct {
	fabric    *simnet.Fabric
	hosts     []string
	fences    []*simcore.Fence
	disks     []*memfs.FS
	voters    []*voter
	elections atomic.Int64 // elections started since there was a leader
	found     chan string  // addresses at which duplicates were found
}

func newQuorum(t *testing.T, change ...func(*TransportConfig)) *quorum {
	t.Helper()
	q := &quorum{found: make(chan string, 3), fabric: simnet.New(simnet.Config{Timebase: simcore.ProcessTime{}})}
	q.fabric.SetNormal(simnet.Link{Delay: time.Millisecond})
	for n := int32(1); n <= 3; n++ {
		address, _ := peerAddress(peer(n))
		host, _, _ := strings.Cut(address[0], ":")
		fence := simcore.NewFence(nil)
		q.hosts, q.fences, q.disks = append(q.hosts, host), append(q.fences, fence), append(q.disks, memfs.New())
		q.voters = append(q.voters, startVoter(t, q.fabric.Join(host, fence), q.disks[n-1], peer(n), votersOf(3), func(tr *TransportConfig, c *raft.Config) {
			tr.Silence, tr.Clock = silenceMax, simclock.New(simcore.ProcessTime{}, nil).Boot(fence)
			tr.OnLost = func(raft.ServerID, time.Duration) { q.elections.Add(1) }
			tr.OnTwin = func(at string, _ bool) { q.found <- at }
			for _, f := range change {
				f(tr)
			}
			c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = silenceMax*3/2, silenceMax*3/2, silenceMax
		}))
	}
	return q
}

// leader returns the leader among the given voters, or -1.
func (q *quorum) leader(among ...int) int {
	for _, i := range among {
		if q.voters[i].raft.State() == raft.Leader {
			return i
		}
	}
	return -1
}

// elected advances time until one of the voters leads, and returns the elapsed time.
func (q *quorum) elected(t *testing.T, among ...int) (leader int, took time.Duration) {
	t.Helper()
	for ; took < time.Minute; took += time.Millisecond {
		if leader = q.leader(among...); leader >= 0 {
			return leader, took
		}
		sysclock.New().Sleep(time.Millisecond, nil)
	}
	t.Fatal("no leader was elected")
	return 0, 0
}

// others returns the two voters other than i.
func others(i int) []int { return []int{(i + 1) % 3, (i + 2) % 3} }

func (q *quorum) stop(t *testing.T, voters ...int) {
	t.Helper()
	for _, i := range voters {
		q.voters[i].stop(t)
	}
}

// inQuorums runs a test on many quorums, each with an established leader.
func inQuorums(t *testing.T, test func(t *testing.T, q *quorum, first int)) {
	for range 20 {
		synctest.Test(t, func(t *testing.T) {
			q := newQuorum(t)
			first, _ := q.elected(t, 0, 1, 2)
			sysclock.New().Sleep(time.Second, nil)
			q.elections.Store(0)
			test(t, q, first)
		})
	}
}

// TestLostLeader checks in many runs that another voter leads soon after the leader's process
// pauses or exits. With Raft's own timers the delay would be random.
func TestLostLeader(t *testing.T) {
	inQuorums(t, func(t *testing.T, q *quorum, first int) {
		q.fences[first].Pause()
		second, took := q.elected(t, others(first)...)
		if took > silenceMax+silenceMax/4 || q.elections.Load() != 1 {
			t.Errorf("paused leader: new leader after %s and %d elections", took, q.elections.Load())
		}
		q.fences[first].Resume()
		sysclock.New().Sleep(time.Second, nil)

		q.elections.Store(0)
		q.stop(t, second)
		_, took = q.elected(t, others(second)...)
		if took > silenceMax/2 || q.elections.Load() != 1 {
			t.Errorf("exited leader: new leader after %s and %d elections", took, q.elections.Load())
		}
		q.stop(t, others(second)...)
	})
}

// TestSlowCandidate covers a candidate whose disk delays its vote requests for longer than the
// other voters wait. It must grant no pre-vote during that time. Otherwise they would all be
// candidates in the same term and split the vote.
func TestSlowCandidate(t *testing.T) {
	inQuorums(t, func(t *testing.T, q *quorum, first int) {
		for _, disk := range q.disks {
			disk.OnCall(func(c memfs.Call) error {
				if c.Op == memfs.OpSync {
					sysclock.New().Sleep(silenceMax/3, nil) // a vote takes two of these
				}
				return nil
			})
		}
		q.fences[first].Pause()
		_, took := q.elected(t, others(first)...)
		if q.elections.Load() != 1 {
			t.Errorf("%d elections, new leader after %s", q.elections.Load(), took)
		}
		q.fences[first].Resume()
		for _, disk := range q.disks {
			disk.OnCall(nil)
		}
		q.stop(t, 0, 1, 2)
	})
}

// TestBehindByATerm isolates a leader with an entry that no other voter has. Its successor exits
// before the third voter has an entry of the new term. The two remaining voters must elect the
// first leader, which alone has all entries, although the other is a candidate in a newer term.
func TestBehindByATerm(t *testing.T) {
	inQuorums(t, func(t *testing.T, q *quorum, first int) {
		q.fabric.Isolate(q.hosts[first])
		v := q.voters[first]
		alone := v.raft.Apply(entryLog(t, 0, v.raft.CurrentTerm(), v.raft.CurrentTerm(), v.holder.Load().Offset()+1, 1).Data, 0)
		second, third := others(first)[0], others(first)[1]
		q.disks[third].OnCall(func(c memfs.Call) error {
			if c.Op == memfs.OpWrite && strings.Contains(c.Name, segmentPrefix) {
				return vfs.ErrNoSpace
			}
			return nil
		})
		q.elected(t, second)
		q.stop(t, second)
		if alone.Error() == nil {
			t.Error("an isolated leader committed an entry")
		}
		sysclock.New().Sleep(time.Second, nil)
		q.fabric.Rejoin(q.hosts[first])
		q.disks[third].OnCall(nil)
		if leader, took := q.elected(t, first, third); leader != first || took > 10*time.Second {
			t.Errorf("voter %d leads after %s", leader+1, took)
		}
		q.stop(t, first, third)
	})
}

// TestDeafVoter checks that a single voter that receives nothing from the leader causes no
// election, even after a long time.
func TestDeafVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQuorum(t)
		leader, _ := q.elected(t, 0, 1, 2)
		sysclock.New().Sleep(time.Second, nil)
		q.elections.Store(0)
		term := q.voters[leader].raft.CurrentTerm()
		for _, deaf := range others(leader) {
			q.fabric.Partition(q.hosts[leader], q.hosts[deaf])
			sysclock.New().Sleep(10*time.Second, nil)
			q.fabric.Heal(q.hosts[leader], q.hosts[deaf])
			sysclock.New().Sleep(5*time.Second, nil)
		}
		for i, v := range q.voters {
			if v.raft.CurrentTerm() != term {
				t.Errorf("voter %d is in term %d, the leader won term %d", i+1, v.raft.CurrentTerm(), term)
			}
		}
		if q.elections.Load() != 0 || q.leader(leader) < 0 {
			t.Errorf("%d elections", q.elections.Load())
		}
		q.stop(t, 0, 1, 2)
	})
}
