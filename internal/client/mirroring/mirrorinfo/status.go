// Package mirrorinfo defines the status of a mirror, and reads it from the target cluster.
//
// Each instance of the mirror service writes a Report to the compacted topic Topic. The command
// line, the console and the service itself merge the reports into one Status per mirror, so they
// need neither the address of an instance nor the source's credentials.
package mirrorinfo

import (
	"cmp"
	"slices"
)

// State is the state of a mirror, a topic or a partition.
type State string

// The states, from the best to the worst. A topic or a mirror has the worst state of its parts.
const (
	// Promoted means that the topic is writable and no longer follows its source.
	Promoted State = "promoted"
	// Following means that records are being copied.
	Following State = "following"
	// Idle means that a running mirror has no topics.
	Idle State = "idle"
	// Paused means that the topic is being created, promoted or reversed.
	Paused State = "paused"
	// Retrying means that a cluster is unavailable. Copying resumes automatically.
	Retrying State = "retrying"
	// Unattended means that no running instance reports the partition.
	Unattended State = "unattended"
	// Stopped means that copying would skip records or mix histories. An operator must act.
	Stopped State = "stopped"
)

func worse(a, b State) State {
	order := []State{Promoted, Following, Idle, Paused, Retrying, Unattended, Stopped}
	if slices.Index(order, b) > slices.Index(order, a) {
		return b
	}
	return a
}

// Status describes one mirror.
type Status struct {
	Name string `json:"name"`
	// Source lists the bootstrap brokers of the source cluster, separated by commas.
	Source string `json:"source"`
	Groups
	Lag
	// Instances lists the URLs of the running instances.
	Instances []string `json:"instances"`
	// Problems describes topics, configurations, offsets and ACLs that could not be copied.
	Problems []string      `json:"problems,omitempty"`
	Topics   []TopicStatus `json:"topics"`
}

// Groups holds a mirror's properties groups, groups.exclude and sync.acls.
type Groups struct {
	Include string `json:"groups"`
	Exclude string `json:"groupsExclude,omitempty"`
	ACLs    bool   `json:"syncAcls,omitempty"`
}

// Lag is the state and the lag of a partition, or the summary of several partitions. Records and Ms
// are -1 for a mirror without topics.
type Lag struct {
	State State `json:"state"`
	// Records is the number of offsets that the source was last known to have and the target does not.
	Records int64 `json:"lagRecords"`
	// Ms is the time since the target last had everything that the source had. It grows while the
	// source is unreachable.
	Ms int64 `json:"lagMs"`
}

func (l *Lag) add(part Lag) {
	l.State, l.Records, l.Ms = worse(l.State, part.State), l.Records+part.Records, max(l.Ms, part.Ms)
}

// TopicStatus describes one topic.
type TopicStatus struct {
	Topic      string `json:"topic"`
	Generation string `json:"generation,omitempty"`
	Lag
	Partitions []PartitionStatus `json:"partitions"`
	// Uncopied reports that the mirror selects the source's topic, but no mirror topic follows it.
	Uncopied bool `json:"uncopied,omitempty"`
}

// CaughtUp reports whether a running mirror has copied all records that the source is known to have.
func (t *TopicStatus) CaughtUp() bool {
	return t.State == Following && !slices.ContainsFunc(t.Partitions, func(p PartitionStatus) bool {
		return p.SourceEnd < 0 || p.TargetEnd < p.SourceEnd
	})
}

// PartitionStatus describes one partition. An offset is -1 if it is unknown.
type PartitionStatus struct {
	Partition int32 `json:"partition"`
	Lag
	SourceEnd int64 `json:"sourceEnd"`
	TargetEnd int64 `json:"targetEnd"`
	// Reason explains the states Retrying and Stopped.
	Reason string `json:"reason,omitempty"`
	// SourceEpoch is the source's leader epoch of the batch before TargetEnd, or -1. The next owner of the
	// partition uses it to detect a truncation.
	SourceEpoch int32 `json:"sourceEpoch"`
}

// UnknownPartition returns the status of a partition whose offsets are unknown.
func UnknownPartition(partition int32, state State, reason string) PartitionStatus {
	return PartitionStatus{Partition: partition, Lag: Lag{State: state}, SourceEnd: -1, TargetEnd: -1, Reason: reason, SourceEpoch: -1}
}

// Report is the value of an instance's record in Topic.
type Report struct {
	Name   string `json:"name"`
	Source string `json:"source"`
	URL    string `json:"url"`
	TimeMs int64  `json:"timeMs"`
	Groups
	// Exited is set in the last report of an instance that was stopped.
	Exited   bool          `json:"exited,omitempty"`
	Problems []string      `json:"problems,omitempty"`
	Topics   []TopicReport `json:"topics"`
	// Uncopied lists the selected topics that no mirror topic follows. Only the leader reports them, with all
	// partitions. They take precedence over Topics.
	Uncopied []TopicReport `json:"uncopied,omitempty"`
	// Configs lists the properties that a MirrorMaker flow copies to Topics, and therefore owns.
	Configs []string `json:"configs,omitempty"`
}

