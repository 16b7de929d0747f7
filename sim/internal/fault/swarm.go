package fault

import (
	"math/rand/v2"
	"slices"
	"time"
)

// Swarm is the subset of faults that a seed enables, each with a rate.
type Swarm struct {
	Faults []Rated
	// Allowed names the faults that the scenario tolerates, whether or not the seed enabled them.
	Allowed []string
}

// Rated is a fault and the mean time between its injections.
type Rated struct {
	Fault
	Every time.Duration
}

// Draw draws a swarm from candidates. It includes each fault according to its weight, at a third to
// three times its default rate. If beyond is true, Draw may include faults that destroy more data
// than the guarantees cover.
func Draw(draw *rand.Rand, candidates []Fault, beyond bool) (s Swarm) {
	for _, f := range candidates {
		s.Allowed = append(s.Allowed, f.Name)
		in, factor := draw.IntN(100) < f.Weight, 0.33+draw.Float64()*2.67
		if in && (beyond || !f.Beyond) {
			s.Faults = append(s.Faults, Rated{Fault: f, Every: time.Duration(float64(f.Every) * factor)})
		}
	}
	return s
}

// Names returns the names of the swarm's faults.
func (s Swarm) Names() (names []string) {
	for _, f := range s.Faults {
		names = append(names, f.Name)
	}
	return names
}

// With returns the swarm with the given faults added at their default rates, unless it already has
// them.
func (s Swarm) With(faults ...Fault) Swarm {
	out := Swarm{Faults: slices.Clone(s.Faults), Allowed: slices.Clone(s.Allowed)}
	for _, f := range faults {
		out.Allowed = append(out.Allowed, f.Name)
		if !out.has(f.Name) {
			out.Faults = append(out.Faults, Rated{Fault: f, Every: f.Every})
		}
	}
	return out
}

// Without returns the swarm without the named faults.
func (s Swarm) Without(names ...string) (out Swarm) {
	out.Allowed = slices.DeleteFunc(slices.Clone(s.Allowed), func(name string) bool { return slices.Contains(names, name) })
	out.Faults = slices.DeleteFunc(slices.Clone(s.Faults), func(f Rated) bool { return slices.Contains(names, f.Name) })
	return out
}

func (s Swarm) has(name string) bool { return slices.Contains(s.Names(), name) }
