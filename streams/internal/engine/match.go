package engine

import (
	"maps"
	"slices"
	"strings"
)

// Patterns reports whether any source subscribes to a topic pattern.
func (p *Plan) Patterns() bool {
	return slices.ContainsFunc(p.Subs, func(s *Sub) bool {
		return slices.ContainsFunc(s.Sources, func(s *Source) bool { return s.Match != nil })
	})
}

// Matched returns the plan with each pattern replaced by the existing topics that match it. Topics
// that the application creates or writes never match. Existing internal topics keep their partition
// counts, so that keys stay with their state when more topics appear.
func (p *Plan) Matched(given map[string]int32) *Plan {
	if !p.Patterns() {
		return p
	}
	q := *p
	q.Subs = nil
	named := map[string]bool{p.DeadLetters: true}
	for _, sub := range p.Subs {
		for _, topic := range sub.Sinks {
			named[topic] = true
		}
		for _, s := range sub.Sources {
			named[s.Topic] = true
		}
	}
	for _, sub := range p.Subs {
		s := *sub
		s.Sources = nil
		for _, source := range sub.Sources {
			if source.Match == nil {
				one := *source
				if one.Internal && one.Partitions == 0 {
					one.Partitions = given[one.Topic]
				}
				s.Sources = append(s.Sources, &one)
				continue
			}
			for _, topic := range slices.Sorted(maps.Keys(given)) {
				if !named[topic] && !strings.HasPrefix(topic, p.App+"-") && !strings.HasPrefix(topic, "__") && source.Match.MatchString(topic) {
					one := *source
					one.Topic, one.Match = topic, nil
					s.Sources = append(s.Sources, &one)
				}
			}
		}
		q.Subs = append(q.Subs, &s)
	}
	return &q
}

// Reads reports whether p reads all the topics that other reads.
func (p *Plan) Reads(other *Plan) bool {
	for i, sub := range other.Subs {
		for _, s := range sub.Sources {
			if !slices.ContainsFunc(p.Subs[i].Sources, func(own *Source) bool { return own.Topic == s.Topic }) {
				return false
			}
		}
	}
	return true
}
