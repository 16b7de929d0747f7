package validation

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
)

// clientsMax is the number of clients whose violations a topic remembers.
const clientsMax = 50

// Count adds the findings to the topic's report. It does not block.
func (c *Check) Count() {
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	r := &c.topic.report
	if c.undecided() || c.unchecked {
		r.Unchecked++
	}
	if c.violations == 0 || c.undecided() && c.Enforces() { // the retry is counted
		return
	}
	v := schemaapi.Violations{Client: c.Client}
	v.ID, v.Principal = shorten(v.ID), shorten(v.Principal)
	if i := slices.IndexFunc(r.Clients, func(other schemaapi.Violations) bool { return other.Client == v.Client }); i >= 0 {
		v = r.Clients[i]
		r.Clients = slices.Delete(r.Clients, i, i+1)
	}
	v.LastMs, v.Reason = c.decidedMs, c.reason
	if len(c.rejections) > 0 {
		r.Rejected += c.violations
		v.Rejected += c.violations
	} else {
		r.Accepted += c.violations
		v.Accepted += c.violations
	}
	r.Clients = slices.Insert(r.Clients[:min(len(r.Clients), clientsMax-1)], 0, v)
}

// Report returns the violations in a topic.
func (s *Service) Report(id kafka.UUID) schemaapi.Report {
	s.mu.RLock()
	defer s.mu.RUnlock()
	t := s.topics[id]
	if t == nil {
		return schemaapi.Report{}
	}
	r := t.report
	r.Topic, r.Clients = t.name, slices.Clone(r.Clients)
	if t.failure != nil {
		r.Failure = shorten(t.failure.Error())
	}
	return r
}

// Reports returns the reports of the validated topics that have received records, ordered by name.
func (s *Service) Reports() (all []schemaapi.Report) {
	for _, t := range s.sortedTopics() {
		if r := s.Report(t.id); r.Topic != "" && s.cfg.Policy(t.id) != nil {
			all = append(all, r)
		}
	}
	return all
}
