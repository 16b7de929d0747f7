package group

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// errorFields lists the structs in v whose ErrorCode is code. Each entry is the path of group IDs,
// producer IDs, topics and partitions that leads to the struct.
func errorFields(v reflect.Value, path string, code kafka.ErrorCode) (paths []string) {
	for _, name := range []string{"Group", "GroupID", "ProducerID", "Topic", "Partition"} {
		if f := v.FieldByName(name); f.IsValid() {
			path += fmt.Sprint("/", f)
		}
	}
	if f := v.FieldByName("ErrorCode"); f.IsValid() && f.Int() == int64(code) {
		paths = append(paths, path)
	}
	for _, f := range v.Fields() {
		if f.Kind() == reflect.Slice && f.Type().Elem().Kind() == reflect.Struct {
			for i := range f.Len() {
				paths = append(paths, errorFields(f.Index(i), path, code)...)
			}
		}
	}
	return paths
}

// TestRejectedRequests checks that a client finds the error in the fields that its API version defines,
// and which requests the coordinator still handles while its log rejects appends.
func TestRejectedRequests(t *testing.T) {
	groups, partitions := []string{"g", "h"}, []int32{1, 2}
	top, perGroup, perPartition := []string{""}, []string{"/g", "/h"}, []string{"/t/1", "/t/2"}
	fetched := []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: partitions}}
	for _, c := range []struct {
		req    kmsg.Request
		want   []string
		writes bool
	}{
		{&kmsg.OffsetCommitRequest{Version: 9, Topics: []kmsg.OffsetCommitRequestTopic{
			{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: 1}, {Partition: 2}}},
		}}, perPartition, true},
		{&kmsg.TxnOffsetCommitRequest{Version: 5, Topics: []kmsg.TxnOffsetCommitRequestTopic{
			{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: 1}, {Partition: 2}}},
		}}, perPartition, true},
		{&kmsg.WriteTxnMarkersRequest{Version: 1, Markers: []kmsg.WriteTxnMarkersRequestMarker{
			{ProducerID: 7, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "t", Partitions: partitions}}},
		}}, []string{"/7/t/1", "/7/t/2"}, true},
		{&kmsg.OffsetFetchRequest{Version: 1, Topics: fetched}, perPartition, false},
		{&kmsg.OffsetFetchRequest{Version: 2, Topics: fetched}, top, false},
		{&kmsg.OffsetFetchRequest{Version: 7, Topics: fetched}, top, false},
		{&kmsg.OffsetFetchRequest{Version: 8, Groups: []kmsg.OffsetFetchRequestGroup{{Group: "g"}, {Group: "h"}}}, perGroup, false},
		{&kmsg.OffsetDeleteRequest{}, top, true},
		{&kmsg.ListGroupsRequest{Version: 5}, top, false},
		{&kmsg.DeleteGroupsRequest{Version: 2, Groups: groups}, perGroup, true},
		{&kmsg.JoinGroupRequest{Version: 9}, top, true},
		{&kmsg.SyncGroupRequest{Version: 5}, top, true},
		{&kmsg.HeartbeatRequest{Version: 4}, top, false},
		{&kmsg.LeaveGroupRequest{Version: 5}, top, true},
		{&kmsg.DescribeGroupsRequest{Version: 6, Groups: groups}, perGroup, false},
		{&kmsg.ConsumerGroupHeartbeatRequest{Version: 1}, top, true},
		{&kmsg.ConsumerGroupDescribeRequest{Version: 1, Groups: groups}, perGroup, false},
		{&kmsg.ShareGroupHeartbeatRequest{Version: 1}, top, true},
		{&kmsg.ShareGroupDescribeRequest{Version: 1, GroupIDs: groups}, perGroup, false},
		{&kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "g"}, {GroupID: "h"}}}, perGroup, false},
		{&kmsg.AlterShareGroupOffsetsRequest{}, top, true},
		{&kmsg.DeleteShareGroupOffsetsRequest{}, top, true},
		{&kmsg.StreamsGroupHeartbeatRequest{Version: 1}, top, true},
		{&kmsg.StreamsGroupDescribeRequest{Version: 1, Groups: groups}, perGroup, false},
		{&kmsg.StreamsGroupTopologyDescriptionUpdateRequest{}, top, true},
	} {
		m, received := newWorld(testConfig()).m(), c.req.ResponseKind()
		must(received.ReadFrom(m.Refuse(c.req, kafka.ErrNotCoordinator).AppendTo(nil)))
		got := errorFields(reflect.ValueOf(received).Elem(), "", kafka.ErrNotCoordinator)
		if !slices.Equal(got, c.want) || m.Writes(c.req) != c.writes {
			t.Errorf("%T version %d: errors at %q, writes: %t, want %q, %t", c.req, c.req.GetVersion(), got, m.Writes(c.req), c.want, c.writes)
		}
	}
}
