package streams_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/coordinator/group"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

type (
	heartbeat = kmsg.StreamsGroupHeartbeatRequest
	response  = kmsg.StreamsGroupHeartbeatResponse
)

// cluster implements the methods of coord.Cluster that streams groups use.
type cluster struct {
	coord.Cluster
	topics   map[string]int
	settings config.Group
	version  int16 // streams.version
}

func (c *cluster) ID(name string) (kafka.UUID, bool)  { return kafka.UUID{name[0]}, c.topics[name] > 0 }
func (c *cluster) Partitions(name string) int         { return c.topics[name] }
func (c *cluster) Racks(string, int32) []string       { return nil }
func (c *cluster) Feature(string) int16               { return c.version }
func (c *cluster) GroupSettings(string) *config.Group { return &c.settings }

// world is a coordinator with its log.
type world struct {
	t       testing.TB
	m       *group.Machine
	cluster *cluster
	now     coord.Times
	log     []coord.Record
}

func newWorld(t testing.TB, properties config.Map) *world {
	w := &world{t: t, now: coord.Times{Wall: 1}, cluster: &cluster{
		topics: map[string]int{"in": 3, "log": 3}, version: 1,
		settings: config.ResolveGroup(config.Layers{Group: properties, Static: config.Map{
			"group.streams.initial.rebalance.delay.ms": "0", "group.streams.assignment.interval.ms": "0",
		}}),
	}}
	return w.load(nil)
}

// load returns a world whose coordinator has loaded the records.
func (w *world) load(log []coord.Record) *world {
	next := *w
	var err error
	if next.m, err = group.New(group.DefaultConfig()); err != nil {
		w.t.Fatal(err)
	}
	next.m.SetMaxMessageBytes(1 << 20)
	for i, rec := range log {
		if err := next.m.Replay(rec, int64(i)); err != nil {
			w.t.Fatal(err)
		}
	}
	next.log = slices.Clone(log)
	next.m.Loaded(w.now, w.cluster)
	return &next
}

// compacted returns the last record of each key.
func compacted(log []coord.Record) (out []coord.Record) {
	last := map[string]int{}
	for i, rec := range log {
		last[string(rec.Key)] = i
	}
	for i, rec := range log {
		if last[string(rec.Key)] == i {
			out = append(out, rec)
		}
	}
	return out
}

func (w *world) call(req kmsg.Request) kmsg.Response {
	out := w.m.Handle(w.now, w.cluster, coord.Request{Body: req, ClientID: "client", ClientHost: "/host"})
	w.log = append(w.log, out.Records...)
	return slices.Concat(out.Immediate, out.Replies)[0].Response
}

func (w *world) sleep(d time.Duration) {
	w.now.Mono, w.now.Wall = w.now.Mono.Add(d), w.now.Wall+d.Milliseconds()
	w.log = append(w.log, w.m.Tick(w.now, w.cluster).Records...)
}

func (w *world) describe() kmsg.StreamsGroupDescribeResponseGroup {
	return w.call(&kmsg.StreamsGroupDescribeRequest{Version: 1, Groups: []string{"g"}, IncludeTopologyDescription: true}).(*kmsg.StreamsGroupDescribeResponse).Groups[0]
}

// thread is a member that adopts each assignment immediately.
type thread struct {
	id   string
	last response
	edit func(*heartbeat)
}

