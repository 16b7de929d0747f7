package replay

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Reduction removes or varies parts of a run. The zero value changes nothing.
type Reduction struct {
	// Fixed is true if only Rounds are played, instead of the rounds that the seed chooses.
	Fixed  bool
	Rounds []Round // in the order of their start
	// Idle lists the clients that do not run.
	Idle []string
	// Nodes is the number of nodes to keep. Zero keeps all nodes.
	Nodes int
	// HealAll is true if no node stays down after the heal.
	HealAll bool
	// Ending selects the checks after the faults.
	Ending Ending
	// Branches are in the order of their times. A fixed schedule ignores them.
	Branches []Branch
	// Nudge shifts the random numbers of the runtime by so many values, as an edit of the code would.
	Nudge int
}

// The keys of the options that describe a Reduction.
const (
	roundsKey = "rounds"
	idleKey   = "idle"
	nodesKey  = "nodes"
	healKey   = "heal"
	endingKey = "ending"
	branchKey = "branch"
	nudgeKey  = "nudge"
)

// drawsBits limits a position in a stream, because seeking takes linear time.
const drawsBits = 24

// String formats the reduction as space-separated options, such as
//
//	rounds=kill@3120.14+9000.31,script@4000.2 idle=c2,c4 nodes=1 heal=all
//
// A round is its start in milliseconds and its position in the track's stream.
func (r Reduction) String() string {
	var options []string
	if r.Fixed {
		options = append(options, roundsKey+"="+formatRounds(r.Rounds))
	} else if len(r.Branches) > 0 {
		options = append(options, branchKey+"="+formatBranches(r.Branches))
	}
	if len(r.Idle) > 0 {
		options = append(options, idleKey+"="+strings.Join(r.Idle, ","))
	}
	if r.Nodes > 0 {
		options = append(options, nodesKey+"="+strconv.Itoa(r.Nodes))
	}
	if r.HealAll {
		options = append(options, healKey+"=all")
	}
	if r.Ending != "" {
		options = append(options, endingKey+"="+string(r.Ending))
	}
	if r.Nudge > 0 {
		options = append(options, nudgeKey+"="+strconv.Itoa(r.Nudge))
	}
	return strings.Join(options, " ")
}

// Tracks returns the sorted names of the tracks that have rounds.
func Tracks(rounds []Round) (names []string) {
	for _, r := range rounds {
		names = append(names, r.Track)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func formatRounds(rounds []Round) string {
	if len(rounds) == 0 {
		return "none"
	}
	var tracks []string
	for _, name := range Tracks(rounds) {
		var starts []string
		for _, r := range rounds {
			if r.Track == name {
				starts = append(starts, fmt.Sprintf("%d.%d", r.At.Milliseconds(), r.Draws))
			}
		}
		tracks = append(tracks, name+"@"+strings.Join(starts, "+"))
	}
	return strings.Join(tracks, ",")
}

// Set applies one option. It reports whether the key belongs to a Reduction.
func (r *Reduction) Set(key, value string) (known bool, err error) {
	switch key {
	case roundsKey:
		r.Fixed = true
		r.Rounds, err = parseRounds(value)
	case idleKey:
		r.Idle = strings.Split(value, ",")
	case nodesKey:
		if r.Nodes, err = strconv.Atoi(value); err != nil || r.Nodes < 1 {
			err = fmt.Errorf("invalid value %q for %s: must be a positive number", value, key)
		}
	case healKey:
		if r.HealAll = value == "all"; !r.HealAll {
			err = fmt.Errorf("invalid value %q for %s: must be all", value, key)
		}
	case endingKey:
		r.Ending, err = parseEnding(value)
	case branchKey:
		r.Branches, err = parseBranches(value)
	case nudgeKey:
		r.Nudge, err = parseNudge(value)
	default:
		return false, nil
	}
	return true, err
}

func parseRounds(text string) (rounds []Round, err error) {
	if text == "none" {
		return nil, nil
	}
	for track := range strings.SplitSeq(text, ",") {
		name, starts, _ := strings.Cut(track, "@")
		for start := range strings.SplitSeq(starts, "+") {
			at, draws, ok := parsePosition(start, drawsBits)
			if !ok {
				return nil, fmt.Errorf("invalid value %q for %s: must be none, or a list such as kill@3120.14+9000.31,script@4000.2", track, roundsKey)
			}
			rounds = append(rounds, Round{Track: name, At: at, End: at, Draws: draws})
		}
	}
	sortRounds(rounds)
	return rounds, nil
}

// Split separates space-separated options into a Reduction and the remaining options.
func Split(options string) (r Reduction, rest string, err error) {
	var others []string
	for _, pair := range strings.Fields(options) {
		key, value, _ := strings.Cut(pair, "=")
		known, err := r.Set(key, value)
		if err != nil {
			return r, "", err
		}
		if !known {
			others = append(others, pair)
		}
	}
	return r, strings.Join(others, " "), nil
}
