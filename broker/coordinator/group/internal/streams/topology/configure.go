package topology

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The status codes of a heartbeat response that concern topics.
const (
	StatusMissingSourceTopics    = 1
	StatusIncorrectlyPartitioned = 2
	StatusMissingInternalTopics  = 3
)

// Status is an entry in the status list of a heartbeat response.
type Status = kmsg.StreamsGroupHeartbeatResponseStatus

// Configured is a topology together with the partition counts of its topics.
type Configured struct {
	// Problem is the reason why the topology cannot run yet, or nil.
	Problem *Status
	// Tasks is the number of tasks of each subtopology, and Partitions is the partition count of each
	// internal topic. Both are nil unless the topology is ready or only internal topics are missing.
	Tasks, Partitions map[string]int32
	// Create lists the missing internal topics, sorted by name.
	Create []kmsg.CreateTopicsRequestTopic
}

// Ready reports whether all topics exist with the required partition counts.
func (c *Configured) Ready() bool { return c.Problem == nil }

// planner decides the partition counts of the internal topics.
type planner struct {
	*Topology
	existing func(topic string) int
	decided  map[string]int32
	fixed    map[string]bool // the repartition topics, and whether the application sets their count
}

// Configure derives the tasks and the internal topics of a topology. existing returns the partition
// count of a topic, or 0 if it does not exist. The error describes a topology that can never run.
func Configure(t *Topology, existing func(topic string) int, tasksMax int) (*Configured, error) {
	p := planner{Topology: t, existing: existing, decided: map[string]int32{}, fixed: map[string]bool{}}
	if problem := p.missingSources(); problem != nil {
		return &Configured{Problem: problem}, nil
	}
	if err := p.planRepartitionTopics(); err != nil {
		return nil, err
	}
	for i := range t.Subtopologies {
		for _, g := range t.Subtopologies[i].CopartitionGroups {
			if problem := p.copartition(&t.Subtopologies[i], g); problem != nil {
				return &Configured{Problem: problem}, nil
			}
		}
	}
	c, total := &Configured{Tasks: map[string]int32{}, Partitions: p.decided}, 0
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		tasks := int32(0)
		for _, name := range Inputs(s) {
			tasks = max(tasks, p.count(name))
		}
		if tasks == 0 {
			return nil, invalid("No source topics found for subtopology %s", s.SubtopologyID)
		}
		c.Tasks[s.SubtopologyID], total = tasks, total+int(tasks)
		for _, changelog := range s.StateChangelogTopics {
			p.decided[changelog.Topic] = tasks
		}
	}
	if total > tasksMax {
		return &Configured{Problem: incorrect("The topology has %d tasks, but at most %d are supported.", total, tasksMax)}, nil
	}
	return p.compareInternalTopics(c), nil
}

func incorrect(format string, args ...any) *Status {
	return &Status{StatusCode: StatusIncorrectlyPartitioned, StatusDetail: fmt.Sprintf(format, args...)}
}

// count returns the partition count that a topic has, or else the count that it will get.
func (p *planner) count(topic string) int32 {
	return cmp.Or(int32(p.existing(topic)), p.decided[topic])
}

func (p *planner) missingSources() *Status {
	var missing []string
	for i := range p.Subtopologies {
		for _, name := range p.Subtopologies[i].SourceTopics {
			if p.existing(name) == 0 {
				missing = append(missing, name)
			}
		}
	}
	if len(missing) == 0 {
		return nil
	}
	slices.Sort(missing)
	return &Status{StatusCode: StatusMissingSourceTopics, StatusDetail: "Source topics " + summarize(slices.Compact(missing)) + " are missing."}
}

// planRepartitionTopics gives each repartition topic the count that the application sets, or else
// the largest count among the inputs of the subtopology that writes it.
func (p *planner) planRepartitionTopics() error {
	var waiting []*Subtopology
	for i := range p.Subtopologies {
		s := &p.Subtopologies[i]
		for _, t := range s.RepartitionSourceTopics {
			if p.fixed[t.Topic] = t.NumPartitions > 0; t.NumPartitions > 0 {
				p.decided[t.Topic] = t.NumPartitions
			}
		}
		waiting = append(waiting, s)
	}
	for len(waiting) > 0 {
		before := len(waiting)
		if waiting = slices.DeleteFunc(waiting, p.planSinks); len(waiting) == before {
			return invalid("Failed to compute number of partitions for all repartition topics. There may be loops in the topology that cannot be resolved.")
		}
	}
	for i := range p.Subtopologies {
		for _, t := range p.Subtopologies[i].RepartitionSourceTopics {
			if p.decided[t.Topic] == 0 {
				return invalid("Failed to compute number of partitions for all repartition topics, because a repartition source topic is never used as a sink topic.")
			}
		}
	}
	return nil
}

