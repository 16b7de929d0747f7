package search

import (
	"strings"
	"time"

	"github.com/moldau/moldau/sim/internal/replay"
)

// Plan holds everything that determines a run.
type Plan struct {
	Scenario string        `json:"scenario"`
	Seed     uint64        `json:"seed,string"`
	Duration time.Duration `json:"duration"`
	// Feature, if not empty, is on in addition to the features that the seed chooses.
	Feature  string          `json:"feature,omitzero"`
	Nudge    int             `json:"nudge,omitzero"`
	Branches []replay.Branch `json:"branches,omitzero"`
	Ending   replay.Ending   `json:"ending,omitzero"`
}

// Options returns the guest options of the plan.
func (p *Plan) Options() string {
	options := replay.Reduction{Nudge: p.Nudge, Branches: p.Branches, Ending: p.Ending}.String()
	if p.Feature != "" {
		options = "features=" + p.Feature + " " + options
	}
	return strings.TrimSpace(options)
}

// Step is a way to get a plan.
type Step string

// The steps.
const (
	Rotate   Step = "rotate"   // a new seed of the next scenario, as in a blind sweep
	Favor    Step = "favor"    // a new seed of a valuable scenario and feature
	Vary     Step = "vary"     // the cluster and clients of a kept plan, with other faults and another schedule
	Branch   Step = "branch"   // a kept plan until it has reached a rare state, and then other faults
	Approach Step = "approach" // a kept plan until shortly before a rare state, and then other faults
	Extend   Step = "extend"   // a kept plan whose faults continue for longer
)

// Proposal is a plan and its origin.
type Proposal struct {
	Plan
	Step Step

	parent *entry // nil for a new seed
	// repeats is the time until which the run repeats its parent, or 0.
	repeats time.Duration
}

// Result is what a run has reached.
type Result struct {
	CPU    time.Duration
	States map[string]replay.Span
	// Features lists the features that took effect, if the seed chose them.
	Features []string
	Failed   bool
}

// Reached returns the sorted states that a run reached in the part that does not repeat another run.
func (p *Proposal) Reached(r Result) (states []string) {
	for _, name := range sorted(r.States) {
		if p.repeats == 0 || r.States[name].Last > p.repeats {
			states = append(states, name)
		}
	}
	return states
}
