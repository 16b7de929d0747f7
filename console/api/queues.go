package api

import (
	"github.com/moldau/moldau/console/watch"
	"github.com/moldau/moldau/internal/client/admin/groupinfo"
	"github.com/moldau/moldau/internal/protocol/shareapi"
)

// queues lists the share groups.
func queues(r *request) (any, error) { return groupsOfType(r, groupinfo.Share) }

// inFlight sums the in-flight records of a share group. It returns nil for another type of group, and if
// the number of any partition is unknown.
func inFlight(g *watch.Group) *shareapi.InFlight {
	if g.Type != groupinfo.Share || g.Error != "" {
		return nil
	}
	var sum shareapi.InFlight
	for o := range g.Offsets.All() {
		if o.InFlight == nil {
			return nil
		}
		sum.Acquired += o.InFlight.Acquired
		sum.Delayed += o.InFlight.Delayed
		sum.Archiving += o.InFlight.Archiving
	}
	return &sum
}

// queue returns the configuration of a share group, and the state of its dead-letter topic.
func queue(r *request) (any, error) {
	g, p, err := r.group()
	if err != nil {
		return nil, err
	}
	configs, err := r.configValues(groupResource(g.Name))
	if err != nil {
		return nil, err
	}
	result := map[string]any{"configs": configs}
	if t := p.Topics[configs["errors.deadletterqueue.topic.name"]]; t != nil {
		result["deadLetters"] = knownRecords(t)
	}
	return result, nil
}