// planSinks decides the counts of the repartition topics that s writes. It reports whether all of
// them have a count.
func (p *planner) planSinks(s *Subtopology) bool {
	n := int32(0)
	for _, t := range s.RepartitionSourceTopics {
		n = max(n, p.decided[t.Topic])
	}
	for _, name := range s.SourceTopics {
		n = max(n, p.count(name))
	}
	for _, name := range s.RepartitionSinkTopics {
		if p.decided[name] == 0 {
			if n == 0 {
				return false
			}
			p.decided[name] = n
		}
	}
	return true
}

// copartition gives the repartition topics of a copartition group the same count as its other
// topics. Source topics determine the count, then the counts that the application sets, and then
// the largest count in the group.
func (p *planner) copartition(s *Subtopology, g CopartitionGroup) *Status {
	var sources, repartitions []string
	for _, i := range g.SourceTopics {
		sources = append(sources, s.SourceTopics[i])
	}
	for _, i := range g.RepartitionSourceTopics {
		repartitions = append(repartitions, s.RepartitionSourceTopics[i].Topic)
	}
	deciding := sources
	if len(deciding) == 0 {
		deciding = slices.DeleteFunc(slices.Clone(repartitions), func(name string) bool { return !p.fixed[name] })
	}
	n := int32(0)
	for _, name := range deciding {
		if n = p.count(deciding[0]); p.count(name) != n {
			if len(sources) == 0 {
				deciding = repartitions
			}
			return incorrect("Following topics do not have the same number of partitions: [{%s}]", p.listCounts(deciding))
		}
	}
	if n == 0 {
		for _, name := range repartitions {
			n = max(n, p.count(name))
		}
	}
	for _, name := range repartitions {
		if !p.fixed[name] {
			p.decided[name] = n
		} else if p.count(name) != n {
			return incorrect("Number of partitions [%d] of repartition topic [%s] doesn't match number of partitions [%d] of the source topic.", p.count(name), name, n)
		}
	}
	return nil
}

func (p *planner) listCounts(topics []string) string {
	const listedMax = 50 // keeps the text within the length of a protocol string
	var list []string
	for _, name := range slices.Compact(slices.Sorted(slices.Values(topics))) {
		list = append(list, fmt.Sprintf("%s=%d", name, p.count(name)))
	}
	return strings.Join(list[:min(len(list), listedMax)], ", ")
}

// compareInternalTopics completes c with the internal topics that are missing. If an internal topic
// exists with another partition count, it returns only that problem.
func (p *planner) compareInternalTopics(c *Configured) *Configured {
	missing := map[string]kmsg.TopicInfo{}
	for i := range p.Subtopologies {
		s := &p.Subtopologies[i]
		for _, t := range slices.Concat(s.RepartitionSourceTopics, s.StateChangelogTopics) {
			switch found := int32(p.existing(t.Topic)); found {
			case 0:
				missing[t.Topic] = t
			case p.decided[t.Topic]:
			default:
				return &Configured{Problem: incorrect("Existing topic %s has different number of partitions: expected %d, found %d", t.Topic, p.decided[t.Topic], found)}
			}
		}
	}
	names := slices.Sorted(maps.Keys(missing)) //det:ok sorted
	for _, name := range names {
		create := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: p.decided[name], ReplicationFactor: cmp.Or(missing[name].ReplicationFactor, -1)}
		for _, config := range missing[name].Configs {
			create.Configs = append(create.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: config.Key, Value: new(config.Value)})
		}
		c.Create = append(c.Create, create)
	}
	if len(names) > 0 {
		c.Problem = &Status{StatusCode: StatusMissingInternalTopics, StatusDetail: "Internal topics are missing: " + summarize(names)}
	}
	return c
}

func summarize(topics []string) string {
	const shownMax = 3
	if len(topics) <= shownMax {
		return strings.Join(topics, ", ")
	}
	return fmt.Sprintf("%s and %d additional topics", strings.Join(topics[:shownMax], ", "), len(topics)-shownMax)
}
