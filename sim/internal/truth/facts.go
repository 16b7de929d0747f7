package truth

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/simhook/probe"
	"github.com/moldau/moldau/sim/internal/due"
)

// This file describes replicas and coordinators to the model of due work.

// Replica describes a node's replica without its files, and returns its log directory. The directory is
// empty if the replica is not in use.
func (l *Ledger) Replica(node int32, id probe.Partition) (log due.Log, dir string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.partitions {
		if r := p.replicaOn(node); p.Partition == id && r != nil && r.stable() {
			s := &r.state
			coordinates := id.Topic == offsetsTopic || id.Topic == transactionsTopic || id.Topic == shareStateTopic
			return due.Log{
				Offsets: due.Offsets{Start: s.Start, LastStable: s.LastStable, HighWatermark: s.HighWatermark, End: s.Next},
				Leading: s.Leading, CleanedTo: r.cleanedTo, Producers: r.idleProducers(),
				Loading: s.Leading && coordinates && r.servedBelow.Load() <= s.LeaderEpoch,
			}, s.Dir
		}
	}
	return log, ""
}

// Opened reports whether the running process of a node last had a replica open in a log directory.
func (l *Ledger) Opened(node int32, topic [16]byte, index int32, dir string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.replicasOn(node), func(r *replica) bool {
		return r.p.TopicID == topic && r.p.Index == index && r.state.Dir == dir && r.Alive()
	})
}

// idleProducers returns the producers without an open transaction that the replica had at its latest check.
func (r *replica) idleProducers() (list []due.Producer) {
	for _, got := range r.producers {
		if x := r.derived.producers[got.ID]; x != nil && got.OpenSince < 0 {
			list = append(list, due.Producer{ID: got.ID, End: x.latest.end, NewestMs: max(x.latest.timestamp, x.defining().timestamp)})
		}
	}
	return list
}

// contacts holds the requests that the group coordinators have received.
type contacts struct {
	groups  map[string]due.Requests
	members map[named]int
}

// noteContact records a request that may postpone an expiry.
func (l *Ledger) noteContact(req kmsg.Request) {
	b, _ := beatOf(req)
	who, asked := b.named, due.Requests{}
	switch req := req.(type) {
	case *kmsg.JoinGroupRequest:
		asked = due.Requests{Joins: 1, SessionMs: float64(req.SessionTimeoutMillis)}
	case *kmsg.SyncGroupRequest:
		who = named{req.Group, req.MemberID}
	case *kmsg.OffsetCommitRequest:
		who, asked.RetentionMs = named{req.Group, req.MemberID}, float64(req.RetentionTimeMillis)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	c := &l.contacts
	if c.groups == nil {
		*c = contacts{map[string]due.Requests{}, map[named]int{}}
	}
	g := c.groups[who.group]
	c.groups[who.group] = due.Requests{Joins: g.Joins + asked.Joins, SessionMs: max(g.SessionMs, asked.SessionMs), RetentionMs: max(g.RetentionMs, asked.RetentionMs)}
	c.members[who]++
}

// Coordinator is the committed state of a coordinator's partition.
type Coordinator struct {
	Node         int32
	Groups       []*due.Group
	Transactions []due.Transaction
}

// Coordinators returns the states of the coordinators whose records are all known.
func (l *Ledger) Coordinators() (list []Coordinator) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.partitions {
		r := p.replicaOn(p.newest.Leader)
		if r == nil || !r.readable() || p.unclean >= 0 || !(prefix{r.tip, r.state.Next}).covers(p.committed) {
			continue
		}
		c := &p.decided
		c.advance(p.Topic, p.committed.last())
		one := Coordinator{Node: r.Node, Groups: c.dueGroups(l)}
		for _, id := range slices.Sorted(maps.Keys(c.Transactions)) {
			x := c.Transactions[id]
			one.Transactions = append(one.Transactions, due.Transaction{
				Name:    fmt.Sprintf("the transactional ID %.40q (producer %d/%d, start %d, partitions %v)", id, x.Producer, x.Epoch, x.StartMs, x.Partitions),
				Ongoing: x.State == stateOngoing, Decided: x.State == statePrepareCommit || x.State == statePrepareAbort,
				StartMs: float64(x.StartMs), TimeoutMs: float64(x.TimeoutMs),
			})
		}
		list = append(list, one)
	}
	return list
}

// dueGroups returns the groups, sorted by ID.
func (c *coordination) dueGroups(l *Ledger) (list []*due.Group) {
	groups := map[string]*due.Group{}
	for id, g := range c.Groups { //det:ok fills a map
		groups[id] = &due.Group{Type: g.Type, Epoch: g.Epoch, Members: c.dueMembers(id, g, l)}
	}
	for key, o := range c.Offsets { //det:ok sorted below
		g := cmp.Or(groups[key.Group], &due.Group{})
		g.Offsets = append(g.Offsets, due.Offset{Topic: key.Topic, Partition: key.Partition, CommitMs: o.CommitMs, InUse: c.inUse(key, l.patterns)})
		groups[key.Group] = g
	}
	for _, id := range slices.Sorted(maps.Keys(groups)) {
		g := groups[id]
		g.ID, g.Requests = id, l.contacts.groups[id]
		slices.SortFunc(g.Offsets, func(a, b due.Offset) int {
			return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
		})
		list = append(list, g)
	}
	return list
}

// inUse reports whether an offset is exempt from expiry (KIP-211, KIP-496).
func (c *coordination) inUse(key probe.OffsetKey, compiled patterns) bool {
	for pending := range c.written { //det:ok any match
		if pending.Group == key.Group && pending.Topic == key.Topic && pending.Partition == key.Partition {
			return true
		}
	}
	g, traits := c.Groups[key.Group], c.traits[key.Group]
	for id := range g.Members { //det:ok any match
		if g.Type == consumerGroup && compiled.match(c.details[named{key.Group, id}].pattern, key.Topic) {
			return true
		}
	}
	notConsumers := g.Type == classicGroup && traits.protocolType != consumerGroup
	return len(g.Members) > 0 && (notConsumers || subscribes(g, key.Topic) || slices.Contains(traits.sources, key.Topic))
}

func (c *coordination) dueMembers(group string, g probe.Group, l *Ledger) (list []due.Member) {
	for _, id := range slices.Sorted(maps.Keys(g.Members)) {
		m, more := g.Members[id], c.details[named{group, id}]
		one := due.Member{ID: id, Epoch: m.Epoch, Contacts: l.contacts.members[named{group, id}], RebalanceMs: float64(more.rebalanceMs)}
		if g.Type == consumerGroup || g.Type == shareGroup {
			one.Topics = strings.Split(m.Subscription, ",")
		}
		for _, p := range l.partitions {
			if g.Type == consumerGroup && l.patterns.match(more.pattern, p.Topic) {
				one.Topics = append(one.Topics, p.Topic)
			}
		}
		one.Assigned, one.Revoking = duePartitions(m.Assigned), duePartitions(m.Revoking)
		list = append(list, one)
	}
	return list
}

func duePartitions(partitions []probe.Partition) (list []due.Partition) {
	for _, p := range partitions {
		list = append(list, due.Partition{Topic: p.TopicID, Index: p.Index})
	}
	return list
}
