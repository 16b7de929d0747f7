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

// queue returns the configuration of a share group, and the number of records in its dead-letter topics.
func queue(r *request) (any, error) {
	g, p, err := r.group()
	if err != nil {
		return nil, err
	}
	configs, err := r.configValues(groupResource(g.Name))
	if err != nil {
		return nil, err
	}
	names := []string{configs["errors.deadletterqueue.topic.name"]}
	if names[0] == "" {
		for o := range g.Offsets.All() {
			names = append(names, shareapi.DeadLetterTopic(o.Topic))
		}
	}
	letters := map[string]int64{}
	for _, name := range names {
		if t := p.Topics[name]; t != nil {
			letters[name] = knownRecords(t)
		}
	}
	return map[string]any{"configs": configs, "deadLetters": letters}, nil
}
