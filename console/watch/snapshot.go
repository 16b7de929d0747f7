package watch

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/client/admin/dataflow"
	"github.com/moldau/moldau/internal/client/admin/groupinfo"
	"github.com/moldau/moldau/internal/client/admin/tierinfo"
	"github.com/moldau/moldau/internal/protocol/shareapi"
)

// Later is the placeholder for a number that has not been computed yet.
const Later = -2

// Picture is an immutable snapshot of a cluster.
type Picture struct {
	// Counting is set in the first snapshot, which has only names and leaders. Its numbers are
	// Later or 0.
	Counting   bool
	At         int64         // completion time, in milliseconds since the Unix epoch; 0 before the first poll
	Took       time.Duration // duration of the poll
	Trouble    string        // why the snapshot is stale or incomplete; empty otherwise
	Stale      bool          // the last poll failed; all fields except Trouble are from the previous poll
	ClusterID  string
	Controller int32             // the active controller; -1 if unknown
	NoQuorum   bool              // the cluster has no active controller
	Nodes      []Node            // the registered brokers, sorted by ID
	Topics     map[string]*Topic // by name
	Groups     map[string]*Group // by name
	// Transactions lists the open transactions, oldest first. It may omit those that began after
	// the previous poll.
	Transactions []Transaction
}

// Node is a broker.
type Node struct {
	ID       int32  `json:"id"`
	Host     string `json:"host"`
	Port     int32  `json:"port"`
	Rack     string `json:"rack,omitempty"`
	Leads    int    `json:"leads"`
	Replicas int    `json:"replicas"`
	Bytes    int64  `json:"bytes"`   // size of the logs; -1 if unknown
	Total    int64  `json:"total"`   // bytes on the volumes; -1 if unknown
	Free     int64  `json:"free"`    // bytes on the volumes; -1 if unknown
	Trouble  string `json:"trouble"` // errors of the log directories
	Dirs     []Dir  `json:"dirs"`    // log directories
	// Down is empty for a broker in service. Otherwise it is the reason, such as "does not respond".
	Down string `json:"down,omitempty"`
	// FullInMs is the time until the disks are full, with the topics' growth and retention; -1 if never or unknown.
	FullInMs int64 `json:"-"`

	fenced bool
}

// Dir is a log directory.
type Dir struct {
	Path  string `json:"path"`
	Bytes int64  `json:"bytes"`
	Total int64  `json:"total"`
	Free  int64  `json:"free"`
	Error string `json:"error,omitempty"`
}

// Topic is a topic with its recent produce rate.
type Topic struct {
	Name        string
	ID          kadm.TopicID
	Internal    bool
	Partitions  []Partition // sorted by number
	Replicas    int         // the largest replication factor of a partition
	Records     int64       // end offset minus start offset, summed over all partitions; an upper bound
	Bytes       int64       // on disk, summed over all replicas; -1 if unknown
	RemoteBytes int64       // in the object store
	Rate        float64     // records per second since the previous snapshot
	Groups      []string    // groups that consume the topic, sorted
	Trouble     string      // describes offline or under-replicated partitions
	// Unknown is set if a partition has not reported its offsets. Records is then the last known value, and Rate is -1.
	Unknown bool
	// Offline and UnderReplicated count partitions.
	Offline, UnderReplicated int
}

// Partition is the state of one partition.
type Partition struct {
	Number   int32   `json:"partition"`
	Leader   int32   `json:"leader"`
	Replicas []int32 `json:"replicas"`
	ISR      []int32 `json:"isr"`
	Start    int64   `json:"start"`
	End      int64   `json:"end"`
	Bytes    int64   `json:"bytes"` // size of the leader's log; -1 if unknown
	Tier     *Tier   `json:"tier,omitempty"`
	Outdated bool    `json:"outdated,omitempty"` // End is from an earlier poll, or unknown
}

// Tier is the state of a tiered partition and of its leader.
type Tier struct {
	tierinfo.Replica
	Leader tierinfo.Broker `json:"leader"`
}

// Group is a consumer group with its lag.
type Group struct {
	Name     string
	State    string
	Type     string // classic, consumer, share or streams; empty until the group is described
	Protocol string // the partition assignor
	Members  []Member
	Offsets  Offsets
	Lag      int64 // records
	Behind   Lateness
	Rate     float64 // records committed per second
	Error    string
	// Unknown is set if any offset is unknown.
	Unknown bool
	// Topology is set in a streams group.
	Topology []groupinfo.Subtopology
	// Partial is set if Within has removed offsets. The history of the lag includes them.
	Partial bool
	// Flow is the input of the data flow graph, which omits hidden topics itself.
	Flow dataflow.Group
}

