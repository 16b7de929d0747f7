package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/sim/internal/engine"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/scenario"
	"github.com/moldau/moldau/sim/plant"
)

// Default budgets of one run. They are many times what a one-minute run needs.
const (
	eventsMaxDefault = 5_000_000
	readsMaxDefault  = 50_000_000
	durationDefault  = 60 * time.Second
	durationMax      = 24 * time.Hour
)

// options holds the command-line options.
type options struct {
	seeds     []uint64
	scenarios []harness.Scenario
	named     bool // -scenario was given
	spread    bool // each seed runs only one of the scenarios, in rotation
	duration  time.Duration
	timed     bool            // -duration was given
	durations []time.Duration // used in rotation instead of duration, unless -duration was given
	engine    string
	keepGoing bool
	twice     bool
	jobs      int
	out       string
	guest     string // SIM_OPTIONS
	events    uint64
	reads     uint64
	times     int
	only      string
	plant     string // the planted bug in the guest
	file      string // the scenario file
	shrink    bool
	timeline  bool
	store     bool          // plants: store each bug as a regression
	sampled   bool          // -sample was given
	names     bool          // plants: only print the names
	blind     bool          // plants: ignore the bugs' scenarios and checkers
	budget    time.Duration // plants: CPU time per bug
	budgeted  bool          // -budget was given
	guards    bool          // explore: disable rules
	states    int           // explore: maximum states per world
	limit     time.Duration // time limit per explored world or shrunk failure
	progress  bool          // explore: print a line for each level
	mutants   mutantOptions
}

// parseOptions parses the flags. The error for an invalid value lists the valid values.
func parseOptions(args []string, errs io.Writer) (*options, error) {
	o := &options{}
	f := flag.NewFlagSet("sim", flag.ContinueOnError)
	f.SetOutput(errs)
	seeds := f.String("seeds", "", "seeds to run: a number (7), a range (1-500), or a comma-separated list of those")
	names := f.String("scenario", "", "comma-separated scenarios, all, or clusters (the scenarios with several nodes): "+strings.Join(scenario.Names(), ", "))
	f.BoolVar(&o.spread, "spread", false, "run each seed with only one of the scenarios, in rotation")
	o.duration = durationDefault
	f.Func("duration", fmt.Sprintf("virtual time during which clients run and faults are injected, such as 30s or 2m (default %s)", durationDefault), func(text string) (err error) {
		if o.duration, err = time.ParseDuration(text); err != nil {
			err = fmt.Errorf("must be a duration with a unit, from 1s to %s", durationMax)
		}
		return err
	})
	f.StringVar(&o.engine, "engine", "", "native or wasm (default native if the toolchain is supported)")
	f.BoolVar(&o.keepGoing, "keep-going", false, "do not stop at the first violation")
	f.BoolVar(&o.twice, "twice", false, "run every seed twice and compare")
	f.IntVar(&o.jobs, "jobs", runtime.NumCPU(), "number of parallel runs")
	f.StringVar(&o.out, "out", "out/sim", "directory in which failures are saved")
	f.StringVar(&o.guest, "options", "", "space-separated guest options: faults=none,name,name:2s,-name changes the faults; without=rule,rule disables replication rules; schedule=uniform:8 or schedule=priorities:10000 sets the goroutine schedule; rounds, idle, nodes and heal describe a shrunk run; ending=safety skips the checks of progress; branch and nudge vary a run")
	f.Uint64Var(&o.events, "events", eventsMaxDefault, "maximum number of trace events per run")
	f.Uint64Var(&o.reads, "reads", readsMaxDefault, "maximum number of clock reads per run")
	f.IntVar(&o.times, "times", 0, "determinism: number of runs per seed")
	f.StringVar(&o.only, "only", "", "select plants or regressions (a,b), mutants (a,b or @FILE), or worlds or rules (a;b)")
	f.StringVar(&o.plant, "plant", "", "run, hunt, compare: plant this bug, and use its scenario")
	f.StringVar(&o.file, "file", "", "run: replay a scenario file that -shrink saved")
	f.BoolVar(&o.shrink, "shrink", false, "run, plants: remove faults, operations, clients and nodes while a violation remains")
	f.BoolVar(&o.timeline, "timeline", false, "run: write timeline.html even if the run does not fail")
	f.BoolVar(&o.store, "store", false, "plants: shrink a failure of each bug that -only names, and store it as a regression in "+regressionsDir)
	f.BoolVar(&o.names, "names", false, "plants: print the names of the bugs and exit")
	f.BoolVar(&o.blind, "blind", false, "plants: search all scenarios, and accept any failure that the bug causes")
	o.budget = blindBudgetDefault
	f.Func("budget", "plants: CPU time per bug, unlimited by default, or 3 minutes in a blind search; mutants: CPU time of the simulator per mutant, one minute by default; hunt: CPU time of a guided search, unlimited by default; compare: CPU time of each sweep, 30 minutes by default", func(text string) (err error) {
		o.budget, err = time.ParseDuration(text)
		if err != nil {
			return errors.New("must be a duration with a unit, such as 30s or 5m")
		}
		return nil
	})
	f.BoolVar(&o.guards, "guards", false, "explore: disable each rule of the replication contract in turn")
	f.IntVar(&o.states, "states", 60_000_000, "explore: maximum number of states per world")
	f.DurationVar(&o.limit, "limit", 0, "explore: time limit per world, 0 for no limit; -shrink: time limit per failure, 0 for "+shrinkLimitDefault.String())
	f.BoolVar(&o.progress, "progress", false, "explore: print a line for each level")
	o.mutants.register(f)
	if err := f.Parse(args); err != nil {
		return nil, errors.New("invalid flags")
	}
	if o.file != "" {
		if err := applyScenario(f, o.file); err != nil {
			return nil, err
		}
	}
	o.timed = given(f, "duration")
	o.sampled = given(f, "sample")
	o.budgeted = given(f, "budget")
	if f.NArg() > 0 {
		return nil, fmt.Errorf("unexpected argument %q", f.Arg(0))
	}
	if err := o.applyPlant(names); err != nil {
		return nil, err
	}
	return o, o.resolve(*seeds, *names)
}

