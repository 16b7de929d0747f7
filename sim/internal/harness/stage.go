package harness

import (
	"slices"
	"sync"
	"time"

	"github.com/moldau/moldau/sim/internal/actor/operations"
	"github.com/moldau/moldau/sim/internal/replay"
	"github.com/moldau/moldau/sim/internal/world"
)

// Spawn runs a second script with its own random stream. It returns a function that waits for that
// script.
func (s *Stage) Spawn(name string, script func(*Stage)) (wait func()) {
	second := *s
	second.play(replay.Script+"/"+name, s.World.Streams().Stream)
	var wg sync.WaitGroup
	wg.Go(func() { second.perform(script) })
	return wg.Wait
}

// TopicChange returns a change of the properties of a topic. pairs has alternating names and values.
func (s *Stage) TopicChange(topic int, pairs ...string) operations.Change {
	return operations.Change{Topic: s.Topics[topic], Values: Values(pairs...)}
}

// Values returns a map of alternating names and values.
func Values(pairs ...string) map[string]string {
	m := map[string]string{}
	for pair := range slices.Chunk(pairs, 2) {
		m[pair[0]] = pair[1]
	}
	return m
}

// retryEvery is the interval between an operator's attempts.
const retryEvery = 300 * time.Millisecond

// Retry calls do until it succeeds or the run is over.
func (s *Stage) Retry(do func() error) {
	for {
		err := do()
		if err == nil {
			return
		}
		s.World.Trace("operator", err.Error())
		if !s.World.Sleep(retryEvery, s.Stop) {
			return
		}
	}
}

// Times of the scripts.
const (
	SceneFirst    = 2 * time.Second        // before the first scene, and between scenes
	SceneMost     = 4 * time.Second        // between scenes
	FewMessages   = 20 * time.Millisecond  // a few messages
	WithinSession = 150 * time.Millisecond // less than the session of a broker
	UntilFenced   = 700 * time.Millisecond // time after which all nodes know that an isolated broker is fenced
	AWhile        = 1500 * time.Millisecond
)

// SleepAbout sleeps for a random time of about d.
func (s *Stage) SleepAbout(d time.Duration) { s.World.Sleep(s.Between(d/2, d+d/2), s.Stop) }

// These delays are long enough for a script to intervene while a message is in flight.
const (
	LongDelay    = 60 * time.Millisecond
	pollInterval = 5 * time.Millisecond
	pollsMax     = 600
	Inflight     = 2 * LongDelay
)

// PollUntil polls a condition for a short time and reports whether it became true.
func (s *Stage) PollUntil(there func() bool) bool {
	for range pollsMax {
		if there() {
			return true
		}
		if !s.World.Sleep(pollInterval, s.Stop) {
			return false
		}
	}
	return false
}

// Times for the scripts that isolate one node.
const (
	ApartFirst   = 3 * time.Second // delay before the first partition
	ApartLeast   = 6 * time.Second // minimum duration of a partition; long enough for AvailableMax
	ApartMost    = 9 * time.Second
	TogetherMin  = 3 * time.Second // minimum time between partitions
	FirstFaultBy = ApartFirst + TogetherMin
	// AvailableMax is the time within which appends resume after a leader is killed or isolated,
	// for every seed. Nearly all seeds need much less.
	AvailableMax = 5 * time.Second
	// LaggingMax is the same limit for an isolated follower. The leader waits for that follower for
	// replica.lag.time.max.ms (5 s).
	LaggingMax = 8 * time.Second
	// ResumesSoon is the guaranteed p99 over all seeds after a leader is killed or isolated.
	// ResumesAfterLag, which equals replica.lag.time.max.ms, is the p99 for an isolated follower.
	ResumesSoon     = 2 * time.Second
	ResumesAfterLag = 5 * time.Second
)

// Repeat calls do repeatedly until the run is over.
func (s *Stage) Repeat(do func()) {
	for s.Next(s.Between(ApartFirst, ApartFirst+TogetherMin)) {
		do()
	}
}

// Between draws a duration between least and most, inclusive.
func (s *Stage) Between(least, most time.Duration) time.Duration {
	return least + time.Duration(s.Rand.Int64N(int64(most-least)+1))
}

// Apart waits for the duration of a network partition. It returns false if the run ends first.
func (s *Stage) Apart() bool { return s.World.Sleep(s.Between(ApartLeast, ApartMost), s.Stop) }

// Others returns the hosts of all nodes except one.
func (s *Stage) Others(one *world.Node) (hosts []string) {
	for _, n := range s.World.Nodes() {
		if n != one {
			hosts = append(hosts, n.Host)
		}
	}
	return hosts
}

// AnyReplicas draws n brokers, the preferred leader first.
func (s *Stage) AnyReplicas(n int) (replicas []int32) {
	brokers := slices.Clone(s.World.Nodes())
	s.Rand.Shuffle(len(brokers), func(i, j int) { brokers[i], brokers[j] = brokers[j], brokers[i] })
	for _, b := range brokers[:n] {
		replicas = append(replicas, b.ID)
	}
	return replicas
}

// RestartWait is the time within which a restarted node must be ready.
const RestartWait = 20 * time.Second
