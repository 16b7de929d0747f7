package harness

import (
	"fmt"
	"strings"
	"time"

	"github.com/moldau/moldau/sim/internal/fault"
)

// changed applies fault options to a swarm. "none" removes all faults, "-name" removes one, "name"
// adds one, and "name:2s" adds one with that mean interval. A fault that destroys replicas is
// allowed only if the scenario may lose some.
func changed(s fault.Swarm, options []string, copiesLost int) (fault.Swarm, error) {
	for _, o := range options {
		name, every, timed := strings.Cut(o, ":")
		if o == "none" {
			s.Faults = nil
			continue
		}
		out := strings.HasPrefix(name, "-")
		found, err := fault.Find(strings.TrimPrefix(name, "-"))
		if err != nil {
			return s, err
		}
		if timed {
			if found[0].Every, err = time.ParseDuration(every); err != nil || found[0].Every <= 0 {
				return s, fmt.Errorf("fault %s: invalid interval %q: must be a positive duration such as 2s", name, every)
			}
		}
		s = s.Without(found[0].Name)
		if !out && found[0].Beyond && copiesLost == 0 {
			return s, fmt.Errorf("fault %s destroys replicas, which this scenario does not allow: use a scenario such as beyond or disk-lost", found[0].Name)
		}
		if !out {
			s = s.With(found...)
		}
	}
	return s, nil
}
