package topology

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/base/invariant"
)

func require(holds bool, rule string) {
	if !holds {
		invariant.Check(false, "the topics of a streams group violate the rule: %s", rule)
	}
}

// Audit checks the result of Configure against KIP-1071. Only the simulator calls it.
func (t *Topology) Audit(c *Configured, existing func(topic string) int) {
	status, internal := int8(0), map[string]kmsg.TopicInfo{}
	if c.Problem != nil {
		status = c.Problem.StatusCode
	}
	sourceMissing, largest := false, 0
	for _, s := range t.Subtopologies {
		for _, name := range s.SourceTopics {
			sourceMissing, largest = sourceMissing || existing(name) == 0, max(largest, existing(name))
		}
		for _, info := range slices.Concat(s.RepartitionSourceTopics, s.StateChangelogTopics) {
			internal[info.Topic], largest = info, max(largest, int(info.NumPartitions))
		}
	}
	require(sourceMissing == (status == StatusMissingSourceTopics), "the status reports missing source topics")
	switch {
	case sourceMissing || largest*len(t.Subtopologies) > 1000:
	case status == StatusIncorrectlyPartitioned:
		t.auditIncorrect(internal, existing)
	default:
		t.auditCounts(c, existing)
		missing := 0
		for name, info := range internal { //det:ok only checks
			i := slices.IndexFunc(c.Create, func(create kmsg.CreateTopicsRequestTopic) bool { return create.Topic == name })
			if existing(name) > 0 {
				require(i < 0 && existing(name) == int(c.Partitions[name]), "an internal topic has its planned partitions")
				continue
			}
			missing++
			require(i >= 0 && c.Create[i].NumPartitions == c.Partitions[name] && c.Create[i].ReplicationFactor == cmp.Or(info.ReplicationFactor, -1) &&
				len(c.Create[i].Configs) == len(info.Configs), "a missing internal topic is created as planned")
		}
		require(len(c.Create) == missing && (missing > 0) == (status == StatusMissingInternalTopics), "the status reports missing internal topics")
	}
}

// auditIncorrect requires a conflict between copartitioned topics, or an internal topic that differs from its plan.
func (t *Topology) auditIncorrect(internal map[string]kmsg.TopicInfo, existing func(string) int) {
	sources := func(name string) int {
		if _, is := internal[name]; is {
			return 0
		}
		return existing(name)
	}
	conflict := false
	for _, s := range t.Subtopologies {
		for _, g := range s.CopartitionGroups {
			counts := map[int]bool{}
			for _, i := range g.SourceTopics {
				counts[existing(s.SourceTopics[i])] = true
			}
			for _, i := range g.RepartitionSourceTopics {
				if n := s.RepartitionSourceTopics[i].NumPartitions; n > 0 {
					counts[int(n)] = true
				}
			}
			conflict = conflict || len(counts) > 1
		}
	}
	if plan, err := Configure(t, sources, TasksMax); err == nil {
		for name, n := range plan.Partitions { //det:ok any topic decides
			conflict = conflict || existing(name) > 0 && existing(name) != int(n)
		}
		require(conflict, "only a conflict makes the partitioning incorrect")
	}
}

// auditCounts checks the planned numbers of tasks and partitions.
func (t *Topology) auditCounts(c *Configured, existing func(string) int) {
	count := func(name string) int32 { return cmp.Or(int32(existing(name)), c.Partitions[name]) }
	constrained, written := map[string]bool{}, map[string][]int32{}
	for _, s := range t.Subtopologies {
		var tasks int32
		for _, name := range s.SourceTopics {
			tasks = max(tasks, count(name))
		}
		for _, info := range s.RepartitionSourceTopics {
			require(info.NumPartitions == 0 || c.Partitions[info.Topic] == info.NumPartitions, "a repartition topic keeps a count that the application sets")
			tasks, constrained[info.Topic] = max(tasks, count(info.Topic)), info.NumPartitions > 0
		}
		require(tasks > 0 && c.Tasks[s.SubtopologyID] == tasks, "the largest input decides the number of tasks")
		for _, info := range s.StateChangelogTopics {
			require(c.Partitions[info.Topic] == tasks, "a changelog has one partition per task")
		}
		for _, g := range s.CopartitionGroups {
			counts := map[int32]bool{}
			for _, i := range g.SourceTopics {
				counts[count(s.SourceTopics[i])] = true
			}
			for _, i := range g.RepartitionSourceTopics {
				name := s.RepartitionSourceTopics[i].Topic
				counts[count(name)], constrained[name] = true, true
			}
			require(len(counts) <= 1, "copartitioned topics have the same count")
		}
		if len(s.RepartitionSourceTopics) > 0 {
			tasks = 0 // the count of an input may have been raised later
		}
		for _, name := range s.RepartitionSinkTopics {
			written[name] = append(written[name], tasks)
		}
	}
	for name, counts := range written { //det:ok only checks
		require(constrained[name] || slices.Contains(counts, 0) || slices.Contains(counts, c.Partitions[name]), "a repartition topic has one partition per task of its writer")
	}
}
