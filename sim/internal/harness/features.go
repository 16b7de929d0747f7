package harness

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// FeatureSet holds the features that the seed has chosen for a plan, and finds out which of them took effect.
type FeatureSet struct {
	// Offered names all features, and chosen those of the run.
	Offered, Chosen []string
	// Settings describes the drawn settings.
	Settings []string
	// Throttled holds the clients for which a quota was requested.
	Throttled sync.Map

	// evidence reports whether a feature took effect, if a run can end before it does.
	evidence map[string]func(Effects) bool
	proofs   []*proof
}

// Effects describes what only the checks of a run can observe.
type Effects struct {
	// Completed is true if a transaction has completed, or if no check counts transactions.
	Completed bool
	// Uploaded is true if a tiered topic has committed an upload.
	Uploaded bool
}

// Has reports whether the seed has chosen a feature.
func (f *FeatureSet) Has(feature string) bool { return slices.Contains(f.Chosen, feature) }

// CountIf makes a feature count only if tookEffect returns true at the end of the run.
func (f *FeatureSet) CountIf(feature string, tookEffect func(Effects) bool) {
	if f.evidence == nil {
		f.evidence = map[string]func(Effects) bool{}
	}
	f.evidence[feature] = tookEffect
}

// proof is the start of a trace line that shows the effect of a feature.
type proof struct {
	prefix string
	seen   atomic.Bool
}

// ProvenBy makes a feature count only if a trace line starts with prefix.
func (f *FeatureSet) ProvenBy(feature, prefix string) {
	p := &proof{prefix: prefix}
	f.proofs = append(f.proofs, p)
	f.CountIf(feature, func(Effects) bool { return p.seen.Load() })
}

// observe looks for proofs in a trace line.
func (f *FeatureSet) observe(line string) {
	for _, p := range f.proofs {
		if strings.HasPrefix(line, p.prefix) {
			p.seen.Store(true)
		}
	}
}

// effective returns the features that took effect in a run.
func (f *FeatureSet) effective(e Effects) []string {
	return slices.DeleteFunc(slices.Clone(f.Chosen), func(name string) bool { return f.evidence[name] != nil && !f.evidence[name](e) })
}

func (r *run) effects() Effects {
	checks := map[string]int64{}
	r.ledger.Checks(checks)
	return Effects{
		Completed: checks["checked.completions"] > 0 || r.o.Checks.NoBeliefs,
		Uploaded:  r.tiers != nil && len(r.tiers.committed) > 0,
	}
}