func (w *world) beat(m *thread) *response {
	r := &heartbeat{Version: 1, Group: "g", MemberID: m.id, MemberEpoch: m.last.MemberEpoch, RebalanceTimeoutMillis: -1, EndpointInformationEpoch: m.last.EndpointInformationEpoch}
	none := []kmsg.TaskIDs{}
	r.ActiveTasks, r.StandbyTasks, r.WarmupTasks = append(none, m.last.ActiveTasks...), append(none, m.last.StandbyTasks...), append(none, m.last.WarmupTasks...)
	if r.MemberEpoch == 0 {
		r.RebalanceTimeoutMillis, r.ProcessID = 20_000, new(m.id[:1])
		r.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{"in"}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: "log"}}},
		}}
	}
	if m.edit != nil {
		m.edit(r)
	}
	resp := w.call(r).(*response)
	switch {
	case resp.ErrorCode != 0 || resp.MemberEpoch < 0:
		m.last = response{}
	case resp.ActiveTasks != nil:
		m.last = *resp
	default:
		m.last.MemberEpoch, m.last.EndpointInformationEpoch = resp.MemberEpoch, resp.EndpointInformationEpoch
	}
	return resp
}

func (w *world) rounds(n int, members ...*thread) {
	for range n {
		for _, m := range members {
			w.beat(m)
		}
	}
}

func count(list []kmsg.TaskIDs) (n int) {
	for _, t := range list {
		n += len(t.Partitions)
	}
	return n
}

// The log, compacted or not, always restores the state that the coordinator has in memory.
func TestLogRestoresState(t *testing.T) {
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 0))
		w := newWorld(t, config.Map{"streams.num.standby.replicas": fmt.Sprint(seed % 3)})
		members := []*thread{{id: "a1"}, {id: "a2"}, {id: "b1"}, {id: "c1"}}
		for step := range 80 {
			m, leave := members[r.IntN(len(members))], r.IntN(8) == 0
			if m.id[0] == 'c' && m.last.MemberEpoch == 0 {
				m.id = fmt.Sprint("c", step)
			}
			m.edit = func(h *heartbeat) {
				if leave && h.MemberEpoch > 0 {
					h.MemberEpoch = -1
				}
				if m.id[0] == 'c' {
					h.InstanceID, h.RackID, h.UserEndpoint = new("static"), new("rack"), &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: "c", Port: 65000}
					h.ClientTags = []kmsg.StreamsGroupHeartbeatRequestClientTag{{Key: "zone", Value: "east"}}
					if h.MemberEpoch == -1 {
						h.MemberEpoch = -2
					}
				}
			}
			w.beat(m)
			w.sleep(time.Duration(r.IntN(8)) * time.Second)
			want := w.load(w.log).describe()
			live := w.describe()
			live.Topology = want.Topology // a loaded group has not looked at its topics yet
			if !reflect.DeepEqual(live, want) || !reflect.DeepEqual(w.load(compacted(w.log)).describe(), want) {
				t.Fatalf("seed %d, step %d: the log restores\n%+v\ninstead of\n%+v", seed, step, want, live)
			}
			if r.IntN(10) == 0 {
				w = w.load(compacted(w.log))
			}
		}
		w.sleep(time.Minute)
		w.call(&kmsg.DeleteGroupsRequest{Groups: []string{"g"}})
		if i := slices.IndexFunc(compacted(w.log), func(rec coord.Record) bool { return rec.Value != nil }); i >= 0 || w.load(w.log).describe().ErrorCode == 0 {
			t.Fatalf("seed %d: the deleted group still has record %d", seed, i)
		}
	}
}

func TestMemberThatKeepsRevokedTasksIsRemoved(t *testing.T) {
	w, a, b := newWorld(t, nil), &thread{id: "a"}, &thread{id: "b"}
	all := w.beat(a).ActiveTasks
	a.edit = func(h *heartbeat) { h.ActiveTasks = all }
	w.rounds(2, b, a)
	w = w.load(w.log) // the timeout also applies after a failover
	w.sleep(19 * time.Second)
	if w.rounds(1, a, b); count(b.last.ActiveTasks) != 0 {
		t.Fatalf("b has %v while a still runs all tasks", b.last.ActiveTasks)
	}
	w.sleep(time.Second)
	if code := kafka.ErrorCode(w.beat(a).ErrorCode); code != kafka.ErrUnknownMemberID || count(w.beat(b).ActiveTasks) != 3 {
		t.Errorf("after the rebalance timeout, a gets %v and b has %v", code, b.last.ActiveTasks)
	}
}