// applyPlant selects the scenario and the options of the planted bug, if there is one.
func (o *options) applyPlant(names *string) error {
	if o.plant == "" {
		return nil
	}
	p, err := plant.Find(o.plant)
	if err != nil {
		return err
	}
	if len(p.By) == 0 && *names != "" { // any failure in any scenario shows such a bug
		p.Scenario = *names
	}
	if p.Scenario == "" {
		return fmt.Errorf("plant %s has no scenario: choose one with -scenario", p.Name)
	}
	if *names != "" && *names != "all" && *names != p.Scenario {
		return fmt.Errorf("-scenario %s: the scenario of plant %s is %s", *names, p.Name, p.Scenario)
	}
	if *names = p.Scenario; !strings.Contains(o.guest, p.Options("")) { // a scenario file already has them
		o.guest = p.Options(o.guest)
	}
	return nil
}

// supportedBy returns an error if a command would ignore an option.
func (o *options) supportedBy(command string) error {
	switch {
	case o.blind && (command != "plants" || o.shrink):
		return errors.New("-blind is supported only by plants, without -shrink")
	case o.store && (command != "plants" || o.only == ""):
		return errors.New("-store is supported only by plants, with -only")
	case o.names && command != "plants":
		return errors.New("-names is supported only by plants")
	case command == "run" && o.plant == "" && o.ignoresFeatures():
		return errors.New("the option features is supported only by the scenario everything")
	case command == "run":
	case o.file != "" || o.timeline:
		return errors.New("-file and -timeline are supported only by run")
	case o.plant != "" && command != "compare" && (command != "hunt" || len(o.seeds) > 0):
		return errors.New("-plant is supported only by run, compare, and hunt without -seeds")
	case o.shrink && command != "plants":
		return errors.New("-shrink is supported only by run and plants")
	}
	return nil
}

// ignoresFeatures reports whether the option features is set, and no selected scenario uses it.
func (o *options) ignoresFeatures() bool {
	return strings.Contains(o.guest, "features=") && !slices.ContainsFunc(o.scenarios, func(s harness.Scenario) bool { return s.Name == "everything" })
}

// durationOf returns the duration for the seed with the given index. With -spread, the duration
// changes after each pass over the scenarios, which takes pass seeds, so that every scenario gets
// every duration.
func (o *options) durationOf(index, pass int) time.Duration {
	if o.timed || len(o.durations) == 0 {
		return o.duration
	}
	if o.spread {
		index /= pass
	}
	return o.durations[index%len(o.durations)]
}

// durationOr returns the value of -duration, or other if the flag was not given.
func (o *options) durationOr(other time.Duration) time.Duration {
	if o.timed {
		return o.duration
	}
	return other
}

// seedsOr returns the value of -seeds, or other if the flag was not given.
func (o *options) seedsOr(other []uint64) []uint64 {
	if len(o.seeds) > 0 {
		return o.seeds
	}
	return other
}

// budgetOr returns the value of -budget, or other if the flag was not given.
func (o *options) budgetOr(other time.Duration) time.Duration {
	if o.budgeted {
		return o.budget
	}
	return other
}

// rejectScenario returns an error if -scenario was given. Commands that choose their own scenarios
// call it.
func (o *options) rejectScenario() error {
	if o.named {
		return errors.New("-scenario is not supported: this command chooses its own scenarios")
	}
	return nil
}

func (o *options) resolve(seeds, names string) (err error) {
	if o.duration < time.Second || o.duration > durationMax {
		return fmt.Errorf("-duration %s: from 1s to %s", o.duration, durationMax)
	}
	if err := engine.CheckName(o.engine); err != nil {
		return err
	}
	if o.budget <= 0 {
		return fmt.Errorf("-budget %s: must be positive", o.budget)
	}
	if o.jobs < 1 {
		return fmt.Errorf("-jobs %d: must be at least 1", o.jobs)
	}
	if len(o.guest) > engine.OptionsBytesMax {
		return fmt.Errorf("-options has %d bytes: must be at most %d", len(o.guest), engine.OptionsBytesMax)
	}
	changes, err := scenario.ParseOptions(o.guest)
	if err == nil {
		err = checkBounds(changes.Bounds, ".")
	}
	if err != nil {
		return err
	}
	if seeds != "" {
		if o.seeds, err = parseSeeds(seeds); err != nil {
			return err
		}
	}
	o.named = names != ""
	if !o.named {
		o.scenarios = scenario.All()[:1]
		return nil
	}
	for _, name := range strings.Split(names, ",") {
		switch name {
		case "all":
			o.scenarios = append(o.scenarios, scenario.All()...)
		case "clusters":
			o.scenarios = append(o.scenarios, scenario.Clusters()...)
		default:
			s, err := scenario.Find(name)
			if err != nil {
				return err
			}
			o.scenarios = append(o.scenarios, s)
		}
	}
	return nil
}
