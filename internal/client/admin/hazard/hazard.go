// Package hazard lists the configs whose change can lose data.
package hazard

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// The names of the retention time.
const (
	TopicRetention  = "retention.ms"
	BrokerRetention = "log.retention.ms"
)

// Unknown stands for a value that the cluster did not report. A change from or to it counts as a loss.
const Unknown = "the default"

// Deleted is the effect of the hazards whose loss follows from the retention limits.
const Deleted = "old records are deleted"

// Hazard is a config whose change can lose data.
type Hazard struct {
	Topic, Broker string // the names of the config; either may be empty
	Loses         func(before, after string) bool
	Effect        string
}

// All returns the hazards.
func All() []Hazard {
	return []Hazard{
		{TopicRetention, BrokerRetention, lowered, Deleted},
		{"retention.bytes", "log.retention.bytes", lowered, Deleted},
		{"cleanup.policy", "log.cleanup.policy", extended, "the added policy removes records"},
		{"delete.retention.ms", "log.cleaner.delete.retention.ms", lowered, "tombstones are removed earlier"},
		{"min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms", lowered, "overwritten records are removed earlier"},
		{"unclean.leader.election.enable", "unclean.leader.election.enable", enabled, "an election can discard acknowledged records"},
		{"remote.storage.enable", "", disabled, "the records in tiered storage are deleted"},
		{"moldau.retention.paused", "moldau.retention.paused", disabled, Deleted},
	}
}

// Names returns the names of the hazards for topics or for brokers.
func Names(topic bool) (names []string) {
	for _, h := range All() {
		if name := h.Name(topic); name != "" {
			names = append(names, name)
		}
	}
	return names
}

// Name returns the name of the config for topics or for brokers.
func (h Hazard) Name(topic bool) string {
	if topic {
		return h.Topic
	}
	return h.Broker
}

// lowered compares two limits, for which a negative number means unlimited.
func lowered(before, after string) bool {
	limit := func(text string, invalid int64) int64 {
		n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
		switch {
		case err != nil:
			return invalid
		case n < 0:
			return math.MaxInt64
		}
		return n
	}
	return limit(after, 0) < limit(before, math.MaxInt64)
}

func extended(before, after string) bool {
	return after == Unknown || slices.ContainsFunc(Policies(after), func(policy string) bool { return !slices.Contains(Policies(before), policy) })
}

// Policies returns the elements of a cleanup.policy.
func Policies(text string) []string { return strings.Fields(strings.ReplaceAll(text, ",", " ")) }

func isTrue(text string) bool            { return strings.EqualFold(strings.TrimSpace(text), "true") }
func enabled(before, after string) bool  { return !isTrue(before) && isTrue(after) }
func disabled(before, after string) bool { return isTrue(before) && !isTrue(after) }

// InMilliseconds converts the values of log.retention.hours and log.retention.minutes.
func InMilliseconds(name, value string) string {
	n, err := strconv.ParseInt(value, 10, 32)
	switch {
	case err != nil || n < 0:
	case strings.HasSuffix(name, ".hours"):
		return strconv.FormatInt(n*3_600_000, 10)
	case strings.HasSuffix(name, ".minutes"):
		return strconv.FormatInt(n*60_000, 10)
	}
	return value
}