// Within returns the group with only the offsets and assignments of the given topics, as a cluster shows it to a
// user who may not describe the other topics.
func (g *Group) Within(topics map[string]*Topic) *Group {
	part := *g
	part.Offsets.visible = topics
	part.Partial = part.Offsets.TopicCount() < g.Offsets.TopicCount()
	if !part.Partial && g.Topology == nil {
		return g
	}
	part.sum()
	for _, s := range g.Topology {
		names := slices.Concat(s.Sources, s.RepartitionSources, s.RepartitionSinks, s.Changelogs)
		if slices.ContainsFunc(names, func(name string) bool { return topics[name] == nil }) {
			part.Topology = nil
		}
	}
	part.Members = slices.Clone(g.Members)
	for i := range part.Members {
		m := &part.Members[i]
		m.Assigned = maps.Clone(m.Assigned)
		maps.DeleteFunc(m.Assigned, func(topic string, _ []int32) bool { return topics[topic] == nil })
	}
	return &part
}

// sum derives the group's totals from its offsets.
func (g *Group) sum() {
	g.Lag, g.Behind, g.Rate = 0, Lateness{}, 0
	g.Unknown = false
	for o := range g.Offsets.All() {
		g.Unknown = g.Unknown || o.Unknown
		g.Lag += o.Lag
		g.Rate += o.rate.perSecond
		g.Behind = g.Behind.longer(o.Behind)
	}
}

// Member is a member of a group.
type Member struct {
	ID       string             `json:"id"`
	Instance string             `json:"instance,omitempty"`
	Client   string             `json:"client"`
	Host     string             `json:"host"`
	Protocol string             `json:"protocol,omitempty"` // classic or consumer, in a consumer group
	Assigned map[string][]int32 `json:"assigned"`
	Tasks    *groupinfo.Tasks   `json:"tasks,omitempty"` // set in a streams group
}

// Offset is a group's committed offset and lag for one partition.
type Offset struct {
	Topic     string   `json:"topic"`
	Partition int32    `json:"partition"`
	Committed int64    `json:"committed"` // -1 if the group has no committed offset
	End       int64    `json:"end"`
	Lag       int64    `json:"lag"`
	Behind    Lateness `json:"behind"`
	Member    string   `json:"member,omitempty"`
	// Unknown is set if a broker has not reported an offset. End and Lag are then the last known values.
	Unknown bool `json:"unknown,omitempty"`
	// InFlight is nil unless the partition's leader has reported it for a share group.
	InFlight *shareapi.InFlight `json:"inFlight,omitempty"`

	position groupinfo.Position
	rate     commitRate
}

// StalledMs returns how long the group has had unread records without committing.
func (o *Offset) StalledMs(now int64) int64 {
	if o.Lag == 0 || o.Unknown || o.rate.since == 0 {
		return 0
	}
	return now - o.rate.since
}

// Lateness is a time lag: the age of the oldest record that a group has not consumed.
type Lateness struct {
	Ms int64 `json:"ms"`
	// AtLeast is set if Ms is only a lower bound, because the record is older than the watcher's
	// history.
	AtLeast bool `json:"atLeast,omitempty"`
}

// longer returns the larger of two time lags.
func (l Lateness) longer(other Lateness) Lateness {
	if other.Ms > l.Ms || other.Ms == l.Ms && other.AtLeast {
		return other
	}
	return l
}

// lateness computes the time lag from the history of a partition's end offset.
func lateness(ends *Series, committed, end, now int64) Lateness {
	if committed >= end {
		return Lateness{}
	}
	at, known := ends.Reached(float64(committed))
	if at == 0 {
		return Lateness{AtLeast: true}
	}
	return Lateness{Ms: max(now-at, 0), AtLeast: !known}
}

// OffsetsOf returns the group's offsets for one topic. A nil group has none.
func (g *Group) OffsetsOf(topic string) (out []Offset) {
	if g == nil {
		return nil
	}
	for o := range g.Offsets.All() {
		if o.Topic > topic {
			break
		}
		if o.Topic == topic {
			out = append(out, o)
		}
	}
	return out
}

// offsetsOf returns the offsets of a group, which may be missing.
func (p *Picture) offsetsOf(group string) Offsets {
	if p.Groups[group] == nil {
		return Offsets{}
	}
	return p.Groups[group].Offsets
}

// furthest returns at most limit groups, those with the largest lag first.
func furthest(groups map[string]*Group, limit int) []*Group {
	all := slices.Collect(maps.Values(groups))
	slices.SortFunc(all, func(a, b *Group) int {
		return cmp.Or(cmp.Compare(b.Behind.Ms, a.Behind.Ms), cmp.Compare(b.Lag, a.Lag), cmp.Compare(a.Name, b.Name))
	})
	return all[:min(limit, len(all))]
}
