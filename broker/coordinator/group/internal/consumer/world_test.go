package consumer_test

import (
	"encoding/binary"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/coordinator/group"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/coord"
)

type heartbeat = kmsg.ConsumerGroupHeartbeatRequest

// failer is the part of testing.T that rapid.T also has.
type failer interface {
	Helper()
	Fatalf(format string, args ...any)
}

// world is a coordinator of the group "g" with an in-memory log, a manual clock and a fake cluster.
type world struct {
	t        failer
	machine  *group.Machine
	batches  [][]coord.Record
	now      coord.Times
	token    coord.Token
	replies  map[coord.Token]kmsg.Response
	caller   coord.Caller
	settings config.Group
	topics   map[string]int // partition counts
	// initialDelay delays the first rebalance of a classic group, from the next reload on.
	initialDelay time.Duration
}

const maxMessageBytes = 1048588

// newWorld returns a world with the topic "t" of four partitions and the given NAME=VALUE properties.
func newWorld(t failer, properties ...string) *world {
	static := config.Map{"group.consumer.assignment.interval.ms": "0"}
	for _, p := range properties {
		name, value, _ := strings.Cut(p, "=")
		static[name] = value
	}
	w := &world{
		t: t, now: coord.Times{Wall: 1e12}, replies: map[coord.Token]kmsg.Response{}, topics: map[string]int{"t": 4},
		settings: config.ResolveGroup(config.Layers{Static: static}),
	}
	w.reload()
	return w
}

func topicID(name string) (id kafka.UUID) {
	copy(id[:], name)
	return id
}

func (w *world) Name(id kafka.UUID) (string, bool) {
	name := strings.TrimRight(string(id[:]), "\x00")
	return name, w.topics[name] > 0
}

func (w *world) ID(name string) (kafka.UUID, bool)  { return topicID(name), w.topics[name] > 0 }
func (w *world) Partitions(name string) int         { return w.topics[name] }
func (w *world) Keeps(string, string) int32         { return 0 }
func (w *world) Leader(string, int32) int32         { return 0 }
func (w *world) Racks(string, int32) []string       { return nil }
func (w *world) GroupSettings(string) *config.Group { return &w.settings }
func (w *world) Feature(string) int16               { return 1 }
func (w *world) TopicNames() iter.Seq[string] {
	return slices.Values(slices.Sorted(maps.Keys(w.topics)))
}

// setTopic creates or grows a topic, or deletes it if partitions is 0.
func (w *world) setTopic(name string, partitions int) {
	if w.topics[name] = partitions; partitions == 0 {
		delete(w.topics, name)
		w.machine.Deleted([]metaimage.TopicRef{{Name: name, ID: topicID(name)}})
		return
	}
	w.machine.Changed([]string{name})
}

// reload replaces the coordinator with a new one that loads the log.
func (w *world) reload() {
	cfg := group.DefaultConfig()
	cfg.InitialRebalanceDelay = w.initialDelay
	w.machine, _ = group.New(cfg)
	w.machine.SetMaxMessageBytes(maxMessageBytes)
	for i, rec := range slices.Concat(w.batches...) {
		if err := w.machine.Replay(rec, int64(i)); err != nil {
			w.t.Fatalf("%v", err)
		}
	}
	w.machine.Loaded(w.now, w)
}

// compact keeps only the last record of each key, and no tombstones.
func (w *world) compact() {
	var kept []coord.Record
	seen := map[string]bool{}
	for _, rec := range slices.Backward(slices.Concat(w.batches...)) {
		if !seen[string(rec.Key)] && rec.Value != nil {
			kept = append(kept, rec)
		}
		seen[string(rec.Key)] = true
	}
	slices.Reverse(kept)
	w.batches = [][]coord.Record{kept}
}

func (w *world) apply(out coord.Outcome) {
	from := 0
	for _, to := range append(out.Splits, len(out.Records)) {
		if size := coord.BatchSize(out.Records[from:to]); size > maxMessageBytes {
			w.t.Fatalf("a batch has %d bytes", size)
		}
		if to > from {
			w.batches = append(w.batches, out.Records[from:to])
		}
		from = to
	}
	for _, r := range append(out.Immediate, out.Replies...) {
		w.replies[r.Token] = r.Response
	}
}

// send handles a request at its highest version. It returns nil if the response is not ready.
func (w *world) send(body kmsg.Request) kmsg.Response { return w.sendVersion(body.MaxVersion(), body) }

func (w *world) sendVersion(version int16, body kmsg.Request) kmsg.Response {
	w.token++
	body.SetVersion(version)
	req := coord.Request{Token: w.token, Body: body, ClientID: "c", Caller: w.caller}
	binary.BigEndian.PutUint64(req.Random[:], uint64(w.token))
	w.apply(w.machine.Handle(w.now, w, req))
	w.pass(0)
	defer delete(w.replies, w.token)
	return w.replies[w.token]
}

