package compare

import (
	"errors"
	"fmt"
	"slices"
)

// Layout selects the systems of a comparison. Ratios divide Ours by each other system, and the targets
// apply to Theirs.
type Layout struct {
	Ours, Theirs System
	Also         []System
}

// ByDurability returns the layout that compares Moldau at os with Kafka, and adds Moldau at sync.
func ByDurability() Layout { return Layout{Ours: MoldauOS, Theirs: Kafka, Also: []System{MoldauSync}} }

// systems returns the systems in table order.
func (l Layout) systems() []System { return append([]System{l.Ours, l.Theirs}, l.Also...) }

func (l Layout) has(s System) bool { return slices.Contains(l.systems(), s) }

// title returns the heading of a system's column.
func (s System) title() string {
	return map[System]string{
		MoldauDefault: "Moldau", MoldauOS: "Moldau, os", MoldauSync: "Moldau, sync", MoldauTrusted: "Moldau, trusted",
		Kafka: "Kafka", KafkaFlush: "Kafka, flush", Baseline: "baseline",
	}[s]
}

// Verdict returns an error for each row that misses its target or has too few valid rounds.
func Verdict(rows []Row) (failed error) {
	for _, r := range rows {
		switch {
		case r.Wanted == "" || r.Met == "yes":
		case r.Met == "no":
			failed = errors.Join(failed, fmt.Errorf("regression: %s: %s: the ratio is %s, but must be %s", r.Scenario, r.Metric, r.Ratio, r.Wanted))
		default:
			failed = errors.Join(failed, fmt.Errorf("no result: %s: %s: fewer than %d rounds ran on an idle host", r.Scenario, r.Metric, RoundsMin))
		}
	}
	return failed
}
