package admin

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/client/admin/groupinfo"
)

// lookupsMax limits the searches for a first unread record in one call, because each reads a batch.
const lookupsMax = 500

// logs describes the partitions that groups consume.
type logs struct {
	topics kadm.TopicDetails
	// A partition whose leader did not respond is missing from starts and ends, or has an error.
	starts, ends kadm.ListedOffsets
	unread       map[groupinfo.Location]int64 // the results of groupinfo.FirstUnread
}

// readLogs reads what the lag of the groups depends on, and adds their in-flight records.
func (c *Client) readLogs(ctx context.Context, groups groupinfo.Groups) (l logs, err error) {
	var names []string
	for _, g := range groups { //det:ok sorted below
		names = append(names, g.Topics()...)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	if len(names) == 0 {
		return l, nil // an empty list would mean all topics
	}
	list := func(request func(context.Context, ...string) (kadm.ListedOffsets, error)) (kadm.ListedOffsets, error) {
		listed, err := request(ctx, names...)
		if _, partial := errors.AsType[*kadm.ShardErrors](err); partial {
			return listed, nil
		}
		return listed, err
	}
	l.topics, err = c.adm.ListTopics(kadm.WithAuthorizedOps(ctx), names...)
	if err == nil {
		l.starts, err = list(c.adm.ListStartOffsets)
	}
	if err == nil {
		l.ends, err = list(c.adm.ListEndOffsets)
	}
	if err != nil {
		return l, err
	}
	ctx, cancel := context.WithTimeout(ctx, BrokerTimeout(c.timeout))
	defer cancel()
	groupinfo.Client{Admin: c.adm, Raw: c.raw}.ReadInFlight(ctx, groups, l.topics)
	l.unread = c.findUnread(ctx, l.lookups(groups))
	return l, nil
}

// rangeOf returns the start and end offsets of a position's partition.
func (l *logs) rangeOf(p groupinfo.Position) (start, end int64, err error) {
	if s, ok := l.starts.Lookup(p.Topic, p.Partition); ok && s.Err == nil {
		start = s.Offset
	}
	e, ok := l.ends.Lookup(p.Topic, p.Partition)
	if !ok {
		return 0, 0, cmp.Or[error](l.topics[p.Topic].Err, kerr.LeaderNotAvailable)
	}
	return start, e.Offset, e.Err
}

func (l *logs) next(p groupinfo.Position, start int64) groupinfo.Location {
	t := l.topics[p.Topic]
	return groupinfo.Location{Topic: p.Topic, ID: t.ID, Leader: t.Partitions[p.Partition].Leader, Partition: p.Partition, Offset: p.Next(start)}
}

// lookups returns the locations at which lagging groups continue. It prefers small lags, which markers
// distort most. It omits the topics that the caller may not read, so that the audit log gets no denials.
func (l *logs) lookups(groups groupinfo.Groups) []groupinfo.Location {
	lags := map[groupinfo.Location]int64{}
	for _, g := range groups { //det:ok sorted below
		for _, p := range g.Positions(l.topics) {
			start, end, err := l.rangeOf(p)
			lag := p.Lag(start, end, 0)
			if err == nil && lag > 0 && !p.Counted() && slices.Contains(l.topics[p.Topic].AuthorizedOperations, kadm.OpRead) {
				lags[l.next(p, start)] = lag
			}
		}
	}
	list := slices.SortedFunc(maps.Keys(lags), func(a, b groupinfo.Location) int {
		return cmp.Or(cmp.Compare(lags[a], lags[b]), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return list[:min(len(list), lookupsMax)]
}

// findUnread asks the leaders concurrently. After a failed lookup, the lag remains an upper bound.
func (c *Client) findUnread(ctx context.Context, list []groupinfo.Location) map[groupinfo.Location]int64 {
	byLeader := map[int32][]groupinfo.Location{}
	for _, at := range list {
		byLeader[at.Leader] = append(byLeader[at.Leader], at)
	}
	var all sync.WaitGroup
	var mu sync.Mutex
	found := map[groupinfo.Location]int64{}
	for _, locations := range byLeader { //det:ok leaders are independent
		all.Go(func() {
			for _, at := range locations {
				unread, err := groupinfo.FirstUnread(ctx, c.raw, at)
				if err != nil && codeName(err) == "" { // the leader is unreachable
					return
				}
				mu.Lock()
				found[at] = unread.Offset
				mu.Unlock()
			}
		})
	}
	all.Wait()
	return found
}

func (l *logs) offset(p groupinfo.Position) GroupOffset {
	start, end, err := l.rangeOf(p)
	o := GroupOffset{Topic: p.Topic, Partition: p.Partition, InFlight: p.InFlight, Error: codeName(cmp.Or(p.Err, err))}
	if p.Committed >= 0 {
		o.CommittedOffset = &p.Committed
	}
	if p.Member != nil {
		o.MemberID, o.ClientID = p.Member.ID, p.Member.ClientID
	}
	if err == nil {
		o.LogEndOffset = &end
	}
	if err == nil && p.Err == nil {
		o.Lag = new(p.Lag(start, end, l.unread[l.next(p, start)]))
	}
	return o
}

// groupWithLag combines a described group with the state of its partitions.
func groupWithLag(g *groupinfo.Group, l *logs) Group {
	out := Group{
		Group: g.Name, State: g.State, ProtocolType: g.ProtocolType, Protocol: g.Assignor, Coordinator: g.Coordinator,
		Type: g.Type, Epoch: g.Epoch, Topology: g.Topology, Lag: new(int64), Members: []Member{}, Offsets: []GroupOffset{},
	}
	for _, p := range g.Positions(l.topics) {
		o := l.offset(p)
		out.Offsets = append(out.Offsets, o)
		if o.Lag == nil {
			out.Lag = nil
		} else if out.Lag != nil {
			*out.Lag += *o.Lag
		}
	}
	for _, m := range g.Members {
		member := Member{
			MemberID: m.ID, InstanceID: m.InstanceID, ClientID: m.ClientID, ClientHost: m.ClientHost,
			Partitions: size(m.Assigned), Protocol: m.Protocol, Tasks: m.Tasks,
		}
		if m.Target != nil {
			member.TargetPartitions = new(size(m.Target))
		}
		out.Members = append(out.Members, member)
	}
	slices.SortFunc(out.Members, func(a, b Member) int { return cmp.Compare(a.MemberID, b.MemberID) })
	return out
}

func size(set kadm.TopicsSet) (n int) {
	set.Each(func(string, int32) { n++ })
	return n
}
