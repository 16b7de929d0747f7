package watch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/admin/groupinfo"
	"github.com/moldau/moldau/internal/admin/tierinfo"
)

// sizes holds the sizes reported by the log directories.
type sizes struct {
	topics  map[string]int64                     // summed over all replicas
	leaders map[string]map[int32]map[int32]int64 // by topic, partition and node
	nodes   map[int32][]Dir
	tiers   tierinfo.State
}

// tier returns the state of a tiered partition, or nil.
func (s *sizes) tier(topic string, partition, leader int32) *Tier {
	replica, ok := s.tiers.Replicas[tierinfo.Key{Topic: topic, Partition: partition, Broker: leader}]
	i := slices.IndexFunc(s.tiers.Brokers, func(b tierinfo.Broker) bool { return b.ID == leader })
	if !ok || i < 0 {
		return nil
	}
	return &Tier{Replica: replica, Leader: s.tiers.Brokers[i]}
}

func readSizes(ctx context.Context, admin *kadm.Client, raw *kgo.Client) sizes {
	s := sizes{topics: map[string]int64{}, leaders: map[string]map[int32]map[int32]int64{}, nodes: map[int32][]Dir{}}
	all, _ := admin.DescribeAllLogDirs(ctx, nil) // brokers that do not respond are shown as unknown
	if raw != nil {
		s.tiers, _ = tierinfo.Read(ctx, raw)
	}
	for _, dir := range all.Sorted() {
		d := Dir{Path: dir.Dir, Bytes: dir.Size(), Total: dir.TotalBytes, Free: dir.UsableBytes}
		if dir.Err != nil {
			d.Error = dir.Err.Error()
		}
		s.nodes[dir.Broker] = append(s.nodes[dir.Broker], d)
		for _, p := range dir.Topics.Sorted() {
			s.topics[p.Topic] += p.Size
			if s.leaders[p.Topic] == nil {
				s.leaders[p.Topic] = map[int32]map[int32]int64{}
			}
			if s.leaders[p.Topic][p.Partition] == nil {
				s.leaders[p.Topic][p.Partition] = map[int32]int64{}
			}
			s.leaders[p.Topic][p.Partition][p.Broker] = p.Size
		}
	}
	return s
}

// nodes returns the brokers with their replica counts and sizes.
func (w *Watcher) nodes(meta *kadm.Metadata, p *Picture) []Node {
	at := map[int32]int{}
	var nodes []Node
	for _, b := range meta.Brokers {
		n := Node{ID: b.NodeID, Host: b.Host, Port: b.Port, Bytes: -1, Total: -1, Free: -1}
		if b.Rack != nil {
			n.Rack = *b.Rack
		}
		var wrong []string
		if dirs, ok := w.sizes.nodes[n.ID]; ok {
			n.Dirs, n.Bytes = dirs, 0
			for _, d := range dirs {
				n.Bytes += d.Bytes
				if d.Total >= 0 {
					n.Total, n.Free = max(n.Total, 0)+d.Total, max(n.Free, 0)+d.Free
				}
				if d.Error != "" {
					wrong = append(wrong, d.Path+": "+d.Error)
				}
			}
			add(w.node, n.ID, p.At, float64(n.Bytes), pointsMax)
			n.BytesAt = w.node[n.ID].Since(0)
		}
		n.Trouble = strings.Join(wrong, "; ")
		nodes = append(nodes, n)
	}
	slices.SortFunc(nodes, func(a, b Node) int { return int(a.ID - b.ID) })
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
			names = append(names, g.Group)
		}
	}
	return groups, names, err
}

// readGroups reads all consumer groups with their members and offsets.
func readGroups(ctx context.Context, client groupinfo.Client) (map[string]*Group, error) {
	groups, names, err := listGroups(ctx, client.Admin)
	if len(names) == 0 {
		return groups, err
	}
	described, describeErr := client.Describe(ctx, names...)
	client.ReadOffsets(ctx, described)
	for name, g := range groups { //det:ok groups are independent
		d := described[name]
		if errors.Is(d.Err, kerr.GroupIDNotFound) { // the group was just deleted, or is changing its type
			continue
		}
		if d.Err != nil {
			g.Error = d.Err.Error()
		}
		g.Type, g.State, g.Protocol = d.Type, cmp.Or(d.State, g.State), d.Assignor
		for _, m := range d.Members {
			g.Members = append(g.Members, member(m))
		}
		for _, o := range d.Offsets.Sorted() {
			if o.Err == nil && o.At >= 0 {
				offset := Offset{Topic: o.Topic, Partition: o.Partition, Committed: o.At, Member: assignee(g.Members, o.Topic, o.Partition)}
				offset.incomplete, offset.shared = d.Incomplete(o.Topic, o.Partition)
				g.Offsets = append(g.Offsets, offset)
			}
		}
		g.addUnread()
	}
	return groups, errors.Join(err, describeErr)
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

// addUnread adds the assigned partitions that have no committed offset.
func (g *Group) addUnread() {
	known := map[topicPartition]bool{}
	for _, o := range g.Offsets {
		known[topicPartition{o.Topic, o.Partition}] = true
	}
	for _, m := range g.Members {
		for topic, partitions := range m.Assigned { //det:ok sorted below
			for _, partition := range partitions {
				if !known[topicPartition{topic, partition}] {
					g.Offsets = append(g.Offsets, Offset{Topic: topic, Partition: partition, Committed: -1, Member: m.ID})
				}
			}
		}
	}
	slices.SortFunc(g.Offsets, func(a, b Offset) int {
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
}

// assignee returns the member to which a partition is assigned, or "" if there is none.
func assignee(members []Member, topic string, partition int32) string {
	for _, m := range members {
		if slices.Contains(m.Assigned[topic], partition) {
			return m.ID
		}
	}
	return ""
}

func count(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprint(n, " ", many)
}
