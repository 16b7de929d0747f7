package dataflow

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/internal/client/admin/groupinfo"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/httpclient/connectclient"
	"github.com/moldau/moldau/internal/protocol/streamsinfo"
)

// Facts is the input of Build.
type Facts struct {
	Topics map[string]Topic
	// AllTopics reports that ACLs hide no topic, so a topic that is not in Topics does not exist.
	AllTopics bool
	// AllGroups reports that a group that is not in Groups has no committed offsets. It requires Topic.Records.
	AllGroups bool
	Groups    []Group
	Gaps      []Gap

	// Sources.Complete sets the remaining fields.
	nowMs       int64
	connectors  []connector
	catalog     catalog
	mirrors     []mirrorinfo.Status
	deadLetters map[string]string   // by share group
	written     map[string][]string // by group: the topics of its transactions
}

// Topic is the state of a topic.
type Topic struct {
	Partitions int
	Internal   bool
	HasRecords bool
	Records    int64 // -1 if unknown
	Rate       *float64
	Offline    bool   // a partition has no leader
	Problem    string // describes offline or under-replicated partitions
}

// Group is the state of a group of any type.
type Group struct {
	Name, State, Error string
	Rate               *float64
	Lags               map[string]*Lag // by topic

	kind     Kind
	workers  bool // the members are Connect workers
	inputs   []string
	state    []string // the internal topics that the coordinator knows
	reported *streamsinfo.Topics
}

// javaAssignor is the partition assignor of Kafka Streams in a classic group.
const javaAssignor = "stream"

// NewGroup converts a group whose offsets have been read. It sets neither Rate nor Lags.
func NewGroup(d *groupinfo.Group) Group {
	g := Group{Name: d.Name, State: d.State, kind: KindGroup, workers: d.ProtocolType == "connect", inputs: d.Topics()}
	if d.Err != nil {
		g.Error = d.Err.Error()
	}
	switch {
	case d.Type == groupinfo.Share:
		g.kind = KindShare
	case d.Type == groupinfo.Streams, d.Assignor == javaAssignor:
		g.kind = KindStreams
	case d.Assignor == streamsinfo.Protocol:
		g.kind = KindStreams
		for i := 0; i < len(d.Members) && g.reported == nil; i++ {
			g.reported = streamsinfo.Parse(d.Members[i].UserData)
		}
	}
	for _, s := range d.Topology {
		g.inputs = append(g.inputs, s.Sources...)
		g.state = append(g.state, slices.Concat(s.RepartitionSources, s.RepartitionSinks, s.Changelogs)...)
	}
	return g
}

// Remember keeps what an earlier description revealed about a Streams application. A coordinator reports
// the assignor and the user data of a classic group only while the group is stable.
func (g *Group) Remember(earlier Group) {
	if earlier.kind == KindStreams && g.kind != KindShare && g.State != "Stable" {
		g.kind = KindStreams
		g.reported = cmp.Or(g.reported, earlier.reported)
	}
}

type connector struct {
	connectclient.Entry
	name         string
	active       []string // the topics that a source has written
	activeErr    error
	history      struct{ Series map[string][]point }
	lacksHistory bool // the request for the history has failed
}

// catalog is the response of the SQL server's /moldau/catalog.
type catalog struct {
	Sources []struct{ Name, Kind, Topic string }
	Queries []query
}

type query struct {
	ID, State, Group, DeadLetters string
	Sources, Sinks                []string
	Stats                         struct{ ProcessedRecords, ProcessingErrors, Failures int64 }
	Errors                        []struct {
		Timestamp    int64
		ErrorMessage string
	}
}
