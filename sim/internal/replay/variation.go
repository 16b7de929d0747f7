package replay

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"
)

// Ending is the part of a run that follows the faults.
type Ending string

// The endings. The zero value is the full ending.
const (
	// Full checks that clients make progress, that all due work is done, and that nothing leaks.
	Full Ending = "full"
	// Safety only reads all partitions, so that the checkers can examine the history.
	Safety Ending = "safety"
	// Mixed is Full in one of fullOneIn runs, and Safety in the others.
	Mixed Ending = "mixed"
)

const fullOneIn = 4

// Resolve returns Full or Safety.
func (e Ending) Resolve(draw *rand.Rand) Ending {
	if e == Safety || e == Mixed && draw.IntN(fullOneIn) > 0 {
		return Safety
	}
	return Full
}

func parseEnding(text string) (Ending, error) {
	e := Ending(text)
	if e != Full && e != Safety && e != Mixed {
		return "", fmt.Errorf("invalid value %q for %s: must be %s, %s or %s", text, endingKey, Full, Safety, Mixed)
	}
	return e, nil
}

// NudgeMax is the maximum of Reduction.Nudge.
const NudgeMax = 1<<16 - 1

func parseNudge(text string) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 || n > NudgeMax {
		return 0, fmt.Errorf("invalid value %q for %s: must be a number from 0 to %d", text, nudgeKey, NudgeMax)
	}
	return n, nil
}

// Branch gives a run other faults from a moment on. Until that moment, the run is the seed's own.
//
// Each track skips values of its stream before its next round. The rounds record their positions
// as usual, so a fixed schedule repeats them without the branch.
type Branch struct {
	// At is relative to the start of the clients, in whole milliseconds.
	At   time.Duration `json:"at"`
	Skip uint16        `json:"skip"`
}

func formatBranches(branches []Branch) string {
	var list []string
	for _, b := range branches {
		list = append(list, fmt.Sprintf("%d.%d", b.At.Milliseconds(), b.Skip))
	}
	return strings.Join(list, "+")
}

func parseBranches(text string) (branches []Branch, err error) {
	var latest time.Duration
	for one := range strings.SplitSeq(text, "+") {
		at, skip, ok := parsePosition(one, 16)
		if !ok || at < latest {
			return nil, fmt.Errorf("invalid value %q for %s: must be a list in the order of time, such as 3120.14+9000.31", text, branchKey)
		}
		latest = at
		branches = append(branches, Branch{At: at, Skip: uint16(skip)})
	}
	return branches, nil
}

// parsePosition parses milliseconds and a number of values of a stream, such as 3120.14.
func parsePosition(text string, bits int) (at time.Duration, draws uint64, ok bool) {
	atText, drawsText, _ := strings.Cut(text, ".")
	ms, atErr := strconv.ParseUint(atText, 10, 32)
	draws, drawsErr := strconv.ParseUint(drawsText, 10, bits)
	return time.Duration(ms) * time.Millisecond, draws, atErr == nil && drawsErr == nil
}

// branch takes the branches that precede the start of a round.
func (t *Track) branch(at time.Duration) {
	for len(t.branches) > 0 && t.branches[0].At <= at {
		t.source.seek(t.source.draws + uint64(t.branches[0].Skip))
		t.branches = t.branches[1:]
	}
}
