package streams_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// TestDisabled checks that streams groups need both streams.version and an entry in
// group.coordinator.rebalance.protocols.
func TestDisabled(t *testing.T) {
	for name, disable := range map[string]func(*cluster){
		"feature":  func(c *cluster) { c.version = 0 },
		"protocol": func(c *cluster) { c.settings.Streams.Enabled = false },
	} {
		w := newWorld(t, nil)
		disable(w.cluster)
		update := w.call(&kmsg.StreamsGroupTopologyDescriptionUpdateRequest{Group: "g", MemberID: "a"}).(*kmsg.StreamsGroupTopologyDescriptionUpdateResponse)
		for i, code := range []int16{w.beat(&thread{id: "a"}).ErrorCode, w.describe().ErrorCode, update.ErrorCode} {
			if kafka.ErrorCode(code) != kafka.ErrUnsupportedVersion {
				t.Errorf("without the %s: request %d got %s", name, i, kafka.ErrorCode(code).Name())
			}
		}
	}
}

// TestRejectedHeartbeats checks the error codes of KIP-1071. The group has the static member "a", and
// a rejected heartbeat writes no records.
func TestRejectedHeartbeats(t *testing.T) {
	w, a := newWorld(t, nil), &thread{id: "a", edit: func(h *heartbeat) { h.InstanceID = new("static") }}
	w.beat(a)
	records := len(w.log)
	joins, stays := thread{id: "b"}, *a
	for name, c := range map[string]struct {
		member thread
		edit   func(*heartbeat)
		want   kafka.ErrorCode
	}{
		"blank member":          {joins, func(h *heartbeat) { h.MemberID = " " }, kafka.ErrInvalidRequest},
		"blank group":           {joins, func(h *heartbeat) { h.Group = " " }, kafka.ErrInvalidRequest},
		"blank instance":        {joins, func(h *heartbeat) { h.InstanceID = new("") }, kafka.ErrInvalidRequest},
		"blank rack":            {joins, func(h *heartbeat) { h.RackID = new("") }, kafka.ErrInvalidRequest},
		"no rebalance timeout":  {joins, func(h *heartbeat) { h.RebalanceTimeoutMillis = -1 }, kafka.ErrInvalidRequest},
		"joins with active":     {joins, func(h *heartbeat) { h.ActiveTasks = a.last.ActiveTasks }, kafka.ErrInvalidRequest},
		"joins with standby":    {joins, func(h *heartbeat) { h.StandbyTasks = a.last.ActiveTasks }, kafka.ErrInvalidRequest},
		"joins with warm-up":    {joins, func(h *heartbeat) { h.WarmupTasks = a.last.ActiveTasks }, kafka.ErrInvalidRequest},
		"no topology":           {joins, func(h *heartbeat) { h.Topology = nil }, kafka.ErrInvalidRequest},
		"source pattern":        {joins, func(h *heartbeat) { h.Group, h.Topology.Subtopologies[0].SourceTopicRegex = "h", []string{"i.*"} }, kafka.ErrInvalidRequest},
		"other topology":        {joins, func(h *heartbeat) { h.Topology.Subtopologies[0].SubtopologyID = "1" }, kafka.ErrInvalidRequest},
		"sized changelog":       {joins, func(h *heartbeat) { h.Topology.Subtopologies[0].StateChangelogTopics[0].NumPartitions = 3 }, kafka.ErrStreamsInvalidTopology},
		"no input topics":       {joins, func(h *heartbeat) { h.Group, h.Topology.Subtopologies[0].SourceTopics = "h", nil }, kafka.ErrStreamsInvalidTopology},
		"instance in use":       {joins, func(h *heartbeat) { h.InstanceID = new("static") }, kafka.ErrUnreleasedInstanceID},
		"static leave":          {stays, func(h *heartbeat) { h.MemberEpoch = -2 }, kafka.ErrInvalidRequest},
		"invalid epoch":         {stays, func(h *heartbeat) { h.MemberEpoch = -3 }, kafka.ErrInvalidRequest},
		"some task lists":       {stays, func(h *heartbeat) { h.WarmupTasks = nil }, kafka.ErrInvalidRequest},
		"late topology":         {stays, func(h *heartbeat) { h.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{} }, kafka.ErrInvalidRequest},
		"unknown subtopology":   {stays, func(h *heartbeat) { h.ActiveTasks[0].SubtopologyID = "1" }, kafka.ErrInvalidRequest},
		"unknown task":          {stays, func(h *heartbeat) { h.ActiveTasks[0].Partitions = []int32{3} }, kafka.ErrInvalidRequest},
		"unknown group":         {stays, func(h *heartbeat) { h.Group = "h" }, kafka.ErrGroupIDNotFound},
		"unknown instance":      {stays, func(h *heartbeat) { h.InstanceID = new("other") }, kafka.ErrUnknownMemberID},
		"replaced member":       {stays, func(h *heartbeat) { h.MemberID, h.InstanceID = "b", new("static") }, kafka.ErrFencedInstanceID},
		"epoch is not assigned": {stays, func(h *heartbeat) { h.MemberEpoch++ }, kafka.ErrFencedMemberEpoch},
	} {
		c.member.edit = c.edit
		if got := kafka.ErrorCode(w.beat(&c.member).ErrorCode); got != c.want || len(w.log) != records {
			t.Fatalf("%s: %s with %d records, want %s", name, got.Name(), len(w.log)-records, c.want.Name())
		}
	}
	w.cluster.settings.Streams.MaxSize = 1
	if got := kafka.ErrorCode(w.beat(&joins).ErrorCode); got != kafka.ErrGroupMaxSizeReached {
		t.Errorf("full group: %s", got.Name())
	}
}

// TestOffsetAccess checks who may commit and fetch the offsets of a group that has members.
func TestOffsetAccess(t *testing.T) {
	w := newWorld(t, nil)
	epoch := w.beat(&thread{id: "a"}).MemberEpoch
	commit := func(version int16, member string, epoch int32) kafka.ErrorCode {
		return kafka.ErrorCode(w.call(&kmsg.OffsetCommitRequest{Version: version, Group: "g", MemberID: member, Generation: epoch, Topics: []kmsg.OffsetCommitRequestTopic{
			{Topic: "in", Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)},
		}}).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
	}
	fetch := func(member *string, epoch int32) kafka.ErrorCode {
		req := &kmsg.OffsetFetchRequest{Version: 9, Groups: []kmsg.OffsetFetchRequestGroup{{Group: "g", MemberID: member, MemberEpoch: epoch}}}
		return kafka.ErrorCode(w.call(req).(*kmsg.OffsetFetchResponse).Groups[0].ErrorCode)
	}
	got := []kafka.ErrorCode{commit(9, "", -1), commit(8, "a", epoch), fetch(nil, -1), fetch(new("a"), epoch), fetch(new("a"), epoch-1), fetch(new("b"), epoch)}
	want := []kafka.ErrorCode{kafka.ErrUnknownMemberID, kafka.ErrUnsupportedVersion, kafka.ErrNone, kafka.ErrNone, kafka.ErrStaleMemberEpoch, kafka.ErrUnknownMemberID}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
