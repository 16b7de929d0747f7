package share_test

import (
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/coordinator/group"
	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// world is a group coordinator in a fake cluster. The cluster has one topic, "t".
type world struct {
	t        *testing.T
	machine  *group.Machine
	now      coord.Times
	settings config.Group
	token    coord.Token
	replies  map[coord.Token]kmsg.Response
	sends    []coord.Send // requests that wait for a share coordinator
	log      []coord.Record
	// partitions is the number of partitions of "t", or 0 after its deletion.
	partitions int
}

func newWorld(t *testing.T) *world {
	w := &world{
		t: t, partitions: 1, now: coord.Times{Wall: 1e12}, replies: map[coord.Token]kmsg.Response{},
		settings: config.ResolveGroup(config.Layers{Static: config.Map{}}),
	}
	w.load(nil)
	return w
}

// load replaces the coordinator with a new coordinator that has loaded the log.
func (w *world) load(log []coord.Record) {
	w.t.Helper()
	machine, err := group.New(group.DefaultConfig())
	if err != nil {
		w.t.Fatal(err)
	}
	machine.SetMaxMessageBytes(1 << 20)
	for i, rec := range log {
		if err := machine.Replay(rec, int64(i)); err != nil {
			w.t.Fatal(err)
		}
	}
	w.machine, w.log, w.sends = machine, slices.Clone(log), nil
	machine.Loaded(w.now, w)
}

// pass advances the clocks and fires the timers that are due.
func (w *world) pass(d time.Duration) {
	w.now.Wall, w.now.Mono = w.now.Wall+d.Milliseconds(), w.now.Mono.Add(d)
	w.apply(w.machine.Tick(w.now, w))
}

func (w *world) Name(kafka.UUID) (string, bool) { return "t", w.partitions > 0 }
func (w *world) ID(name string) (kafka.UUID, bool) {
	return kafka.UUID{name[0]}, w.Partitions(name) > 0
}
func (w *world) Partitions(name string) int         { return map[string]int{"t": w.partitions}[name] }
func (w *world) Keeps(string, string) int32         { return 0 }
func (w *world) Leader(string, int32) int32         { return 0 }
func (w *world) Racks(string, int32) []string       { return nil }
func (w *world) GroupSettings(string) *config.Group { return &w.settings }
func (w *world) Feature(string) int16               { return 1 }
func (w *world) TopicNames() iter.Seq[string]       { return slices.Values([]string{"t"}) }

func (w *world) apply(out coord.Outcome) {
	w.sends, w.log = append(w.sends, out.Sends...), append(w.log, out.Records...)
	for _, r := range slices.Concat(out.Immediate, out.Replies) {
		w.replies[r.Token] = r.Response
	}
}

// send handles a request and returns the key of its response in w.replies.
func (w *world) send(body kmsg.Request) coord.Token {
	w.token++
	body.SetVersion(body.MaxVersion())
	w.apply(w.machine.Handle(w.now, w, coord.Request{Token: w.token, Body: body, ClientID: "c"}))
	return w.token
}

// respond completes the oldest request to the share coordinators with the given code. It returns the
// operations of that request.
func (w *world) respond(code kafka.ErrorCode) []state.Op {
	w.t.Helper()
	if len(w.sends) == 0 {
		w.t.Fatal("no request waits for a share coordinator")
	}
	send := w.sends[0]
	w.sends = w.sends[1:]
	ops := send.Body.(*state.Calls).Ops
	results := slices.Repeat([]state.Result{{Code: code}}, len(ops))
	w.apply(w.machine.Answered(w.now, w, send.ID, &state.Replies{Results: results}))
	return ops
}

// beat sends a heartbeat for a member of the group "g" that subscribes to "t".
func (w *world) beat(id string, epoch int32) *kmsg.ShareGroupHeartbeatResponse {
	w.t.Helper()
	req := &kmsg.ShareGroupHeartbeatRequest{GroupID: "g", MemberID: id, MemberEpoch: epoch, SubscribedTopicNames: []string{"t"}}
	resp := w.replies[w.send(req)].(*kmsg.ShareGroupHeartbeatResponse)
	if resp.ErrorCode != 0 {
		w.t.Fatalf("heartbeat of %s: %v", id, kafka.ErrorCode(resp.ErrorCode))
	}
	return resp
}

// startDeletion creates an empty group with partition state and requests its deletion. The deletion
// waits for the share coordinator.
func (w *world) startDeletion() coord.Token {
	w.beat("a", 0)
	w.respond(kafka.ErrNone)
	w.beat("a", -1)
	return w.send(&kmsg.DeleteGroupsRequest{Groups: []string{"g"}})
}

// wantDeletion checks the result of a deletion. The group must exist unless the deletion succeeded.
func (w *world) wantDeletion(token coord.Token, want kafka.ErrorCode) {
	w.t.Helper()
	if got := kafka.ErrorCode(w.replies[token].(*kmsg.DeleteGroupsResponse).Groups[0].ErrorCode); got != want {
		w.t.Errorf("deletion: got %s, want %s", got.Name(), want.Name())
	}
	listed := w.replies[w.send(&kmsg.ListGroupsRequest{})].(*kmsg.ListGroupsResponse).Groups
	if exists := len(listed) > 0; exists != (want != kafka.ErrNone) {
		w.t.Errorf("groups after the deletion: %+v", listed)
	}
}

// TestHeartbeatIntervalIsShortUntilAssignment checks that a member does not wait for a full
// heartbeat interval while its assignment is pending.
func TestHeartbeatIntervalIsShortUntilAssignment(t *testing.T) {
	w := newWorld(t)
	full := w.settings.Share.HeartbeatInterval
	check := func(when string, resp *kmsg.ShareGroupHeartbeatResponse, pending bool) {
		t.Helper()
		interval := time.Duration(resp.HeartbeatIntervalMillis) * time.Millisecond
		if assigned := len(resp.Assignment.TopicPartitions) > 0; assigned == pending || (interval < full) != pending {
			t.Errorf("%s: interval %s (configured: %s), assignment %+v", when, interval, full, resp.Assignment)
		}
	}
	a := w.beat("a", 0)
	check("during initialization", a, true)
	w.respond(kafka.ErrNone)
	check("after initialization", w.beat("a", a.MemberEpoch), false)

	b := w.beat("b", 0)
	check("within the assignment interval", b, true)
	pause := w.settings.Share.AssignmentInterval
	w.now.Wall, w.now.Mono = w.now.Wall+pause.Milliseconds(), w.now.Mono.Add(pause)
	check("after the assignment interval", w.beat("b", b.MemberEpoch), false)
}

// TestGroupDeletionRequiresStateDeletion checks that a group is deleted only if the state of its
// partitions is deleted. A partition that no longer exists has no state.
func TestGroupDeletionRequiresStateDeletion(t *testing.T) {
	for _, c := range []struct{ state, want kafka.ErrorCode }{
		{kafka.ErrNone, kafka.ErrNone},
		{kafka.ErrUnknownTopicOrPartition, kafka.ErrNone},
		{kafka.ErrCoordinatorNotAvailable, kafka.ErrCoordinatorNotAvailable},
	} {
		t.Run(c.state.Name(), func(t *testing.T) {
			w := newWorld(t)
			deletion := w.startDeletion()
			w.respond(c.state)
			w.wantDeletion(deletion, c.want)
		})
	}
}

// TestJoinDuringGroupDeletion checks that a deletion fails if a member joins while the share
// coordinator deletes the state. The member stays in the group.
func TestJoinDuringGroupDeletion(t *testing.T) {
	w := newWorld(t)
	deletion := w.startDeletion()
	b := w.beat("b", 0)
	w.respond(kafka.ErrNone)
	w.wantDeletion(deletion, kafka.ErrNonEmptyGroup)
	w.beat("b", b.MemberEpoch)
}
