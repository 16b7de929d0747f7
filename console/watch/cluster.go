package watch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/admin/dataflow"
	"github.com/moldau/moldau/internal/client/admin/groupinfo"
	"github.com/moldau/moldau/internal/client/admin/tierinfo"
)

// adminTimeout is the timeout of the admin client. The quorum gets a quarter of it to respond.
const adminTimeout = 8 * time.Second

// readInternalTopics updates the list of the services' topics.
func (w *Watcher) readInternalTopics(ctx context.Context) error {
	if w.raw == nil {
		return nil
	}
	own, err := admin.NewClient(w.raw, adminTimeout).InternalTopics(ctx)
	if err == nil {
		w.own = own
	}
	return err
}

// listOffsets calls list for all topics. Without names, kadm omits the brokers' internal topics.
func listOffsets(ctx context.Context, meta *kadm.Metadata, list func(context.Context, ...string) (kadm.ListedOffsets, error)) (kadm.ListedOffsets, error) {
	internal := slices.DeleteFunc(meta.Topics.Names(), func(name string) bool { return !meta.Topics[name].IsInternal })
	offsets, err := list(ctx)
	if err != nil || len(internal) == 0 { // a broker that does not respond must not delay the poll twice
		return offsets, err
	}
	more, err := list(ctx, internal...)
	maps.Copy(offsets, more)
	return offsets, err
}

// tier returns the state of a tiered partition, or nil.
func (w *Watcher) tier(topic string, partition, leader int32) *Tier {
	tiers := &w.sizes.Tiers
	replica, ok := tiers.Replicas[tierinfo.Key{Topic: topic, Partition: partition, Broker: leader}]
	i := slices.IndexFunc(tiers.Brokers, func(b tierinfo.Broker) bool { return b.ID == leader })
	if !ok || i < 0 {
		return nil
	}
	return &Tier{Replica: replica, Leader: tiers.Brokers[i]}
}

// dirs returns the log directories of a broker, or nil if it has not reported them.
func (w *Watcher) dirs(broker int32) (dirs []Dir) {
	for _, dir := range w.sizes.Dirs[broker].Sorted() {
		d := Dir{Path: dir.Dir, Bytes: dir.Size(), Total: dir.TotalBytes, Free: dir.UsableBytes}
		if dir.Err != nil {
			d.Error = dir.Err.Error()
		}
		dirs = append(dirs, d)
	}
	return dirs
}

// sharesVolume reports whether two log directories are on one volume. Kafka's protocol does not identify
// volumes, but separate ones have exactly the same usage only while they are almost empty.
func (d Dir) sharesVolume(other Dir) bool {
	return d.Total == other.Total && d.Free == other.Free && d.Free < d.Total-d.Total/10
}

// nodes returns the brokers with their replica counts and sizes.
func (w *Watcher) nodes(p *Picture) []Node {
	at := map[int32]int{}
	var nodes []Node
	w.markDown(w.members)
	for _, n := range w.members {
		n.Bytes, n.Total, n.Free = -1, -1, -1
		var wrong []string
		if dirs := w.dirs(n.ID); dirs != nil && n.Down == "" {
			n.Dirs, n.Bytes = dirs, 0
			for i, d := range dirs {
				n.Bytes += d.Bytes
				if d.Total >= 0 && !slices.ContainsFunc(dirs[:i], d.sharesVolume) {
					n.Total, n.Free = max(n.Total, 0)+d.Total, max(n.Free, 0)+d.Free
				}
				if d.Error != "" {
					wrong = append(wrong, d.Path+": "+d.Error)
				}
			}
		}
		n.FullInMs = w.forecast.fullInMs(n.ID, n.Free)
		n.Trouble = strings.Join(wrong, "; ")
		nodes = append(nodes, n)
	}
	for i := range nodes {
		at[nodes[i].ID] = i
	}
	for _, t := range p.Topics { //det:ok sums
		for _, part := range t.Partitions {
			if i, ok := at[part.Leader]; ok {
				nodes[i].Leads++
			}
			for _, r := range part.Replicas {
				if i, ok := at[r]; ok {
					nodes[i].Replicas++
				}
			}
		}
	}
	return nodes
}

