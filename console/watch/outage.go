package watch

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// errNoCoordinator is the error of a group that no broker has listed during an outage.
var errNoCoordinator = errors.New("coordinator unavailable")

// Down returns the brokers that are fenced or do not respond.
func (p *Picture) Down() []Node {
	return slices.DeleteFunc(slices.Clone(p.Nodes), func(n Node) bool { return n.Down == "" })
}

// Degraded reports whether requests may fail or hang because nodes are down.
func (p *Picture) Degraded() bool { return p.Stale || p.NoQuorum || len(p.Down()) > 0 }

// Unavailable reports whether some requests can have no response until nodes return. With a quorum and a leader for
// each partition, the other brokers take the place of those that are down.
func (p *Picture) Unavailable() bool {
	if p.Stale || p.NoQuorum {
		return true
	}
	for _, t := range p.Topics { //det:ok a disjunction
		if t.Offline > 0 {
			return true
		}
	}
	return 2*len(p.Down()) > len(p.Nodes) // the probes know that before the next poll does
}

// readMetadata repeats the request for each broker that is down, because kadm tries only four of them.
func (w *Watcher) readMetadata(ctx context.Context) (kadm.Metadata, error) {
	meta, err := w.admin.Metadata(ctx)
	down := len(w.downBrokers())
	for try := 0; err != nil && try < down && down < len(w.members); try++ {
		meta, err = w.admin.Metadata(ctx)
	}
	return meta, err
}

// readMembers returns the registered brokers. Metadata omits the fenced ones.
func (w *Watcher) readMembers(ctx context.Context, meta *kadm.Metadata) []Node {
	members := map[int32]Node{}
	add := func(id int32, host string, port int32, rack *string) {
		n := Node{ID: id, Host: host, Port: port, fenced: !slices.Contains(meta.Brokers.NodeIDs(), id)}
		if rack != nil {
			n.Rack = *rack
		}
		members[id] = n
	}
	registered, complete := w.readRegistered(ctx)
	for _, b := range registered {
		add(b.NodeID, b.Host, b.Port, b.Rack)
	}
	for _, n := range w.members {
		if !complete && hasReplicas(meta, n.ID) {
			add(n.ID, n.Host, n.Port, &n.Rack)
		}
	}
	for _, b := range meta.Brokers {
		add(b.NodeID, b.Host, b.Port, b.Rack)
	}
	return slices.SortedFunc(maps.Values(members), func(a, b Node) int { return int(a.ID - b.ID) })
}

// readRegistered lists the brokers, and reports whether the list includes the fenced ones (KIP-1073).
func (w *Watcher) readRegistered(ctx context.Context) ([]kmsg.DescribeClusterResponseBroker, bool) {
	if w.raw == nil {
		return nil, false
	}
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	resp, err := req.RequestWith(ctx, w.raw)
	if err != nil || resp.ErrorCode != 0 {
		return nil, false
	}
	return resp.Brokers, resp.Version >= 2
}

func hasReplicas(meta *kadm.Metadata, broker int32) (found bool) {
	meta.Topics.EachPartition(func(p kadm.PartitionDetail) { found = found || slices.Contains(p.Replicas, broker) })
	return found
}

func (w *Watcher) downBrokers() map[int32]bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.markDown(w.members)
	down := map[int32]bool{}
	for _, n := range w.members {
		if n.Down != "" {
			down[n.ID] = true
		}
	}
	return down
}

// hasReturnedBroker reports whether a broker that the previous snapshot lacked, or showed as down, is in service.
func (w *Watcher) hasReturnedBroker() bool {
	p := w.Picture()
	return len(w.members)-len(w.downBrokers()) > len(p.Nodes)-len(p.Down())
}

// withoutBrokers removes brokers from the leaders and the ISRs, as a controller would have done.
func withoutBrokers(topics kadm.TopicDetails, down map[int32]bool) {
	topics.EachPartition(func(p kadm.PartitionDetail) {
		p.ISR = slices.DeleteFunc(slices.Clone(p.ISR), func(id int32) bool { return down[id] })
		if down[p.Leader] {
			p.Leader = -1
		}
		topics[p.Topic].Partitions[p.Partition] = p
	})
}

// hasOfflineCoordinators reports whether some groups have no coordinator that could list them.
func hasOfflineCoordinators(meta *kadm.Metadata) bool {
	offline := func(p kadm.PartitionDetail) bool { return p.Leader < 0 }
	return slices.ContainsFunc(meta.Topics["__consumer_offsets"].Partitions.Sorted(), offline)
}

// keepGroups adds the groups that an incomplete list has omitted, with their last known offsets.
func keepGroups(groups, previous map[string]*Group) {
	for name, old := range previous { //det:ok groups are independent
		g := groups[name]
		if g == nil || (g.Error != "" && g.Error != errTooManyOffsets.Error()) {
			kept := &Group{Name: name, State: "Unknown", Type: old.Type, Offsets: old.Offsets, Flow: old.Flow}
			kept.Error, kept.Flow.Error = errNoCoordinator.Error(), errNoCoordinator.Error()
			groups[name] = kept
		}
	}
}
