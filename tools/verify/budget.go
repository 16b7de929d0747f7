package main

import (
	"strings"
	"time"
)

// lane determines what may run concurrently with a step.
type lane int

const (
	// alone steps measure time, or need all cores and have timeouts. They run first.
	alone lane = iota
	// waiting steps leave a core idle for most of their time. They run one after another.
	waiting
	// computing steps run at the lowest priority, concurrently with the waiting steps.
	computing
)

func (l lane) String() string { return [...]string{"alone", "waiting", "computing"}[l] }

// onlyInFull is the number of parts of a step that no sample runs.
const onlyInFull = 0

// budget is a row of the table that fits a sample into four hours.
type budget struct {
	// parts divides the step's work. A sample runs one part.
	parts int
	lane  lane
	// minutes is the estimated duration of one part on two idle cores, if the run starts with an empty build cache.
	minutes float64
}

// budgetOf returns the row of a step, or else the row of its kind.
//
// The report prints each estimate next to the measured duration. To shorten a step, raise its parts. The first step
// that needs a variant of the build also compiles it, which more parts do not shorten. The measured duration of a
// computing step includes its waits for the CPU.
func budgetOf(step string) budget {
	table := map[string]budget{
		"peers": {1, alone, 5},
		"build": {1, alone, 6},

		"heavy":            {1, waiting, 2.5},
		"broker/heavy":     {4, alone, 4},
		"clients/heavy":    {4, alone, 4},
		"cluster/heavy":    {8, waiting, 11},
		"connect/heavy":    {5, waiting, 8},
		"console/heavy":    {4, alone, 2},
		"install/heavy":    {4, waiting, 4},
		"kubernetes/heavy": {4, alone, 4},
		"limits/heavy":     {4, waiting, 3},
		"mirror/heavy":     {4, alone, 2},
		"other/heavy":      {1, waiting, 1},
		"recovery/heavy":   {4, alone, 3},
		"rest/heavy":       {3, waiting, 2},
		"security/heavy":   {3, waiting, 2},
		"sim/heavy":        {5, alone, 7},
		"sql/heavy":        {5, alone, 3},

		"race":          {16, alone, 0.5},
		"balancer/race": {16, alone, 4},
		"broker/race":   {16, alone, 5},
		"other/race":    {16, alone, 3},
		"fuzz":          {10, alone, 0.5},
		"broker/fuzz":   {10, alone, 3},

		"cluster/half-broken":  {10, alone, 7},
		"cluster/cross-zone":   {5, alone, 2},
		"cluster/chaos":        {1, waiting, 3},
		"cluster/power-loss":   {2, waiting, 5},
		"cluster/soak":         {2, waiting, 8}, // the two take turns, for 16 minutes
		"cluster/soak-upgrade": {2, waiting, 8},

		"broker/kafka":  {1, waiting, 5},
		"clients/kafka": {6, waiting, 6},
		"sql/ksql":      {1, alone, 3},
		"karapace":      {1, waiting, 2},
		"strimzi":       {1, waiting, 0.5},
		"debezium":      {1, waiting, 1},
		"openapi":       {1, waiting, 0.5},

		"broker/purego":       {4, computing, 2},
		"install/cross":       {4, computing, 6},
		"install/compat":      {1, computing, 5},
		"kubernetes/operator": {1, computing, 9},
		"sim/seeds":           {3, computing, 18},
		"sim/determinism":     {16, computing, 4},
		"sim/plants":          {20, computing, 4},

		// It repeats all tests of continuous integration.
		"all/cover": {onlyInFull, alone, 0},
	}
	row, found := table[step]
	if !found {
		_, kind, _ := strings.Cut(step, "/")
		row = table[kind]
	}
	return row
}

// The time limits of one command. Go's limit is shorter, because go test prints the stacks of a test that hangs.
const (
	sampledTestLimit, sampledCommandLimit = 30 * time.Minute, 40 * time.Minute
	fullTestLimit, fullCommandLimit       = 3 * time.Hour, 4 * time.Hour
	// computingCommandLimit is longer, because a command with the lowest priority can wait for the CPU.
	computingCommandLimit = 90 * time.Minute
)

// apply gives a step its lane, its share and its time limit.
func (b budget) apply(s *step, sample sample) {
	s.lane = b.lane
	if sample.full() {
		s.share = share{parts: 1}
		s.limit = fullCommandLimit
		return
	}
	s.share = share{turn: sample.turn, parts: b.parts}
	s.estimate = time.Duration(b.minutes * float64(time.Minute))
	s.limit = sampledCommandLimit
	if b.lane == computing {
		s.limit = computingCommandLimit
	}
}

// estimateRun returns the estimated duration of a run. It assumes that a waiting step uses a third of the CPU time.
func estimateRun(steps []step) time.Duration {
	sums := map[lane]time.Duration{}
	for _, s := range steps {
		sums[s.lane] += s.estimate
	}
	return sums[alone] + max(sums[waiting], sums[computing]+sums[waiting]/3)
}
