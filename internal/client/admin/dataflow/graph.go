package dataflow

import (
	"cmp"
	"slices"
)

// Kind is the type of a node, as users read it.
type Kind string

// The kinds of nodes.
const (
	KindTopic   Kind = "topic"
	KindSource  Kind = "source connector"
	KindSink    Kind = "sink connector"
	KindQuery   Kind = "SQL query"
	KindStreams Kind = "Streams application"
	KindMirror  Kind = "mirror"
	KindGroup   Kind = "consumer group"
	KindShare   Kind = "share group"
)

// Health classifies the state of a node.
type Health string

// The values of Health, from the worst to the best.
const (
	Failed  Health = "failed"
	Warning Health = "warning"
	Unknown Health = "unknown"
	Idle    Health = "idle"
	OK      Health = "ok"
)

func (h Health) isProblem() bool { return h != OK && h != Idle }

// rank orders problems by severity, before all other values.
func (h Health) rank() int { return -slices.Index([]Health{Unknown, Warning, Failed}, h) }

// Role describes how a node uses a topic.
type Role string

// The roles. Only the edges of Reads start at the topic.
const (
	Reads       Role = "reads"
	Writes      Role = "writes"
	DeadLetters Role = "writes dead letters"
	StoresState Role = "stores state" // in a changelog or repartition topic
)

// Lag is the distance of a reader from the end of its input.
type Lag struct {
	Records int64 `json:"records"` // -1 if unknown
	Ms      int64 `json:"ms"`
	AtLeast bool  `json:"atLeast,omitempty"` // Ms is a lower bound
	// StalledMs is the longest time for which a partition has had unread records without a commit. Uncommitted is
	// set if that partition has no committed offset.
	StalledMs   int64 `json:"-"`
	Uncommitted bool  `json:"-"`
}

// Plus returns the lag of two inputs together. Either may be nil.
func (l *Lag) Plus(other *Lag) *Lag {
	if l == nil || other == nil {
		return cmp.Or(l, other)
	}
	sum := *l
	if other.Ms > l.Ms {
		sum = *other
	}
	sum.StalledMs, sum.Uncommitted = l.StalledMs, l.Uncommitted
	if other.StalledMs > l.StalledMs {
		sum.StalledMs, sum.Uncommitted = other.StalledMs, other.Uncommitted
	}
	sum.Records = l.Records + other.Records
	if min(l.Records, other.Records) < 0 {
		sum.Records = -1
	}
	return &sum
}

// Node is a topic, or something that writes or reads topics.
type Node struct {
	// ID is topic:, group:, connector:, query: or mirror:, followed by the name.
	ID     string   `json:"id"`
	Kind   Kind     `json:"kind"`
	Name   string   `json:"name"`
	Health Health   `json:"health"`
	State  string   `json:"state,omitempty"`
	Error  string   `json:"error,omitempty"`
	Rate   *float64 `json:"rate,omitempty"` // records per second
	Lag    *Lag     `json:"lag,omitempty"`
	// HasRecords reports that a topic is known not to be empty.
	HasRecords bool `json:"hasRecords,omitempty"`
	// SQL lists the streams and tables that are defined on a topic, as in "stream ORDERS".
	SQL []string `json:"sql,omitempty"`
	// Incomplete explains why the node may use more topics than its edges show.
	Incomplete string `json:"incomplete,omitempty"`

	mayStartAtEnd bool // without an offset, the reader may skip the existing records
	internal      bool
	links         []link
}

// Edge is the use of a topic. It points in the direction of the data.
type Edge struct {
	From string `json:"from"`
	To   string `json:"to"`
	Role Role   `json:"role"`
	Lag  *Lag   `json:"lag,omitempty"`
}

// link is an edge, as one of its nodes sees it.
type link struct {
	*Edge
	other    *Node
	incoming bool
}

// Gap is a part of the graph that is unknown.
type Gap struct {
	What   string `json:"what"`
	Reason string `json:"reason"`
}

// Graph is the data flow of a cluster.
type Graph struct {
	nodes  map[string]*Node // by ID; also by the ID of a sink's or a query's group
	sorted []*Node          // by worstFirst
	gaps   []Gap
}

// TopicID returns the ID of a topic's node.
func TopicID(name string) string { return "topic:" + name }

func groupID(name string) string { return "group:" + name }

func worstFirst(a, b *Node) int {
	return cmp.Or(cmp.Compare(a.Health.rank(), b.Health.rank()), cmp.Compare(len(b.links), len(a.links)), cmp.Compare(a.ID, b.ID))
}
