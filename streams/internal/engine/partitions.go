package engine

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Resumed is like Partitions, but existing internal topics keep their partition counts. Keys then
// stay with their state when the input gains partitions or topics.
func (p *Plan) Resumed(given map[string]int32) (map[string]int32, error) {
	return p.partitions(given, given)
}

// Partitions returns the partition count of each topic that the plan reads. The counts of external
// topics are given. An internal topic gets as many partitions as the topics that it is joined with,
// or else as the topics that its records come from.
func (p *Plan) Partitions(given map[string]int32) (map[string]int32, error) {
	return p.partitions(given, nil)
}

func (p *Plan) partitions(given, existing map[string]int32) (map[string]int32, error) {
	counts := map[string]int32{}
	for _, sub := range p.Subs {
		for _, s := range sub.Sources {
			switch {
			case s.Internal && s.Partitions > 0:
				counts[s.Topic] = s.Partitions
			case s.Internal && existing[s.Topic] > 0:
				counts[s.Topic] = existing[s.Topic]
			case !s.Internal && given[s.Topic] == 0:
				return nil, fmt.Errorf("the topic %s does not exist: create it before the application starts", s.Topic)
			case !s.Internal:
				counts[s.Topic] = given[s.Topic]
			}
		}
	}
	for p.align(counts, given) || p.settle(counts) {
	}
	return counts, p.together(counts, given)
}

// align gives one internal topic the partition count of the topics that it must be co-partitioned
// with. The rest of its sub-topology may read topics with more partitions. align returns false if
// there is no such topic.
func (p *Plan) align(counts, given map[string]int32) bool {
	for _, t := range p.Together {
		known := int32(0)
		for _, topic := range t.Topics {
			known = max(known, counts[topic])
		}
		for _, topic := range t.Topics {
			ranOtherwise := given[t.Unless] > 0 && given[topic] > 0 && given[topic] != known
			if known > 0 && counts[topic] == 0 && !ranOtherwise {
				counts[topic] = known
				return true
			}
		}
	}
	return false
}

// settle gives one topic as many partitions as its sub-topology has tasks, or else as the
// sub-topology that writes it has. It returns false when all counts are known.
func (p *Plan) settle(counts map[string]int32) bool {
	var open *Source
	for _, sub := range p.Subs {
		known := sub.Count(counts)
		for _, s := range sub.Sources {
			if counts[s.Topic] > 0 {
				continue
			}
			if known > 0 {
				counts[s.Topic] = known
				return true
			}
			open = s
			for _, writer := range p.Subs {
				if writer != sub && slices.Contains(writer.Sinks, s.Topic) && writer.Count(counts) > 0 {
					counts[s.Topic] = writer.Count(counts)
					return true
				}
			}
		}
	}
	if open != nil {
		counts[open.Topic] = 1 // sub-topologies that only feed each other
	}
	return open != nil
}

// Count returns the number of tasks of a sub-topology.
func (s *Sub) Count(counts map[string]int32) int32 {
	n := int32(0)
	for _, source := range s.Sources {
		n = max(n, counts[source.Topic])
	}
	return n
}

// PartitionOf returns the partition of the task that owns a key. The sub-topology may have more
// tasks than the store's inputs have partitions.
func (s *StoreSpec) PartitionOf(key []byte, counts map[string]int32) int32 {
	n := int32(1)
	for _, topic := range s.Inputs {
		n = max(n, counts[topic])
	}
	return PartitionOf(key, n)
}

func (p *Plan) together(counts, given map[string]int32) error {
	for _, t := range p.Together {
		var all []string
		same := true
		for _, topic := range t.Topics {
			all = append(all, fmt.Sprintf("%s has %d", topic, counts[topic]))
			same = same && counts[topic] == counts[t.Topics[0]]
		}
		if !same && given[t.Unless] == 0 {
			return Mismatch{fmt.Errorf("%s at %s needs topics with the same number of partitions, but %s: create them with equal counts, or send one through Repartition(name, partitions) first",
				t.Op, t.Where, strings.Join(all, ", "))}
		}
	}
	return nil
}

// ErrPartitions matches every Mismatch.
var ErrPartitions = errors.New("the partition counts of the topics do not fit the topology or its state")

// Mismatch marks an error as ErrPartitions.
type Mismatch struct{ Err error }

func (e Mismatch) Error() string   { return e.Err.Error() }
func (e Mismatch) Unwrap() []error { return []error{e.Err, ErrPartitions} }