func TestWarmup(t *testing.T) {
	for name, finish := range map[string]func(w *world, offset *int64, members ...*thread){
		"caught up": func(_ *world, offset *int64, _ ...*thread) { *offset = 90_000 },
		"no reported lag": func(w *world, offset *int64, members ...*thread) {
			*offset = -1
			for range 4 {
				w.sleep(30 * time.Second)
				w.rounds(1, members...)
			}
		},
		"disabled": func(w *world, _ *int64, _ ...*thread) { w.cluster.settings.Streams.WarmupReplicas = 0 },
	} {
		w, a, offset := newWorld(t, nil), &thread{id: "a"}, int64(89_999)
		b := &thread{id: "b", edit: func(h *heartbeat) {
			h.TaskOffsets = []kmsg.TaskOffset{{SubtopologyID: "0", Partition: 2, Offset: offset}}
			h.TaskEndOffsets = []kmsg.TaskOffset{{SubtopologyID: "0", Partition: 2, Offset: 100_000}}
		}}
		if w.rounds(4, a, b); count(a.last.ActiveTasks) != 3 || count(b.last.WarmupTasks) != 1 {
			t.Fatalf("%s: before the warm-up ends: %+v", name, w.describe().Members)
		}
		finish(w, &offset, a, b)
		if w.rounds(4, a, b); count(a.last.ActiveTasks) != 2 || count(b.last.ActiveTasks) != 1 || count(b.last.WarmupTasks) != 0 {
			t.Errorf("%s: after the warm-up: %+v", name, w.describe().Members)
		}
	}
}

func TestCommitWithOlderEpoch(t *testing.T) {
	w, a, b := newWorld(t, nil), &thread{id: "a"}, &thread{id: "b"}
	first := w.beat(a).MemberEpoch
	w.rounds(3, b, a)
	commit := func(m *thread, epoch, partition int32) kafka.ErrorCode {
		return kafka.ErrorCode(w.call(&kmsg.OffsetCommitRequest{Version: 9, Group: "g", MemberID: m.id, Generation: epoch, Topics: []kmsg.OffsetCommitRequestTopic{
			{Topic: "in", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: partition}}},
		}}).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
	}
	w = w.load(w.log)
	got := []kafka.ErrorCode{commit(a, first, 0), commit(a, first, 2), commit(b, first, 2), commit(b, b.last.MemberEpoch, 2), commit(a, 99, 0)}
	if want := []kafka.ErrorCode{kafka.ErrNone, kafka.ErrStaleMemberEpoch, kafka.ErrStaleMemberEpoch, kafka.ErrNone, kafka.ErrStaleMemberEpoch}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestTopicChangesReachTheGroup(t *testing.T) {
	w, a := newWorld(t, nil), &thread{id: "a"}
	for _, step := range []struct {
		in, log, tasks int
		state          string
	}{{3, 3, 3, "Stable"}, {4, 3, 0, "NotReady"}, {4, 4, 4, "Stable"}, {0, 4, 0, "NotReady"}} {
		w.cluster.topics = map[string]int{"in": step.in, "log": step.log}
		w.m.Changed([]string{"in", "log"})
		if w.rounds(2, a); count(a.last.ActiveTasks) != step.tasks || w.describe().State != step.state {
			t.Errorf("%+v: the member has %v in state %s", step, a.last.ActiveTasks, w.describe().State)
		}
	}
}

