package config

import (
	"cmp"
	"math"
	"slices"
	"strconv"
)

// maxLong is the value that means unlimited for many of Kafka's LONG properties.
const maxLong = math.MaxInt64

var maxLongText = strconv.FormatInt(maxLong, 10)

// index is the property table with its lookup maps. It is built once and is immutable.
type index struct {
	brokers, topics, groups []*Entry // sorted by name
	byGroup                 map[string]*Entry
	byBroker                map[string]*Entry
	byTopic                 map[string]*Entry
}

var table = newIndex()

func newIndex() index {
	t := index{byBroker: map[string]*Entry{}, byTopic: map[string]*Entry{}, byGroup: map[string]*Entry{}}
	for _, part := range [][]Entry{
		nodeEntries(), networkEntries(), logEntries(), replicaEntries(), groupEntries(), perGroupEntries(),
		transactionEntries(), securityEntries(), remoteEntries(), topicEntries(), moldauEntries(), backupEntries(), scrubEntries(), mirrorEntries(), schemaEntries(), zoneEntries(), extraEntries(),
		topicTableEntries(),
	} {
		for i := range part {
			e := &part[i]
			switch e.Scope {
			case ScopeGroup:
				t.groups = append(t.groups, e)
				t.byGroup[e.Name] = e
			case ScopeTopic:
				t.topics = append(t.topics, e)
				t.byTopic[e.Name] = e
			default:
				t.brokers = append(t.brokers, e)
				t.byBroker[e.Name] = e
			}
		}
	}
	byName := func(a, b *Entry) int { return cmp.Compare(a.Name, b.Name) }
	slices.SortFunc(t.brokers, byName)
	slices.SortFunc(t.topics, byName)
	slices.SortFunc(t.groups, byName)
	return t
}

// Lookup returns the entry of a property, or nil. The caller must not modify the entry.
func Lookup(scope Scope, name string) *Entry {
	switch scope {
	case ScopeGroup:
		return table.byGroup[name]
	case ScopeTopic:
		return table.byTopic[name]
	}
	return table.byBroker[name]
}

// Entries returns the entries of a scope, sorted by name. The caller must not modify the entries.
func Entries(scope Scope) []*Entry {
	switch scope {
	case ScopeGroup:
		return slices.Clone(table.groups)
	case ScopeTopic:
		return slices.Clone(table.topics)
	}
	return slices.Clone(table.brokers)
}

func kafkaDefault(text string) *DefaultText { d := value(text); return &d }

func kafkaNoDefault() *DefaultText { return &DefaultText{} }
