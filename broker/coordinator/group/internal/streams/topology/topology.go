// Package topology validates the topology of a streams group and derives its tasks and internal
// topics from the topics that exist. The messages match Kafka's.
package topology

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Limits of a topology. Together they guarantee that one member's assignment fits into a batch.
const (
	SubtopologiesMax = 2000
	TasksMax         = 50_000
	idBytesMax       = 32 << 10 // all subtopology IDs together
)

// Subtopology is a part of a topology that is connected to the other parts only through topics.
type Subtopology = kmsg.StreamsGroupHeartbeatRequestTopologySubtopology

// CopartitionGroup lists the indexes of a subtopology's input topics that must have the same number
// of partitions.
type CopartitionGroup = kmsg.StreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup

// Topology is the topology that the members of a group run. It is immutable.
type Topology struct {
	Epoch         int32
	Subtopologies []Subtopology // sorted by ID

	readers map[string]string // the subtopology that reads each input topic
}

// New returns the topology that consists of the given subtopologies, or an error if they are
// malformed.
func New(epoch int32, subtopologies []Subtopology) (*Topology, error) {
	t := &Topology{Epoch: epoch, Subtopologies: slices.Clone(subtopologies), readers: map[string]string{}}
	slices.SortFunc(t.Subtopologies, func(a, b Subtopology) int { return strings.Compare(a.SubtopologyID, b.SubtopologyID) })
	idBytes := 0
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		if i > 0 && s.SubtopologyID == t.Subtopologies[i-1].SubtopologyID {
			return nil, invalid("Subtopology %s is defined more than once.", s.SubtopologyID)
		}
		if err := check(s); err != nil {
			return nil, err
		}
		idBytes += len(s.SubtopologyID)
		for _, name := range Inputs(s) {
			t.readers[name] = s.SubtopologyID
		}
	}
	switch {
	case epoch < 0:
		return nil, invalid("Topology epoch must be non-negative.")
	case len(subtopologies) > SubtopologiesMax || idBytes > idBytesMax:
		return nil, invalid("A topology can have at most %d subtopologies, whose IDs have at most %d bytes in total.", SubtopologiesMax, idBytesMax)
	}
	return t, nil
}

// invalidError describes a topology that cannot run, regardless of the topics that exist.
type invalidError string

func (e invalidError) Error() string { return string(e) }

func invalid(format string, args ...any) error { return invalidError(fmt.Sprintf(format, args...)) }

func check(s *Subtopology) error {
	for _, t := range s.StateChangelogTopics {
		if t.NumPartitions != 0 {
			return invalid("Changelog topic %s must have an undefined partition count, but it is set to %d.", t.Topic, t.NumPartitions)
		}
	}
	for _, t := range s.RepartitionSourceTopics {
		if t.NumPartitions < 0 {
			return invalid("Repartition topic %s has the negative partition count %d.", t.Topic, t.NumPartitions)
		}
	}
	outside := func(n int) func(int16) bool { return func(i int16) bool { return i < 0 || int(i) >= n } }
	for _, g := range s.CopartitionGroups {
		if slices.ContainsFunc(g.SourceTopics, outside(len(s.SourceTopics))) || slices.ContainsFunc(g.RepartitionSourceTopics, outside(len(s.RepartitionSourceTopics))) {
			return invalid("A copartition group of subtopology %s refers to a topic that the subtopology does not read.", s.SubtopologyID)
		}
	}
	return nil
}

// Reader returns the ID of the subtopology that reads a topic.
func (t *Topology) Reader(topic string) (string, bool) {
	id, ok := t.readers[topic]
	return id, ok
}

// Find returns the subtopology with the given ID, or nil.
func (t *Topology) Find(id string) *Subtopology {
	i, ok := slices.BinarySearchFunc(t.Subtopologies, id, func(s Subtopology, id string) int { return strings.Compare(s.SubtopologyID, id) })
	if !ok {
		return nil
	}
	return &t.Subtopologies[i]
}

// Inputs returns the source topics and the repartition topics that a subtopology reads.
func Inputs(s *Subtopology) []string {
	names := slices.Clone(s.SourceTopics)
	for _, t := range s.RepartitionSourceTopics {
		names = append(names, t.Topic)
	}
	return names
}

// Topics returns every topic that the subtopologies name, in order of appearance and without
// duplicates.
func Topics(subtopologies []Subtopology) (names []string) {
	seen := map[string]bool{}
	for i := range subtopologies {
		s := &subtopologies[i]
		all := slices.Concat(s.SourceTopics, s.RepartitionSinkTopics)
		for _, t := range slices.Concat(s.RepartitionSourceTopics, s.StateChangelogTopics) {
			all = append(all, t.Topic)
		}
		for _, name := range all {
			if !seen[name] {
				seen[name] = true
				names = append(names, name)
			}
		}
	}
	return names
}