// A member learns the endpoints again after a member has left and after a failover.
func TestEndpointsStayCurrent(t *testing.T) {
	w := newWorld(t, nil)
	serving := func(id string) *thread {
		return &thread{id: id, edit: func(h *heartbeat) { h.UserEndpoint = &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: id} }}
	}
	a, b := &thread{id: "a"}, serving("b")
	if w.rounds(4, a, b); w.beat(a).PartitionsByUserEndpoint != nil {
		t.Fatal("unchanged endpoints are sent again")
	}
	a.last.EndpointInformationEpoch = 0
	if w = w.load(w.log); len(w.beat(a).PartitionsByUserEndpoint) != 1 {
		t.Error("the new coordinator does not send the endpoints")
	}
	b.edit = func(h *heartbeat) { h.MemberEpoch = -1 }
	w.beat(b)
	if got := w.beat(a).PartitionsByUserEndpoint; got == nil || len(got) != 0 {
		t.Errorf("after b has left, the endpoints are %v", got)
	}
}

func TestTopologyDescription(t *testing.T) {
	for _, size := range []int{1, 100} {
		w, a := newWorld(t, nil), &thread{id: "a"}
		if !w.beat(a).TopologyDescriptionRequired || w.beat(a).TopologyDescriptionRequired {
			t.Fatal("the description must be requested once")
		}
		nodes := slices.Repeat([]kmsg.TopologyDescriptionNode{{Name: strings.Repeat("n", 20_000), NodeType: 1}}, size)
		code := w.call(&kmsg.StreamsGroupTopologyDescriptionUpdateRequest{Group: "g", MemberID: "a", TopologyDescription: kmsg.TopologyDescription{
			Subtopologies: []kmsg.TopologyDescriptionSubtopology{{Nodes: nodes}},
		}}).(*kmsg.StreamsGroupTopologyDescriptionUpdateResponse).ErrorCode
		w = w.load(compacted(w.log))
		stored := w.describe().TopologyDescription
		if fits := size == 1; (code == 0) != fits || (stored != nil) != fits || fits && stored.Subtopologies[0].Nodes[0].Name != nodes[0].Name {
			t.Errorf("%d nodes: error %d, stored: %v", size, code, stored != nil)
		}
		if w.beat(a).TopologyDescriptionRequired {
			t.Errorf("%d nodes: the description is requested again", size)
		}
	}
}

// A heartbeat that is rejected leaves no group and no record.
func TestOversizedHeartbeats(t *testing.T) {
	for want, edit := range map[kafka.ErrorCode]func(*heartbeat){
		kafka.ErrInvalidRequest: func(h *heartbeat) { h.RackID = new(strings.Repeat("r", 200_000)) },
		kafka.ErrStreamsInvalidTopology: func(h *heartbeat) {
			h.Topology.Subtopologies[0].StateChangelogTopics[0].Configs = []kmsg.TopicInfoConfig{{Value: strings.Repeat("v", 2<<20)}}
		},
	} {
		w := newWorld(t, nil)
		if got := kafka.ErrorCode(w.beat(&thread{id: "a", edit: edit}).ErrorCode); got != want || len(w.log) > 0 || w.describe().ErrorCode == 0 {
			t.Errorf("got %v and %d records, want %v", got, len(w.log), want)
		}
	}
}

// No record, however damaged, makes the coordinator panic during the load or afterwards.
func FuzzReplay(f *testing.F) {
	w := newWorld(f, config.Map{"streams.num.standby.replicas": "1"})
	w.rounds(2, &thread{id: "a"}, &thread{id: "b"})
	for _, rec := range w.log {
		f.Add(rec.Key, rec.Value, false)
		f.Add(rec.Key, rec.Value[:len(rec.Value)/2], false)
		f.Add(rec.Key, []byte{}, true)
	}
	f.Fuzz(func(t *testing.T, key, value []byte, tombstone bool) {
		if tombstone {
			value = nil
		}
		damaged := newWorld(t, nil)
		for _, rec := range append(slices.Clone(w.log), coord.Record{Key: key, Value: value}) {
			_ = damaged.m.Replay(rec, 0) // the load skips an unreadable record
		}
		damaged.m.Loaded(damaged.now, damaged.cluster)
		damaged.describe()
		damaged.rounds(2, &thread{id: "a", last: response{MemberEpoch: 2}}, &thread{id: "c"})
		damaged.sleep(time.Hour)
	})
}
