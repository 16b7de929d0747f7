package sequences

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/internal/testkit/peer"
)

var (
	firstSeed = flag.Uint64("first", 1, "the first seed")
	seedCount = flag.Uint64("seeds", 3, "the number of seeds of TestSequences")
	stepCount = flag.Int("steps", 12, "the number of steps in a sequence")
)

// step is an operation, or a disaster with its remedy. do returns false if the step does not apply.
type step struct {
	name   string
	weight int
	do     func(*run) bool
}

var steps = []step{
	{"write", 5, (*run).write},
	{"write transactions", 5, (*run).transact},
	{"create a topic", 2, (*run).createTopic},
	{"delete a topic", 2, (*run).deleteTopic},
	{"lower the retention", 2, (*run).lowerRetention},
	{"take a backup", 3, (*run).backUp},
	{"wait", 3, (*run).wait},
	{"add a node", 3, (*run).addNode},
	{"rotate the topics' keys", 2, (*run).rotateTopicKeys},
	{"rotate the master key", 2, (*run).rotateMasterKey},
	{"shred a topic", 2, (*run).shred},
	{"export and import", 2, (*run).exportAndImport},
	{"restore the cluster", 2, (*run).restoreCluster},
	{"restore a topic", 3, (*run).restoreTopic},
	{"lose an object of the backup", 2, (*run).loseBackupObject},
	{"lose a tiered object", 2, (*run).loseTieredObject},
	{"lose a manifest", 2, (*run).loseManifest},
	{"corrupt all replicas", 2, (*run).corruptReplicas},
	{"lose the store", 2, (*run).loseStore},
	{"lose the majority", 4, (*run).loseMajority},
	{"kill", 2, func(r *run) bool { return r.crash(false) }},
	{"lose power", 2, func(r *run) bool { return r.crash(true) }},
	{"fill the disks", 1, (*run).fillDisks},
}

func TestSequences(t *testing.T) {
	runSeeds(t, *seedCount)
}

func TestManySequences(t *testing.T) {
	peer.Heavy(t)
	counts := runSeeds(t, 200)
	for _, s := range steps {
		if counts[s.name] == 0 {
			t.Errorf("no sequence has the step %q", s.name)
		}
	}
}

// runSeeds returns how often each step has run.
func runSeeds(t *testing.T, n uint64) map[string]int {
	counts := map[string]int{}
	for seed := *firstSeed; seed < *firstSeed+n; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { inBubble(t, seed, counts, (*run).sequence) })
	}
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%6d %s", counts[name], name)
	}
	return counts
}

// inBubble calls do in virtual time.
func inBubble(t *testing.T, seed uint64, counts map[string]int, do func(*run)) {
	synctest.Test(t, func(t *testing.T) {
		r := &run{t: t, ctx: t.Context(), rand: rand.New(rand.NewPCG(seed, 0)), counts: counts}
		defer r.end()
		do(r)
	})
}

// run is one sequence.
type run struct {
	cluster
	t    *testing.T
	ctx  context.Context
	rand *rand.Rand
	// stores has the stores of the running cluster and of its predecessors.
	stores    []*store
	serial    int // makes names and values unique
	counts    map[string]int
	journal   journal
	processes sync.WaitGroup
}

func (r *run) sequence() {
	voters, key := pick[int32](r, 1, 1, 3), pick(r, nil, &masterKey{}, &masterKey{})
	r.journal.printf("%d voters; encrypted: %t", voters, key != nil)
	r.found(voters, key, state{}, nil)
	for _, k := range []kind{plain, compacted, tiered} {
		r.create(k)
	}
	r.write()
	r.transact()
	r.backUp()
	r.check()
	var lots []step
	for _, s := range steps {
		lots = append(lots, slices.Repeat([]step{s}, s.weight)...)
	}
	// The draws of one step depend on timing, so they must not affect the choice of later steps.
	order := r.fork()
	for done := 0; done < *stepCount; {
		s := lots[order.IntN(len(lots))]
		r.rand = rand.New(rand.NewPCG(order.Uint64(), 0))
		r.journal.printf("step %d: %s", done+1, s.name)
		if s.do(r) {
			r.counts[s.name]++
			r.check()
			done++
		} else {
			r.journal.printf("  does not apply")
		}
	}
}

func (r *run) end() {
	r.disconnect()
	r.kill(false, r.running()...)
	r.processes.Wait()
	time.Sleep(time.Minute) // for the goroutines of Raft and the clients that wait for a timer
}

// fork returns a generator whose use does not affect the other draws.
func (r *run) fork() *rand.Rand { return rand.New(rand.NewPCG(r.rand.Uint64(), 0)) }

func pick[T any](r *run, choices ...T) T { return choices[r.rand.IntN(len(choices))] }

func (r *run) fatalf(format string, args ...any) {
	r.t.Fatalf("%s\n%s", fmt.Sprintf(format, args...), &r.journal)
}

func (r *run) must(what string, err error) {
	if err != nil {
		r.fatalf("%s: %v", what, err)
	}
}

func (r *run) eventually(what string, f func() error) { r.must(what, retry(patience, f)) }
