package shrink

import (
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/moldau/moldau/sim/internal/replay"
)

func TestMinimizeFindsTheNecessaryItems(t *testing.T) {
	for seed := range uint64(200) {
		draw := rand.New(rand.NewPCG(seed, 0))
		var items, needed []int
		for i := range draw.IntN(60) {
			if items = append(items, i); draw.IntN(15) == 0 {
				needed = append(needed, i)
			}
		}
		got := minimize(items, func(candidates [][]int) int {
			return slices.IndexFunc(candidates, func(c []int) bool {
				return !slices.ContainsFunc(needed, func(i int) bool { return !slices.Contains(c, i) })
			})
		})
		if !slices.Equal(got, needed) {
			t.Fatalf("seed %d: got %v, want %v", seed, got, needed)
		}
	}
}

// failure returns a run of a minute with 60 rounds, 4 clients and 5 nodes.
func failure() Failure {
	f := Failure{Case: Case{Duration: time.Minute}, Nodes: 5, Record: replay.Record{Clients: []string{"c1", "c2", "c3", "c4"}, LeftDead: []string{"n2"}}}
	for i := range 60 {
		at := time.Duration(i)*time.Second + 300*time.Millisecond
		f.Record.Rounds = append(f.Record.Rounds, replay.Round{Track: []string{"kill", "power", "pause"}[i%3], At: at, End: at, Draws: uint64(i)})
	}
	return f
}

// fails models a bug that needs rounds 19 and 41, client c2 and three nodes.
func fails(c Case) bool {
	rounds := c.Rounds
	if !c.Fixed {
		rounds = failure().Record.Rounds
	}
	has := func(draws uint64) bool {
		return slices.ContainsFunc(rounds, func(r replay.Round) bool { return r.Draws == draws && r.At < c.Duration })
	}
	return has(19) && has(41) && !slices.Contains(c.Idle, "c2") && (c.Nodes == 0 || c.Nodes >= 3)
}

// oracleOf returns an oracle that counts its runs.
func oracleOf(fails func(Case) bool, runs *int) Oracle {
	return func(cases []Case) int {
		return slices.IndexFunc(cases, func(c Case) bool {
			*runs++
			return fails(c)
		})
	}
}

func TestSearchRemovesEveryKindOfPart(t *testing.T) {
	runs := 0
	got := Search(failure(), oracleOf(fails, &runs))
	const want = "rounds=pause@2000.41,power@1000.19 idle=c1,c3,c4 nodes=3 heal=all ending=safety"
	if got.String() != want || got.Duration > 3*time.Second || runs > 200 {
		t.Errorf("got %s for %v after %d runs, want %s", got, got.Duration, runs, want)
	}
}

// A bug that depends on timing appears in only some runs that have its causes.
func TestSearchToleratesPerturbedRuns(t *testing.T) {
	for _, c := range []struct{ oneIn, median int }{{2, 2}, {20, fewRounds}} {
		if counts := roundsLeft(t, c.oneIn); counts[len(counts)/2] > c.median {
			t.Errorf("one in %d runs fails: the results have %v rounds, want a median of at most %d", c.oneIn, counts, c.median)
		}
	}
}

// roundsLeft shrinks several failures that appear in one of oneIn runs, and returns the sorted
// numbers of remaining rounds.
func roundsLeft(t *testing.T, oneIn int) []int {
	t.Helper()
	var counts []int
	for seed := range byte(21) {
		sometimes := func(c Case) bool {
			c.Ending = "" // it does not perturb the faults
			h := fnv.New64a()
			_, _ = h.Write(append([]byte{seed}, c.String()...)) // never fails
			return fails(c) && (!c.Fixed || rand.New(rand.NewPCG(h.Sum64(), 0)).IntN(oneIn) == 0)
		}
		got := Search(failure(), oracleOf(sometimes, new(int)))
		if !sometimes(got) || !got.Fixed {
			t.Fatalf("seed %d: %s does not fail with a fixed schedule", seed, got)
		}
		counts = append(counts, len(got.Rounds))
	}
	slices.Sort(counts)
	return counts
}

func TestSearchReturnsTheFailureIfNothingElseFails(t *testing.T) {
	f := failure()
	if got := Search(f, func([]Case) int { return -1 }); keyOf(got) != keyOf(f.Case) {
		t.Errorf("got %s for %v", got, got.Duration)
	}
}

// The failure needs no fault, but it needs the full ending.
func TestSearchRemovesAllFaults(t *testing.T) {
	got := Search(failure(), oracleOf(func(c Case) bool { return !slices.Contains(c.Idle, "c1") && c.Ending != replay.Safety }, new(int)))
	if want := "rounds=none idle=c2,c3,c4 nodes=1 heal=all"; got.String() != want || got.Duration < durationMin || got.Duration >= durationMin+resolution {
		t.Errorf("got %s for %v, want %s", got, got.Duration, want)
	}
}
