package harness

import (
	"fmt"
	"strings"

	"github.com/moldau/moldau/internal/simhook/guard"
	"github.com/moldau/moldau/sim/internal/aim"
	"github.com/moldau/moldau/sim/internal/bounds"
	"github.com/moldau/moldau/sim/internal/fault"
	"github.com/moldau/moldau/sim/internal/replay"
	"github.com/moldau/moldau/sim/internal/schedule"
)

// Changes holds the options of a run other than the seed, scenario and duration.
type Changes struct {
	Faults  []string  // see Options.Faults
	Without guard.Set // see Options.Without
	// Aim selects the mechanisms that aim faults; see Options.Aim.
	Aim *aim.Set
	// Bounds overrides the bounds and counters; see Options.Bounds.
	Bounds bounds.Option
	// Schedule is the goroutine scheduling policy; see Options.Schedule.
	Schedule schedule.Policy
	// Reduction removes parts of the run; see Options.Reduction.
	Reduction replay.Reduction
	Checks    Checks // see Options.Checks
}

// ParseOptions parses space-separated key=value pairs. The key faults takes a list of changes to
// the swarm, without takes a list of replication rules, and schedule takes a policy. The keys
// rounds, idle, nodes and heal describe a shrunk run. An error lists the valid values. CheckFeatures
// validates the value of the key features.
func ParseOptions(text string, checkFeatures func(string) error) (c Changes, err error) {
	for _, pair := range strings.Fields(text) {
		key, value, _ := strings.Cut(pair, "=")
		switch key {
		case "faults":
			c.Faults = strings.Split(value, ",")
			_, err = changed(fault.Swarm{}, c.Faults, 1)
		case "beliefs", "causes", "audits", "trials", "sleepers", "races", "laggards", "deadlines":
			err = c.Checks.set(key, value)
		case "features":
			c.Checks.features, err = value, checkFeatures(value)
		case "aim":
			c.Aim, err = aim.Parse(value)
		case "bounds":
			c.Bounds, err = bounds.Parse(value)
		case "without":
			c.Without, err = guard.Parse(value)
		case "schedule":
			c.Schedule, err = schedule.Parse(value)
		default:
			var known bool
			if known, err = c.Reduction.Set(key, value); !known {
				err = fmt.Errorf("unknown key %q; valid options are faults=none,name,name:2s,-name, features=none,all,name,-name, aim=hold,stall, without=rule,rule, bounds=none,all,name,name:3,-name, schedule=uniform:8, beliefs=none, causes=all, audits=none, trials=none, sleepers=all, races=all, laggards=all, deadlines=all, rounds=kill@3120.14, idle=c1,c2, nodes=1, heal=all, ending=safety, branch=12000.7 and nudge=1", key)
			}
		}
		if err != nil {
			return c, fmt.Errorf("options: %w", err)
		}
	}
	return c, nil
}

// Checks holds the options of the additional checks and clients. Each string is "all" or "none". If it
// is empty, the seed decides.
type Checks struct {
	// NoBeliefs turns off the comparison of the nodes' state with the truth.
	NoBeliefs bool
	// NoAudits turns off the audits in the broker.
	NoAudits bool
	// Causes selects the checker of errors. If it is empty, the scenario decides.
	Causes string
	// Trials selects the trial recoveries.
	Trials string
	// Deadlines selects the calm phases and the model of due work. If it is empty, the scenario decides on calm phases.
	Deadlines string
	// Sleepers selects the clients that stay idle for seconds.
	Sleepers string
	// Races selects the producers that race with themselves.
	Races string
	// Laggards selects the conditions that leave followers behind.
	Laggards string

	features string // changes the features of the scenario everything
}

// set applies the option beliefs, causes, audits, trials, sleepers, races or laggards.
func (c *Checks) set(key, value string) error {
	if value != "all" && value != "none" {
		return fmt.Errorf("invalid value %q for %s: must be all or none", value, key)
	}
	switch key {
	case "beliefs":
		c.NoBeliefs = value == "none"
	case "audits":
		c.NoAudits = value == "none"
	case "causes":
		c.Causes = value
	case "deadlines":
		c.Deadlines = value
	case "trials":
		c.Trials = value
	case "sleepers":
		c.Sleepers = value
	case "races":
		c.Races = value
	case "laggards":
		c.Laggards = value
	}
	return nil
}
