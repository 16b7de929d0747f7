package controller

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/peerhealth"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

var (
	withoutFifth = reports{1: fast, 2: fast, 3: fast}
	withFifth    = reports{1: fast, 2: fast, 3: fast, 5: fast}
	fifthDir     = kafka.UUID{9, 15: 255}
)

func fixtureWithFifth(t *testing.T, level metaimage.Level) *fixture {
	fifth := brokerRecord(5, false)
	fifth.LogDirs = []kafka.UUID{fifthDir}
	f := newFixtureAt(t, level, append(ordersTopic(healthyPartition()), fifth)...)
	f.cfg.Adapts = true
	f.run(time.Second, withFifth)
	return f
}

// interruptFifth lets broker 5 miss its heartbeats and return.
func (f *fixture) interruptFifth(d time.Duration) {
	f.run(d, withoutFifth)
	f.run(time.Second, withFifth)
}

func (f *fixture) wantDemotion(want peerhealth.Cause) {
	f.t.Helper()
	got := peerhealth.Cause(f.Image().Broker(5).Demotion)
	if got != want {
		f.t.Fatalf("the demotion is %v, want %v", got, want)
	}
}

func TestBrokerThatKeepsFailingWaitsLongerEachTime(t *testing.T) {
	f := fixtureWithFifth(t, metaimage.LevelNewest)
	f.interruptFifth(10 * time.Second)
	f.wantDemotion(peerhealth.NotSlow)
	for _, hold := range []time.Duration{peerhealth.HoldMin, 2 * peerhealth.HoldMin} {
		f.interruptFifth(10 * time.Second)
		f.run(hold-2*time.Second, withFifth)
		f.wantDemotion(peerhealth.Unstable)
		f.run(2*time.Second, withFifth)
		f.wantDemotion(peerhealth.NotSlow)
	}
}

// restartFifth replaces the process of broker 5, and lets it run for five seconds.
func (f *fixture) restartFifth() {
	f.t.Helper()
	f.Disconnected(f.now, 5, f.Image().Broker(5).BrokerEpoch)
	f.run(2*time.Second, withoutFifth)
	f.catchUp()
	req := kmsg.NewPtrBrokerRegistrationRequest()
	req.Version, req.BrokerID, req.ClusterID = 4, 5, f.cfg.ClusterID
	req.IncarnationID = f.Image().Broker(5).IncarnationID
	req.IncarnationID[1]++
	req.LogDirs = [][16]byte{fifthDir}
	req.Listeners = []kmsg.BrokerRegistrationRequestListener{kmsg.NewBrokerRegistrationRequestListener()}
	for name, level := range f.Image().Features() {
		feature := kmsg.BrokerRegistrationRequestFeature{Name: name, MaxSupportedVersion: level}
		req.Features = append(req.Features, feature)
	}
	new(metarecord.Proof).SetOn(req)
	d := f.Handle(f.now, req)
	f.check(d, d.Reply.(*kmsg.BrokerRegistrationResponse).ErrorCode, nil, kafka.ErrNone)
	f.run(5*time.Second, withFifth)
}

func TestBrokerThatKeepsCrashingIsDamped(t *testing.T) {
	f := fixtureWithFifth(t, metaimage.LevelNewest)
	for range 2 {
		f.restartFifth()
		f.wantDemotion(peerhealth.NotSlow)
	}
	for _, hold := range []time.Duration{peerhealth.HoldMin, 2 * peerhealth.HoldMin} {
		f.restartFifth()
		f.run(hold-7*time.Second, withFifth)
		f.wantDemotion(peerhealth.Unstable)
		f.run(3*time.Second, withFifth)
		f.wantDemotion(peerhealth.NotSlow)
	}
}

func TestCleanRestartClearsTheRecord(t *testing.T) {
	f := fixtureWithFifth(t, metaimage.LevelNewest)
	for range 3 {
		f.restartFifth()
	}
	f.wantDemotion(peerhealth.Unstable)
	epoch := f.Image().Broker(5).BrokerEpoch
	f.Handle(f.now, &kmsg.BrokerHeartbeatRequest{BrokerID: 5, BrokerEpoch: epoch, WantShutdown: true})
	f.restartFifth()
	f.wantDemotion(peerhealth.NotSlow)
}

func TestOneShortAndOneLongFailureAreTolerated(t *testing.T) {
	f := fixtureWithFifth(t, metaimage.LevelNewest)
	f.interruptFifth(500 * time.Millisecond)
	f.interruptFifth(2 * time.Second)
	f.wantDemotion(peerhealth.NotSlow)
}

// This controller's links are what the failures of most brokers have in common.
func TestControllerThatLosesMostBrokersBlamesNone(t *testing.T) {
	f := fixtureWithFifth(t, metaimage.LevelNewest)
	f.run(500*time.Millisecond, reports{1: fast, 5: fast})
	f.interruptFifth(2 * time.Second)
	f.interruptFifth(2 * time.Second)
	f.wantDemotion(peerhealth.NotSlow)
	f.run(commonCauseWithin, withFifth)
	f.interruptFifth(2 * time.Second)
	f.wantDemotion(peerhealth.Unstable)
}

