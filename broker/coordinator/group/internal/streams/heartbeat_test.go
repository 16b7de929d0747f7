package streams_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams"
	"github.com/moldau/moldau/broker/kafka"
)

// The status codes of KIP-1071.
const (
	staleTopology = iota
	missingSourceTopics
	incorrectlyPartitionedTopics
	missingInternalTopics
	shutdownApplication
	assignmentDelayed
	missingClientTags
)

// wantStatus checks that a heartbeat has succeeded with the given status codes.
func (w *world) wantStatus(resp *response, want ...int8) {
	w.t.Helper()
	var got []int8
	for _, s := range resp.Status {
		got = append(got, s.StatusCode)
	}
	if resp.ErrorCode != 0 || !reflect.DeepEqual(got, want) {
		w.t.Fatalf("%s with status %+v, want the codes %v", kafka.ErrorCode(resp.ErrorCode).Name(), resp.Status, want)
	}
}

func (w *world) wantCode(what string, got int16, want kafka.ErrorCode) {
	w.t.Helper()
	if kafka.ErrorCode(got) != want {
		w.t.Errorf("%s: got %s, want %s", what, kafka.ErrorCode(got).Name(), want.Name())
	}
}

func leaving(h *heartbeat) { h.MemberEpoch = -1 }

// TestInitialRebalanceDelay checks that the first assignment waits for more members. A later member
// does not extend the delay.
func TestInitialRebalanceDelay(t *testing.T) {
	w, a, b := newWorld(t, config.Map{"streams.initial.rebalance.delay.ms": "3000"}), &thread{id: "a"}, &thread{id: "b"}
	w.wantStatus(w.beat(a), assignmentDelayed)
	w.sleep(3*time.Second - time.Millisecond)
	w.wantStatus(w.beat(b), assignmentDelayed)
	if w.wantState("Assigning"); count(a.last.ActiveTasks)+count(b.last.ActiveTasks) > 0 {
		t.Fatalf("tasks during the delay: %v and %v", a.last.ActiveTasks, b.last.ActiveTasks)
	}
	w.sleep(time.Millisecond)
	w.wantState("Reconciling")
	w.wantStatus(w.beat(a))
	w.wantStatus(w.beat(b))
	if w.wantState("Stable"); count(a.last.ActiveTasks)*count(b.last.ActiveTasks) != 2 {
		t.Errorf("the first assignment is %v and %v", a.last.ActiveTasks, b.last.ActiveTasks)
	}
	w.wantStatus(w.beat(&thread{id: "c"}))
}

func TestAssignmentInterval(t *testing.T) {
	w, a, b := newWorld(t, config.Map{"streams.assignment.interval.ms": "1000"}), &thread{id: "a"}, &thread{id: "b"}
	w.wantStatus(w.beat(a))
	w.sleep(999 * time.Millisecond)
	w.wantStatus(w.beat(b), assignmentDelayed)
	w.wantState("Assigning")
	w.sleep(time.Millisecond)
	w.wantStatus(w.beat(b))
	w.wantState("Reconciling")
}

// TestShutdownRequest checks that every member receives the first shutdown request until the group is
// empty. A member may request the shutdown while it leaves.
func TestShutdownRequest(t *testing.T) {
	for _, leaves := range []bool{false, true} {
		w, a, b := newWorld(t, nil), &thread{id: "a"}, &thread{id: "b"}
		w.rounds(1, a, b)
		a.edit = func(h *heartbeat) {
			if h.ShutdownApplication = true; leaves {
				leaving(h)
			}
		}
		w.beat(a)
		b.edit = func(h *heartbeat) { h.ShutdownApplication = true }
		resp := w.beat(b)
		if w.wantStatus(resp, shutdownApplication); !strings.Contains(resp.Status[0].StatusDetail, "member a ") {
			t.Errorf("the status does not name the first member: %s", resp.Status[0].StatusDetail)
		}
		w.wantStatus(w.beat(&thread{id: "c"}), shutdownApplication)
		w.sleep(time.Minute) // all sessions expire
		w.wantStatus(w.beat(&thread{id: "d"}))
	}
}

// TestTopologyEpochs checks that a member with an older topology may join and gets STALE_TOPOLOGY. The group's
// topology cannot be updated.
func TestTopologyEpochs(t *testing.T) {
	w := newWorld(t, nil)
	join := func(epoch int32) *response {
		return w.beat(&thread{id: fmt.Sprint(epoch), edit: func(h *heartbeat) { h.Topology.Epoch = epoch }})
	}
	w.wantStatus(join(1))
	w.wantStatus(join(0), staleTopology)
	w.wantCode("newer topology", join(2).ErrorCode, kafka.ErrInvalidRequest)
	if got := w.describe(); got.Topology.Epoch != 1 || len(got.Members) != 2 {
		t.Errorf("%+v", got)
	}
}

// TestMissingClientTags checks the status for a member without the rack-aware tags, which exists from
// version 1.
func TestMissingClientTags(t *testing.T) {
	for _, c := range []struct {
		version int16
		tags    []string
		missing string
	}{{1, nil, "[rack, zone]"}, {1, []string{"rack", "other"}, "[zone]"}, {1, []string{"zone", "rack"}, ""}, {0, nil, ""}} {
		w := newWorld(t, config.Map{"streams.rack.aware.assignment.tags": "rack,zone"})
		resp := w.beat(&thread{id: "a", edit: func(h *heartbeat) {
			h.Version = c.version
			for _, key := range c.tags {
				h.ClientTags = append(h.ClientTags, kmsg.StreamsGroupHeartbeatRequestClientTag{Key: key, Value: "v"})
			}
		}})
		if c.missing == "" {
			w.wantStatus(resp)
		} else if w.wantStatus(resp, missingClientTags); !strings.Contains(resp.Status[0].StatusDetail, c.missing) {
			t.Errorf("tags %v: %s", c.tags, resp.Status[0].StatusDetail)
		}
	}
}

