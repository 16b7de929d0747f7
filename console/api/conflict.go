package api

import (
	"maps"
	"slices"
)

// state holds the values that a change depends on, by the names that users see. An absent value is empty.
type state map[string]string

// difference is a value that has changed since the user saw it.
type difference struct {
	Name    string `json:"name"`
	Seen    string `json:"seen"`
	Current string `json:"current"`
}

// conflict rejects a change that is based on an outdated state. Pages show its differences.
type conflict struct {
	what        string
	differences []difference
}

func (c conflict) Error() string {
	return c.what + " changed in the meantime, so nothing was applied; review the difference, and submit again"
}

// check returns a conflict if the state that the user saw is not the current one. A request without a state,
// such as that of a script, is unconditional.
func (seen state) check(what string, current state) error {
	if seen == nil {
		return nil
	}
	all := maps.Clone(seen)
	maps.Copy(all, current)
	var differences []difference
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if seen[name] != current[name] {
			differences = append(differences, difference{name, seen[name], current[name]})
		}
	}
	if len(differences) == 0 {
		return nil
	}
	return conflict{what, differences}
}