// listGroups lists the consumer groups.
func listGroups(ctx context.Context, admin *kadm.Client) (groups map[string]*Group, names []string, err error) {
	groups = map[string]*Group{}
	listed, err := admin.ListGroups(ctx)
	for _, g := range listed.Sorted() {
		if slices.Contains([]string{"", "consumer", "connect", groupinfo.Share, groupinfo.Streams}, g.ProtocolType) {
			groups[g.Group] = &Group{Name: g.Group, State: g.State}
			if g.ProtocolType == groupinfo.Share {
				groups[g.Group].Type = groupinfo.Share
			}
			names = append(names, g.Group)
		}
	}
	return groups, names, err
}

// errTooManyOffsets is the error of the groups that do not fit into a snapshot.
var errTooManyOffsets = errors.New("the groups have more offsets than fit into the memory of the console: " +
	"delete unused groups, or raise moldau.service.memory.bytes")

// readGroups reads all consumer groups with their members and offsets. It stops when they need more than bytesMax,
// and then also returns the number of groups that it has not read.
func readGroups(
	ctx context.Context, client groupinfo.Client, topics kadm.TopicDetails, bytesMax int,
) (groups map[string]*Group, omitted int, err error) {
	groups, names, err := listGroups(ctx, client.Admin)
	var describeErr error
	bytes := 0
	for described, pieceErr := range client.ReadPieces(ctx, names) {
		describeErr = cmp.Or(describeErr, pieceErr)
		client.ReadInFlight(ctx, described, topics)
		for _, name := range names[:len(described)] {
			bytes += groups[name].fill(described[name], topics)
		}
		names = names[len(described):]
		if bytes > bytesMax {
			break
		}
	}
	for _, name := range names {
		groups[name].Error = errTooManyOffsets.Error()
	}
	return groups, len(names), errors.Join(err, describeErr)
}

// fill copies the description of a group, and returns an estimate of its memory.
func (g *Group) fill(d *groupinfo.Group, topics kadm.TopicDetails) (bytes int) {
	const memberBytes, assignedTopicBytes, assignedPartitionBytes = 500, 80, 4
	if errors.Is(d.Err, kerr.GroupIDNotFound) { // the group was just deleted, or is changing its type
		return 0
	}
	if d.Err != nil {
		g.Error = d.Err.Error()
	}
	g.Type, g.State = cmp.Or(d.Type, g.Type), cmp.Or(d.State, g.State)
	g.Protocol, g.Topology = d.Assignor, d.Topology
	g.Flow = dataflow.NewGroup(d)
	for _, m := range d.Members {
		g.Members = append(g.Members, member(m))
		bytes += memberBytes
		for _, partitions := range m.Assigned { //det:ok a sum
			bytes += assignedTopicBytes + assignedPartitionBytes*len(partitions)
		}
	}
	g.Offsets = newOffsets(func(yield func(Offset) bool) {
		for _, p := range d.Positions(topics) {
			if p.InFlight != nil { // users who may not read the topic also see the group
				p.InFlight.Order.HideKeys()
			}
			o := Offset{Topic: p.Topic, Partition: p.Partition, Committed: p.Committed, position: p}
			if p.Member != nil {
				o.Member = p.Member.ID
			}
			if !yield(o) {
				return
			}
		}
	})
	return bytes + g.Offsets.bytes()
}

// rememberFlows keeps the topics of Streams applications that have stopped since the previous poll.
func rememberFlows(groups, previous map[string]*Group) {
	for name, g := range groups { //det:ok groups are independent
		if earlier := previous[name]; earlier != nil {
			g.Flow.Remember(earlier.Flow)
		}
	}
}

func member(m groupinfo.Member) Member {
	out := Member{ID: m.ID, Client: m.ClientID, Host: strings.TrimPrefix(m.ClientHost, "/"), Protocol: m.Protocol, Tasks: m.Tasks, Assigned: map[string][]int32{}}
	if m.InstanceID != nil {
		out.Instance = *m.InstanceID
	}
	for _, t := range m.Assigned.Sorted() {
		out.Assigned[t.Topic] = t.Partitions
	}
	return out
}

func count(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprint(n, " ", many)
}
