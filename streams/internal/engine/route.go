package engine

import "slices"

// Router adds what brings the records of input topics to the tasks of their keys.
type Router interface {
	// Topics returns the internal topics on whose existence the result of Route depends.
	Topics(p *Plan) []string
	// Route returns the plan for the partition counts of the existing topics. That plan has no Router.
	Route(p *Plan, given map[string]int32) (*Plan, error)
}

// Routed returns the result of the plan's Router, or the plan itself if it has none.
func (p *Plan) Routed(given map[string]int32) (*Plan, error) {
	if p.Router == nil {
		return p, nil
	}
	return p.Router.Route(p, given)
}

// BehindHold returns the dependencies of an operator whose input can wait for the Held sources of a sub-topology.
func (s *Sub) BehindHold(dependencies []Dependency) []Dependency {
	all := slices.Clip(dependencies)
	for _, d := range dependencies {
		if !slices.ContainsFunc(s.Sources, func(from *Source) bool { return from.Held && from.ID == d.Source }) {
			continue
		}
		for _, from := range s.Sources {
			prompt := Dependency{Source: from.ID, Lane: Prompt, LagMs: d.LagMs}
			if from.Held && !slices.Contains(all, prompt) {
				all = append(all, prompt)
			}
		}
	}
	return all
}

// LatestTime returns the largest event time in the partition of the current record, whose own event time is at.
func (t *Task) LatestTime(at int64) int64 {
	if !ValidTime(at) || t.future(at) {
		at = 0
	}
	return max(at, t.last.watermarks[Firm])
}

// Original returns the input record from which the current record derives.
func (t *Task) Original() Message { return t.original(t.Now) }
