// Package mirrorapi defines what brokers and mirrors share: the properties of a mirror topic, and the
// tagged field with which a Produce request appends batches at their original offsets (ADR 0051).
package mirrorapi

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The properties of a mirror topic.
const (
	StateConfig  = "moldau.mirror.state"
	SourceConfig = "moldau.mirror.source"
	// EndsConfig lists the offsets at which the partitions of a promoted topic stopped following.
	EndsConfig = "moldau.mirror.ends"
	// RewindConfig lists the partitions that `moldau mirror reverse` has truncated.
	RewindConfig = "moldau.mirror.rewind"
	// ConfigPrefix starts the names of all these properties.
	ConfigPrefix = "moldau.mirror."
)

// State is the value of StateConfig.
type State string

// The states of a topic. Only Following accepts batches, and only None and Promoted accept producers.
const (
	None      State = ""
	Starting  State = "starting"  // the partitions are being moved to the source's log start offsets
	Following State = "following" // the mirror appends
	Stopping  State = "stopping"  // the topic is being promoted
	Promoted  State = "promoted"
	Reversing State = "reversing" // the topic is being turned into a mirror topic
)

// ReadOnly reports whether a topic in this state rejects producers.
func (s State) ReadOnly() bool { return s != None && s != Promoted }

// Valid reports whether s is one of the states.
func (s State) Valid() bool {
	return slices.Contains([]State{None, Starting, Following, Stopping, Promoted, Reversing}, s)
}

// MayBecome reports whether a topic may change from this state to next. A topic that contains another
// cluster's producers becomes writable only through Stopping, and never follows again from there.
func (s State) MayBecome(next State) bool {
	switch {
	case s == next:
		return true
	case s == Starting, s == Reversing:
		return next == Following || next == Stopping
	case s == Following:
		return next == Stopping
	case s == Stopping:
		return next == Promoted
	}
	return next == None || next == Reversing
}

// Source identifies the topic that a mirror topic follows. It is the value of SourceConfig.
type Source struct {
	ClusterID, TopicID string
	// Generation differs each time a topic starts to follow, which fences the earlier mirrors.
	Generation string
}

func (s Source) String() string { return s.ClusterID + "/" + s.TopicID + "/" + s.Generation }

// ParseSource parses the value of SourceConfig. An invalid value gives the zero Source.
func ParseSource(text string) Source {
	parts := strings.Split(text, "/")
	n := len(parts)
	if n < 3 {
		return Source{}
	}
	return Source{strings.Join(parts[:n-2], "/"), parts[n-2], parts[n-1]}
}

// Rewind voids the records of a partition from Offset on, if their leader epoch is at most Epoch.
type Rewind struct {
	Partition int32
	Offset    int64
	Epoch     int32
}

// FormatRewinds returns the value of RewindConfig.
func FormatRewinds(list []Rewind) string {
	parts := make([]string, len(list))
	for i, r := range list {
		parts[i] = fmt.Sprintf("%d:%d:%d", r.Partition, r.Offset, r.Epoch)
	}
	return strings.Join(parts, ",")
}

// ParseRewinds parses the value of RewindConfig.
func ParseRewinds(text string) (list []Rewind, err error) {
	if text == "" {
		return nil, nil
	}
	for part := range strings.SplitSeq(text, ",") {
		var r Rewind
		_, err := fmt.Sscanf(part, "%d:%d:%d", &r.Partition, &r.Offset, &r.Epoch)
		if err != nil || r.Partition < 0 || r.Offset < 0 || r.Epoch < 0 || len(list) > 0 && r.Partition <= list[len(list)-1].Partition {
			return nil, fmt.Errorf("invalid element %q: must be partition:offset:epoch, in ascending order of partitions", part)
		}
		list = append(list, r)
	}
	return list, nil
}

// ValueBytesMax is the maximum size of a property's value in Kafka's protocol.
const ValueBytesMax = 32767

// FormatEnds returns the value of EndsConfig for the end offsets of all partitions.
func FormatEnds(ends []int64) string {
	parts := make([]string, len(ends))
	for i, end := range ends {
		parts[i] = strconv.FormatInt(end, 10)
	}
	return strings.Join(parts, ",")
}

// ParseEnds parses the value of EndsConfig. It returns nil if the value is empty or invalid.
func ParseEnds(text string) (ends []int64) {
	for part := range strings.SplitSeq(text, ",") {
		end, err := strconv.ParseInt(part, 10, 64)
		if err != nil || end < 0 {
			return nil
		}
		ends = append(ends, end)
	}
	return ends
}