// pass advances the clocks, stopping at every deadline.
func (w *world) pass(d time.Duration) {
	for end := w.now.Mono.Add(d); ; {
		at, ok := w.machine.Deadline()
		due := ok && at <= end
		if !due {
			at = end
		}
		at = max(at, w.now.Mono)
		w.now.Wall, w.now.Mono = w.now.Wall+at.Sub(w.now.Mono).Milliseconds(), at
		if !due {
			return
		}
		w.apply(w.machine.Tick(w.now, w))
	}
}

// beat sends a heartbeat with all fields, for a member that subscribes to "t" and owns the given
// partitions of it.
func (w *world) beat(id string, epoch int32, owned []int32, changes ...func(*heartbeat)) *kmsg.ConsumerGroupHeartbeatResponse {
	r := &heartbeat{
		Group: "g", MemberID: id, MemberEpoch: epoch, RebalanceTimeoutMillis: 30_000, SubscribedTopicNames: []string{"t"},
		Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}
	if len(owned) > 0 {
		r.Topics = append(r.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: topicID("t"), Partitions: owned})
	}
	for _, change := range changes {
		change(r)
	}
	return w.send(r).(*kmsg.ConsumerGroupHeartbeatResponse)
}

// want compares a response with "EPOCH TOPIC[PARTITIONS]..." or with the name of an error.
func (w *world) want(resp *kmsg.ConsumerGroupHeartbeatResponse, want string) {
	w.t.Helper()
	got := kafka.ErrorCode(resp.ErrorCode).Name()
	if resp.ErrorCode == 0 {
		got = fmt.Sprint(resp.MemberEpoch)
	}
	if resp.Assignment != nil {
		for _, t := range resp.Assignment.Topics {
			name, _ := w.Name(t.TopicID)
			got += fmt.Sprint(" ", name, t.Partitions)
		}
	}
	if got != want {
		w.t.Fatalf("got %q, want %q", got, want)
	}
}

func (w *world) describe() kmsg.ConsumerGroupDescribeResponseGroup {
	return w.send(&kmsg.ConsumerGroupDescribeRequest{Groups: []string{"g"}}).(*kmsg.ConsumerGroupDescribeResponse).Groups[0]
}

// wantListed compares the group's listing with "TYPE STATE", or with "" if the group must not exist.
func (w *world) wantListed(want string) {
	w.t.Helper()
	got := ""
	for _, g := range w.send(&kmsg.ListGroupsRequest{}).(*kmsg.ListGroupsResponse).Groups {
		got = g.GroupType + " " + g.GroupState
	}
	if got != want {
		w.t.Fatalf("the group is %q, want %q", got, want)
	}
}

// classicJoin joins and syncs as a classic member that subscribes to "t". A leader assigns all
// partitions to itself. classicJoin returns the member's ID, generation and partitions.
func (w *world) classicJoin(id string, owned ...int32) (string, int32, []int32) {
	w.t.Helper()
	metadata := kmsg.ConsumerMemberMetadata{Version: 3, Topics: []string{"t"}, OwnedPartitions: []kmsg.ConsumerMemberMetadataOwnedPartition{{Topic: "t", Partitions: owned}}}
	joined := w.send(&kmsg.JoinGroupRequest{
		Group: "g", MemberID: id, SessionTimeoutMillis: 45_000, RebalanceTimeoutMillis: 30_000, ProtocolType: "consumer",
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: metadata.AppendTo(nil)}},
	}).(*kmsg.JoinGroupResponse)
	if kafka.ErrorCode(joined.ErrorCode) == kafka.ErrMemberIDRequired {
		return w.classicJoin(joined.MemberID)
	}
	all := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "t", Partitions: []int32{0, 1, 2, 3}}}}
	synced := w.send(&kmsg.SyncGroupRequest{
		Group: "g", MemberID: id, Generation: joined.Generation, ProtocolType: new("consumer"), Protocol: new("range"),
		GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{{MemberID: id, MemberAssignment: all.AppendTo(nil)}},
	}).(*kmsg.SyncGroupResponse)
	var got kmsg.ConsumerMemberAssignment
	if err := got.ReadFrom(synced.MemberAssignment); err != nil {
		w.t.Fatalf("join: %v, sync: %v, assignment: %v", kafka.ErrorCode(joined.ErrorCode), kafka.ErrorCode(synced.ErrorCode), err)
	}
	if len(got.Topics) == 0 {
		return id, joined.Generation, nil
	}
	return id, joined.Generation, got.Topics[0].Partitions
}

func (w *world) wantClassicBeat(id string, generation int32, want kafka.ErrorCode) {
	w.t.Helper()
	if got := kafka.ErrorCode(w.send(&kmsg.HeartbeatRequest{Group: "g", MemberID: id, Generation: generation}).(*kmsg.HeartbeatResponse).ErrorCode); got != want {
		w.t.Fatalf("classic heartbeat: got %s, want %s", got.Name(), want.Name())
	}
}