// TestTopicStatus checks the status of a group whose topics are not ready. Only missing internal topics
// are passed to the request handler for creation.
func TestTopicStatus(t *testing.T) {
	w, a := newWorld(t, nil), &thread{id: "a"}
	w.beat(a)
	setTopics := func(in, log int) {
		w.cluster.topics = map[string]int{"in": in, "log": log}
		w.m.Changed([]string{"in", "log"})
	}
	setTopics(0, 0)
	w.wantStatus(w.beat(a), missingSourceTopics)
	setTopics(3, 2)
	w.wantStatus(w.beat(a), incorrectlyPartitionedTopics)
	setTopics(3, 0)
	missing := w.call(&heartbeat{
		Version: 1, Group: "g", MemberID: "a", MemberEpoch: a.last.MemberEpoch, RebalanceTimeoutMillis: -1, ShutdownApplication: true,
	}).(*streams.TopicsMissing)
	missing.AddDetail("denied")
	w.wantStatus(missing.StreamsGroupHeartbeatResponse, missingInternalTopics, shutdownApplication)
	if len(missing.Create) != 1 || missing.Create[0].Topic != "log" || missing.Create[0].NumPartitions != 3 {
		t.Errorf("topics to create: %+v", missing.Create)
	}
	if s := missing.Status; s[0].StatusDetail != "Internal topics are missing: log; denied" || strings.Contains(s[1].StatusDetail, "denied") {
		t.Errorf("status %+v", s)
	}
	w.wantState("NotReady")
}

// TestChangesThatStartAnEpoch checks which changes of a member advance the group epoch. For a static
// member, only the inputs of the assignor do.
func TestChangesThatStartAnEpoch(t *testing.T) {
	for name, c := range map[string]struct {
		edit            func(*heartbeat)
		dynamic, static int32 // the increase of the epoch
	}{
		"nothing":           {func(h *heartbeat) { h.ProcessID = new("a") }, 0, 0},
		"rebalance timeout": {func(h *heartbeat) { h.RebalanceTimeoutMillis = 1000 }, 1, 0},
		"rack":              {func(h *heartbeat) { h.RackID = new("east") }, 1, 1},
		"process":           {func(h *heartbeat) { h.ProcessID = new("other") }, 1, 1},
		"tags":              {func(h *heartbeat) { h.ClientTags = []kmsg.StreamsGroupHeartbeatRequestClientTag{{Key: "zone"}} }, 1, 1},
	} {
		for instance, want := range map[*string]int32{nil: c.dynamic, new("i"): c.static} {
			w, a := newWorld(t, nil), &thread{id: "a", edit: func(h *heartbeat) { h.InstanceID = instance }}
			before := w.beat(a).MemberEpoch
			a.edit = func(h *heartbeat) { h.InstanceID = instance; c.edit(h) }
			w.beat(a)
			if got := w.load(w.log).describe().Epoch - before; got != want {
				t.Errorf("%s, static=%t: the epoch advanced by %d, want %d", name, instance != nil, got, want)
			}
		}
	}
}

// TestLostResponse checks that a member may repeat its previous epoch if it has only tasks that it may
// keep. It then receives its assignment again.
func TestLostResponse(t *testing.T) {
	w, a, b := newWorld(t, nil), &thread{id: "a"}, &thread{id: "b"}
	w.beat(a)
	beforeRevocation := *a
	w.rounds(1, b, a)
	afterRevocation := *a
	w.beat(a)
	w.wantCode("with a revoked task", w.beat(&beforeRevocation).ErrorCode, kafka.ErrFencedMemberEpoch)
	if resp := w.beat(&afterRevocation); resp.ErrorCode != 0 || resp.MemberEpoch != a.last.MemberEpoch {
		t.Errorf("without the revoked task: %+v", resp)
	}
	b.edit = leaving
	w.beat(b)
	unaware := *a
	if w.beat(a); count(w.beat(&unaware).ActiveTasks) != 3 || w.beat(a).ActiveTasks != nil {
		t.Error("want the assignment repeated only for the member that missed it")
	}
}

// TestRejectedTaskOffsets checks that a task may appear only once in each list of offsets.
func TestRejectedTaskOffsets(t *testing.T) {
	distinct := []kmsg.TaskOffset{{SubtopologyID: "0", Partition: 1}, {SubtopologyID: "0", Partition: 0}}
	repeated := append(distinct[:2:2], distinct[0])
	for name, c := range map[string]struct {
		offsets, ends []kmsg.TaskOffset
		want          kafka.ErrorCode
	}{
		"distinct":            {distinct, distinct, kafka.ErrNone},
		"repeated offset":     {repeated, distinct, kafka.ErrInvalidRequest},
		"repeated end offset": {distinct, repeated, kafka.ErrInvalidRequest},
	} {
		w := newWorld(t, nil)
		w.wantCode(name, w.beat(&thread{id: "a", edit: func(h *heartbeat) { h.TaskOffsets, h.TaskEndOffsets = c.offsets, c.ends }}).ErrorCode, c.want)
	}
}
