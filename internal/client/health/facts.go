package health

import (
	"cmp"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/httpclient/connectclient"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// Facts is what one user can find out about a cluster.
type Facts struct {
	NowMs int64
	// Flags are appended to each command, so that it reaches this cluster.
	Flags []string
	// Unreachable is the reason why no broker responded. The remaining fields are then empty.
	Unreachable string

	Brokers      []Broker // sorted by ID
	Topics       []Topic  // sorted by name
	Quorum       *admin.Quorum
	NoController bool
	// CommitsStuck is set if the active controller has committed none of its pending records for
	// healthapi.StallLimit. Quorum is then not nil.
	CommitsStuck bool
	Backup       *backupapi.Status
	Tenants      []admin.Tenant
	Mirrors      []mirrorinfo.Status
	// Transactions has the transactions that coordinators know. It is gathered only if one may be old.
	Transactions []Transaction
	// Connectors is the response of Connect's REST API, or nil.
	Connectors map[string]connectclient.Entry
	// UnmatchedMasks lists the console's masks that match nothing in a sample of records.
	UnmatchedMasks []string
	// UnwrittenTables lists the topics that are enabled as tables, if no worker has a warehouse.
	UnwrittenTables []string
	// Upgrade is gathered only by moldau doctor.
	Upgrade Upgrade
	Gaps    []Gap
	// History is set by a caller that watches the cluster continuously.
	History *History
}

// Broker holds the facts of one broker.
type Broker struct {
	ID            int32
	Address, Rack string
	Fenced        bool
	Unreachable   string          // why the advertised address did not respond
	Report        *healthapi.Node // nil if it is unavailable
	Host          healthapi.Host  // from Report; a fenced broker has one only if it is cut off
	Dirs          []admin.LogDir
	Groups        []Group
	Configs       map[string]string // without secrets; only gathered for risks
}

// Topic holds the state of a topic's partitions.
type Topic struct {
	Name       string
	Partitions []Partition
}

// Partition holds the replicas of a partition. Leader is negative if there is none.
type Partition struct {
	Leader        int32
	Replicas, ISR []int32
}

// Group is an entry of ListGroups.
type Group struct{ Name, ProtocolType, State string }

func (g Group) active() bool { return g.State != "Empty" && g.State != "Dead" }

// Gap is a fact that could not be obtained.
type Gap struct {
	What, Why string
	Denied    bool
}

// History holds the console's own observations.
type History struct {
	// LagMs has the groups that the user may describe. Its values apply if the coordinator has no report.
	LagMs map[string]int64
	// Transactions replaces the open transactions that the brokers report.
	Transactions []Transaction
	// FullInMs has the time until each broker's disks are full at the recent rate.
	FullInMs map[int32]int64
}

// Transaction is an open transaction. ID is empty if it is unknown.
type Transaction struct {
	ID      string
	Topics  []string
	AgeMs   int64
	AtLeast bool
}

// HasMembers reports whether a group with a protocol type has members.
func (f *Facts) HasMembers(protocolType string) bool {
	return slices.ContainsFunc(f.Brokers, func(b Broker) bool {
		return slices.ContainsFunc(b.Groups, func(g Group) bool { return g.ProtocolType == protocolType && g.active() })
	})
}

// Services returns the newest report of each service instance that was not stopped.
func (f *Facts) Services() []healthapi.Service {
	var all []healthapi.Service
	for _, b := range f.Brokers {
		if b.Report != nil {
			all = append(all, b.Report.Services...)
		}
	}
	slices.SortStableFunc(all, func(a, b healthapi.Service) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.URL, b.URL), cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.AgeMs, b.AgeMs))
	})
	all = slices.CompactFunc(all, func(a, b healthapi.Service) bool {
		return a.Node == nil && b.Node == nil && a.Kind == b.Kind && a.URL == b.URL && a.Principal == b.Principal
	})
	for _, m := range f.Mirrors {
		kind := "mirror"
		if isFlow(m) {
			kind = "mirrormaker"
		}
		for _, url := range m.Instances {
			if !slices.ContainsFunc(all, func(s healthapi.Service) bool { return s.Kind == kind && s.URL == url }) {
				all = append(all, healthapi.Service{Kind: kind, URL: url})
			}
		}
	}
	return slices.DeleteFunc(all, func(s healthapi.Service) bool { return s.Stopped })
}

// isFlow reports whether a status is that of a MirrorMaker flow.
func isFlow(m mirrorinfo.Status) bool { return strings.Contains(m.Name, "->") }

// host returns a broker's report on its links and resources, which is empty if the broker sent none.
func (f *Facts) host(broker int32) *healthapi.Host {
	byID := func(b Broker, id int32) int { return cmp.Compare(b.ID, id) }
	at, found := slices.BinarySearchFunc(f.Brokers, broker, byID)
	if !found {
		return &healthapi.Host{}
	}
	return &f.Brokers[at].Host
}

// topicsWith returns the topics that have a matching partition.
func (f *Facts) topicsWith(match func(Partition) bool) (names []string) {
	for _, t := range f.Topics {
		if slices.ContainsFunc(t.Partitions, match) {
			names = append(names, t.Name)
		}
	}
	return names
}

func (f *Facts) hasTopic(name string) bool {
	_, found := slices.BinarySearchFunc(f.Topics, name, func(t Topic, name string) int { return cmp.Compare(t.Name, name) })
	return found
}