// TopicReport is the part of a Report about one topic.
type TopicReport struct {
	Topic string `json:"topic"`
	// Generation distinguishes the topic from earlier mirror topics with its name.
	Generation string `json:"generation,omitempty"`
	// Count is the topic's number of partitions. Partitions has only the instance's share.
	Count      int32             `json:"count"`
	Partitions []PartitionStatus `json:"partitions"`
}

// StaleMs is the age at which a report shows that its instance no longer runs.
const StaleMs = 30_000

// Merge returns the status of each mirror at the given time, sorted by name.
func Merge(reports []Report, nowMs int64) []Status {
	reports = slices.Clone(reports)
	slices.SortStableFunc(reports, func(a, b Report) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(b.TimeMs, a.TimeMs)) })
	all := []Status{}
	for len(reports) > 0 {
		n := 1
		for n < len(reports) && reports[n].Name == reports[0].Name {
			n++
		}
		all, reports = append(all, merge(reports[:n], nowMs)), reports[n:]
	}
	return all
}

// Running reports whether the instance that wrote the report still runs.
func (r *Report) Running(nowMs int64) bool { return !r.Exited && nowMs-r.TimeMs < StaleMs }

// merge merges the reports of one mirror, which are sorted from the newest to the oldest. The newest
// report decides which topics exist.
func merge(reports []Report, nowMs int64) Status {
	s := Status{Name: reports[0].Name, Source: reports[0].Source, Groups: reports[0].Groups, Instances: []string{}, Topics: []TopicStatus{}}
	index := map[string]int{}
	list := func(topics []TopicReport, uncopied bool) {
		for _, t := range topics {
			if _, listed := index[t.Topic]; listed {
				continue
			}
			index[t.Topic] = len(s.Topics)
			partitions := make([]PartitionStatus, min(max(t.Count, 0), partitionsMax))
			s.Topics = append(s.Topics, TopicStatus{Topic: t.Topic, Generation: t.Generation, Partitions: partitions, Uncopied: uncopied})
		}
	}
	for i := range reports {
		if i == 0 || reports[i].Running(nowMs) {
			list(reports[i].Uncopied, true)
		}
	}
	list(reports[0].Topics, false)
	for i := range reports {
		r := &reports[i]
		if r.Running(nowMs) {
			s.Instances, s.Problems = append(s.Instances, r.URL), append(s.Problems, r.Problems...)
		}
		for _, t := range slices.Concat(r.Uncopied, r.Topics) {
			if at, ok := index[t.Topic]; ok && s.Topics[at].Generation == t.Generation {
				s.Topics[at].adopt(t.Partitions, r, nowMs)
			}
		}
	}
	slices.SortFunc(s.Topics, func(a, b TopicStatus) int { return cmp.Compare(a.Topic, b.Topic) })
	slices.Sort(s.Instances)
	slices.Sort(s.Problems)
	s.Problems = slices.Compact(s.Problems)
	for i := range s.Topics {
		s.Topics[i].summarize()
		s.add(s.Topics[i].Lag)
	}
	if len(s.Topics) == 0 {
		s.Lag = Lag{State: Idle, Records: -1, Ms: -1}
		if len(s.Instances) == 0 {
			s.State = Unattended
		}
	}
	return s
}

// partitionsMax limits the memory that a corrupt report can claim for one topic.
const partitionsMax = 1 << 20

// adopt takes the partitions that no newer report has described.
func (t *TopicStatus) adopt(partitions []PartitionStatus, from *Report, nowMs int64) {
	for _, p := range partitions {
		if p.Partition < 0 || int(p.Partition) >= len(t.Partitions) || t.Partitions[p.Partition].State != "" {
			continue
		}
		if !from.Running(nowMs) && p.State != Promoted {
			p.State, p.Ms = worse(p.State, Unattended), p.Ms+max(nowMs-from.TimeMs, 0)
		}
		t.Partitions[p.Partition] = p
	}
}

func (t *TopicStatus) summarize() {
	for i := range t.Partitions {
		p := &t.Partitions[i]
		if p.State == "" {
			*p = UnknownPartition(int32(i), Unattended, "")
		}
		t.add(p.Lag)
	}
}

// MarkPromoted records that topics were promoted after the last report, as when the mirror was lost
// together with its source.
func (s *Status) MarkPromoted(promoted func(topic string) bool) {
	if len(s.Topics) > 0 {
		s.Lag = Lag{}
	}
	for i := range s.Topics {
		t := &s.Topics[i]
		if promoted(t.Topic) && !t.Uncopied {
			t.Lag = Lag{State: Promoted}
			for j := range t.Partitions {
				t.Partitions[j].Lag, t.Partitions[j].Reason = t.Lag, ""
			}
		}
		s.add(t.Lag)
	}
}
