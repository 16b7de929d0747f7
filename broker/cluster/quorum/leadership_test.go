package quorum

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/clock/manual"
)

// TestEarlyRequests checks that a request that arrives between the election and the activation
// waits for the activation, and gets a response if that never happens.
func TestEarlyRequests(t *testing.T) {
	n := mustStart(t, newFS(), 1, nil)
	if err := n.q.Kill(); err != nil {
		t.Fatal(err)
	}
	l := newLoop(n.q)
	responses := 0
	beat := kmsg.NewPtrBrokerHeartbeatRequest()
	l.electing = true
	l.backlog = append(l.backlog, request{req: beat, reply: func(kmsg.Response) { responses++ }})
	l.work()
	l.work()
	if responses != 0 {
		t.Error("a heartbeat was rejected just before the activation")
	}
	l.electing = false
	l.work()
	if responses != 1 {
		t.Errorf("%d responses to one heartbeat", responses)
	}
}

// brokersLive returns a loop whose state machine has the given unfenced brokers, and its clock.
func brokersLive(t *testing.T, ids ...int32) (*loop, *manual.Clock) {
	n := mustStart(t, newFS(), 1, nil)
	if err := n.q.Kill(); err != nil {
		t.Fatal(err)
	}
	clk := manual.New()
	n.q.cfg.Clock = clk
	l := newLoop(n.q)
	records := []metarecord.Record{&metarecord.FeatureLevel{Name: metaimage.FeatureMetadataVersion, FeatureLevel: 30}}
	for _, id := range ids {
		r := metarecord.NewRegisterBroker()
		r.BrokerID, r.BrokerEpoch, r.Fenced = id, 1, false
		records = append(records, r)
	}
	img, _, err := metaimage.New(n.id.ClusterID).Apply(records, 0, 1)
	if err != nil {
		t.Fatal(err)
	}
	l.machine.Activate(img, img.Offset()+1, 1, l.times())
	return l, clk
}

// TestQueuedHeartbeatAfterDisconnect checks that a heartbeat that was queued before its connection broke
// does not renew the session afterward.
func TestQueuedHeartbeatAfterDisconnect(t *testing.T) {
	l, clk := brokersLive(t, 2)
	beat := kmsg.NewPtrBrokerHeartbeatRequest()
	beat.BrokerID, beat.BrokerEpoch = 2, 1
	responded := false
	l.electing = true
	l.receive(request{req: beat, reply: func(kmsg.Response) { responded = true }})
	l.receive(brokerGone{2, 1})
	l.work()
	l.electing, l.leadership = false, &leadership{proposals: make([]proposal, proposalsMax)}
	l.work()
	if responded {
		t.Fatal("the heartbeat did not wait")
	}
	l.leadership.proposals = nil
	l.feed.next = 1 << 10
	l.work()
	if !responded {
		t.Fatal("the heartbeat still waits")
	}
	clk.Advance(l.cfg.Machine.DisconnectGrace)
	if decisions, _ := l.machine.Tick(l.times()); len(decisions) != 1 {
		t.Errorf("%d decisions when the connection has been gone for long enough, want the one that fences", len(decisions))
	}
}

// TestSlowCommitDoesNotFence checks that a broker is not fenced while its heartbeat waits for a
// commit, or before its next heartbeat is due.
func TestSlowCommitDoesNotFence(t *testing.T) {
	l, clk := brokersLive(t, 2)
	beat := kmsg.NewPtrBrokerHeartbeatRequest()
	beat.BrokerID, beat.BrokerEpoch = 2, 1
	responded := false
	l.leadership = &leadership{waiting: []waiting{{after: 1, req: beat, reply: func(kmsg.Response) { responded = true }}}}

	step := l.cfg.Machine.HeartbeatInterval
	fenced := func(silence time.Duration) bool {
		for ; silence > 0; silence -= step {
			clk.Advance(step)
			l.renewWaitingSessions()
			if !responded && silence <= step {
				l.feed.next = 2
				l.release()
			}
			if decisions, _ := l.machine.Tick(l.times()); len(decisions) > 0 {
				return true
			}
		}
		return false
	}
	if fenced(3 * l.cfg.Machine.SessionTimeout) {
		t.Error("a broker was fenced while its heartbeat waited")
	}
	if !responded || fenced(l.cfg.Machine.SessionTimeout-step) {
		t.Error("a broker was fenced soon after its heartbeat response")
	}
	if !fenced(2 * step) {
		t.Error("a broker that fell silent was not fenced")
	}
}

// TestOneActivationPerTerm checks that a controller restarts Raft if it has resigned but is still
// the Raft leader.
func TestOneActivationPerTerm(t *testing.T) {
	n := mustStart(t, newFS(), 1, nil)
	if err := n.q.Kill(); err != nil {
		t.Fatal(err)
	}
	l := newLoop(n.q)
	l.handled = l.cfg.Store.Log.LastCommand()
	l.leadershipChanged(true)
	if l.leadership == nil || l.raftStale {
		t.Fatalf("active: %t, raft restarts: %t", l.leadership != nil, l.raftStale)
	}
	l.leadershipChanged(true)
	if l.leadership != nil || !l.raftStale {
		t.Errorf("activated twice in a term: %t, raft restarts: %t", l.leadership != nil, l.raftStale)
	}
}