func TestDampingBeforeLevel5UsesAKnownCause(t *testing.T) {
	f := fixtureWithFifth(t, metaimage.LevelNewest-1)
	f.interruptFifth(10 * time.Second)
	f.interruptFifth(10 * time.Second)
	f.wantDemotion(peerhealth.SlowNetwork)
}

func TestBrokersThatFailAlikeAreNotDamped(t *testing.T) {
	f := newFixture(t, brokerRecord(5, false))
	f.cfg.Adapts = true
	for range 3 {
		f.run(time.Second, withFifth)
		f.wantDemotion(peerhealth.NotSlow)
		f.run(10*time.Second, reports{1: fast, 2: fast})
	}
}

func TestSessionFollowsTheRoundTrip(t *testing.T) {
	f := fixtureWithFifth(t, metaimage.LevelNewest)
	wantConfigured := func(when string) {
		if got := f.SessionTimeoutOf(5); got != f.cfg.SessionTimeout {
			t.Fatalf("%s, the session timeout is %v", when, got)
		}
	}
	f.interruptFifth(2 * time.Second)
	wantConfigured("after one pause")
	for i := range 10 {
		f.run(time.Second, withoutFifth)
		if f.Image().Broker(5).Fenced && i > 5 {
			t.Fatalf("the broker is still fenced before its heartbeat %d", i)
		}
		f.run(f.cfg.HeartbeatInterval, withFifth)
	}
	f.run(time.Second, withFifth)
	wantConfigured("on a fast network")
}

// Heartbeats that wait for slow commits are too rare for a median.
func TestRareHeartbeatsKeepTheSession(t *testing.T) {
	f := fixtureWithFifth(t, metaimage.LevelNewest)
	beat := func(interval time.Duration) {
		f.run(interval, withoutFifth)
		f.run(f.cfg.HeartbeatInterval, withFifth)
	}
	for range 10 {
		beat(1500 * time.Millisecond)
	}
	for range 10 {
		beat(2700 * time.Millisecond)
		if got := f.SessionTimeoutOf(5); got != sessionTimeoutMax {
			t.Fatalf("the session timeout is %v", got)
		}
	}
}

// The other end of such a link receives no metadata, so it cannot lead.
func TestLinkToTheControllerCountsAgainstTheOtherEnd(t *testing.T) {
	type ids = []int32
	f := newFixture(t, ordersTopic(partitionRecord(3, ids{1, 2, 3}, ids{1, 2, 3}))...)
	f.run(2*time.Second, reports{1: sees(ids{2}, 3), 2: sees(ids{1, 3}), 3: sees(ids{2}, 1)})
	f.wantPartition(2, 1, 2, 3)
}

func TestOneReportDoesNotCondemnALeader(t *testing.T) {
	type ids = []int32
	f := newFixture(t, append(ordersTopic(healthyPartition()), ordersConfigs("min.insync.replicas=2")...)...)
	f.run(2*time.Second, reports{1: sees(ids{2, 3}), 2: sees(ids{3}), 3: sees(ids{2}, 1)})
	f.wantPartition(1, 1, 2, 3) // broker 2 has not probed the leader yet
	f.run(time.Second, reports{1: sees(ids{2, 3}), 2: sees(ids{1, 3}), 3: sees(ids{2}, 1)})
	f.wantPartition(1, 1, 2)
}

func TestAvoidedBrokerLeadsAPartitionThatNeedsIt(t *testing.T) {
	type ids = []int32
	p := partitionRecord(1, ids{1, 3}, ids{1, 3})
	f := newFixture(t, append(ordersTopic(p), ordersConfigs("min.insync.replicas=2")...)...)
	f.run(2*time.Second, reports{1: sees(ids{2, 3}), 2: sees(ids{1, 3}), 3: sees(ids{2}, 1)})
	f.wantPartition(3, 1, 3)
}

func TestNeededSlowBrokerGetsNoLeadershipsBack(t *testing.T) {
	f := newFixture(t, append(ordersTopic(healthyPartition()), ordersConfigs("min.insync.replicas=3")...)...)
	f.cfg.RebalanceInterval, f.nextRebalance = time.Second, 0
	f.run(demoteAfter+time.Second, reports{1: slow, 2: fast, 3: fast})
	f.run(5*time.Second, reports{1: slow, 2: fast})
	f.wantPartition(2, 1, 2)
	f.run(5*time.Second, reports{1: fast, 2: fast})
	f.wantPartition(1, 1, 2)
}

func TestOneFaultWithSeveralSymptomsIsNotDamped(t *testing.T) {
	f := fixtureWithFifth(t, metaimage.LevelNewest)
	unreachable := reports{1: sees(nil, 5), 2: sees(nil, 5), 3: fast, 5: fast}
	f.run(2*time.Second, unreachable)
	f.interruptFifth(5 * time.Second)
	f.wantDemotion(peerhealth.NotSlow)
}
