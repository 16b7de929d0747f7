package share_test

import (
	"reflect"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/codec"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// compacted returns the last record of each key, without tombstones.
func compacted(log []coord.Record) (out []coord.Record) {
	for i, rec := range log {
		if rec.Value != nil && !slices.ContainsFunc(log[i+1:], func(later coord.Record) bool { return slices.Equal(later.Key, rec.Key) }) {
			out = append(out, rec)
		}
	}
	return out
}

func (w *world) describe() kmsg.ShareGroupDescribeResponseGroup {
	return w.replies[w.send(&kmsg.ShareGroupDescribeRequest{GroupIDs: []string{"g"}})].(*kmsg.ShareGroupDescribeResponse).Groups[0]
}

// TestLogRestoresState checks that the log, compacted or not, restores the members and the
// partitions of a group. The session timeouts also apply after a load.
func TestLogRestoresState(t *testing.T) {
	w := newWorld(t)
	w.partitions, w.settings.Share.AssignmentInterval = 2, 0
	var a int32
	for i, step := range []struct {
		do                  func()
		state               string
		members, partitions int
	}{
		{func() { a = w.beat("a", 0).MemberEpoch }, "Stable", 1, 0},
		{func() { a = w.beat("a", a).MemberEpoch; w.respond(kafka.ErrNone) }, "Stable", 1, 2}, // repeats the lost initialization
		{func() {
			w.send(&kmsg.ShareGroupHeartbeatRequest{GroupID: "g", MemberID: "b", RackID: new("r"), SubscribedTopicNames: []string{"t"}})
		}, "Stable", 2, 2},
		{func() { w.beat("a", a); w.beat("a", -1) }, "Stable", 1, 2},
		{func() { w.pass(w.settings.Share.SessionTimeout) }, "Empty", 0, 2},
		{func() { w.send(&kmsg.DeleteGroupsRequest{Groups: []string{"g"}}) }, "Empty", 0, 0},
		{func() { w.send(&kmsg.DeleteGroupsRequest{Groups: []string{"g"}}); w.respond(kafka.ErrNone) }, "", 0, 0}, // repeats the lost deletion
	} {
		step.do()
		want, log := w.describe(), w.log
		if want.GroupState != step.state || len(want.Members) != step.members {
			t.Fatalf("step %d: the group is %+v", i, want)
		}
		for _, log := range [][]coord.Record{compacted(log), log} {
			if w.load(log); !reflect.DeepEqual(w.describe(), want) || w.initialized() != step.partitions {
				t.Fatalf("step %d: the log restores %+v with %d partitions, want %+v", i, w.describe(), w.initialized(), want)
			}
		}
	}
	if left := compacted(w.log); len(left) > 0 {
		t.Errorf("the deleted group still has the records %q", left)
	}
}

// TestDeletionRemovesLeftoverTargets covers a log that has the target assignment of a member that
// has left. Compaction would keep that record indefinitely unless the deletion writes its tombstone.
func TestDeletionRemovesLeftoverTargets(t *testing.T) {
	const targetMember = 13 // ShareGroupTargetAssignmentMember
	w := newWorld(t)
	w.beat("a", 0)
	w.respond(kafka.ErrNone)
	w.beat("a", -1)
	w.load(slices.DeleteFunc(w.log, func(rec coord.Record) bool {
		return rec.Value == nil && slices.Equal(rec.Key, codec.Key(targetMember, "g", "a"))
	}))
	deletion := w.send(&kmsg.DeleteGroupsRequest{Groups: []string{"g"}})
	w.respond(kafka.ErrNone)
	w.wantDeletion(deletion, kafka.ErrNone)
	if left := compacted(w.log); len(left) > 0 {
		t.Errorf("the deleted group still has the records %q", left)
	}
}

// TestTruncatedRecords checks that a truncated record is reported and changes nothing.
func TestTruncatedRecords(t *testing.T) {
	w := newWorld(t)
	a := w.beat("a", 0)
	w.respond(kafka.ErrNone)
	w.beat("a", a.MemberEpoch)
	w.load(w.log)
	want := w.describe()
	for _, rec := range w.log {
		for _, bad := range []coord.Record{{Key: rec.Key[:len(rec.Key)-1], Value: rec.Value}, {Key: rec.Key, Value: rec.Value[:len(rec.Value)-1]}} {
			if err := w.machine.Replay(bad, 0); err == nil || !reflect.DeepEqual(w.describe(), want) || w.initialized() != 1 {
				t.Fatalf("record %q: error %v, group %+v", bad, err, w.describe())
			}
		}
	}
}
