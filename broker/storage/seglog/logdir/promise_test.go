package logdir

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
)

// promiseSeedsMax is the maximum number of workloads that try to detect one skipped sync.
const promiseSeedsMax = 12

// promiseSeedsSound is how many of the same workloads also run with all syncs. TestCrashClones runs
// other workloads.
const promiseSeedsSound = 1

// TestEveryPromiseIsNeeded skips the syncs of one Promise at a time. Some crash must then break a
// guarantee. Otherwise either the sync is unnecessary or the crash test cannot detect its absence.
func TestEveryPromiseIsNeeded(t *testing.T) {
	if testing.Short() {
		t.Skip("recovers from thousands of crashes")
	}
	// With all syncs, the same workloads break no guarantee.
	for seed := range uint64(promiseSeedsSound) {
		for _, like := range []durable.Promise{durable.PromiseSegment, durable.PromiseRecycleSegment, durable.PromiseTails} {
			if problem := harm(t, seed, like, durable.PromiseCount); problem != "" {
				t.Fatalf("seed %d, nothing left out: %s", seed, problem)
			}
		}
	}
	for p := range durable.PromiseCount {
		t.Run(p.String(), func(t *testing.T) {
			for seed := range uint64(promiseSeedsMax) {
				if problem := harm(t, seed, p, p); problem != "" {
					t.Logf("seed %d: %s", seed, problem)
					return
				}
			}
			t.Errorf("no crash of %d workloads misses the syncs of %q", promiseSeedsMax, p)
		})
	}
}

// harm runs the workload that suits the Promise like, skipping the syncs of the Promise leave. It
// returns the first violation after a crash.
func harm(t *testing.T, seed uint64, like, leave durable.Promise) string {
	if like >= durable.PromiseAborts {
		return abortsLost(t, leave)
	}
	if like >= durable.PromiseCleaned {
		return (&cleanRun{leave: leave, rng: rand.New(rand.NewPCG(seed, 4))}).problem(t)
	}
	wl := workload{
		direct: []int{1, -1, 100}[seed%3], steps: 80, draws: 1, leave: leave,
		kills: true, partial: seed%2 == 0,
	}
	if like == durable.PromiseRecycleSegment || like == durable.PromiseRecycleEntry {
		wl.direct, wl.steps, wl.kills = -1, 200, false // needs a full journal
	}
	wl.often = like == durable.PromiseReplayed || like == durable.PromiseTails || like == durable.PromiseTailsBody
	r := newCrashRun(t, 1000+seed, wl)
	return strings.Join(r.run(wl), "\n")
}

// insideOf returns the number of crashes to try within a recovery. Only those crashes test the
// syncs of the standing file.
func insideOf(leave durable.Promise, i int) int {
	if leave == durable.PromiseStandingContents || leave == durable.PromiseStandingEntry || leave == durable.PromiseTailsBody || i%8 == 0 {
		return 2
	}
	return 0
}
