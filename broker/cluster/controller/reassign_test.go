package controller

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// reassignOrders reassigns a partition of the topic "orders" and checks the error code.
func (f *fixture) reassignOrders(want kafka.ErrorCode, partition int32, replicas ...int32) {
	f.t.Helper()
	d := f.Handle(f.now, &kmsg.AlterPartitionAssignmentsRequest{Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic: "orders", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: partition, Replicas: replicas}},
	}}})
	res := d.Reply.(*kmsg.AlterPartitionAssignmentsResponse).Topics[0].Partitions[0]
	f.check(d, res.ErrorCode, res.ErrorMessage, want)
}

// TestListSelectedReassignments checks that the response contains only the requested partitions
// that are being reassigned. Unknown topics and partitions are not errors.
func TestListSelectedReassignments(t *testing.T) {
	type topics = []kmsg.ListPartitionReassignmentsRequestTopic
	f := newFixture(t, ordersTopic(healthyPartition(), healthyPartition(), healthyPartition())...)
	f.reassignOrders(kafka.ErrNone, 0, 1, 2, 4)
	f.reassignOrders(kafka.ErrNone, 2, 1, 2, 4)
	for _, c := range []struct {
		topics topics
		want   []int32
	}{
		{nil, []int32{0, 2}},
		{topics{}, nil},
		{topics{{Topic: "orders"}}, nil},
		{topics{{Topic: "absent", Partitions: []int32{0}}, {Topic: "orders", Partitions: []int32{1, 2, 9}}}, []int32{2}},
	} {
		reply := f.Handle(f.now, &kmsg.ListPartitionReassignmentsRequest{Topics: c.topics}).Reply.(*kmsg.ListPartitionReassignmentsResponse)
		var got []int32
		for _, topic := range reply.Topics {
			for _, p := range topic.Partitions {
				got = append(got, p.Partition)
				if !slices.Equal(p.AddingReplicas, []int32{4}) || !slices.Equal(p.RemovingReplicas, []int32{3}) {
					t.Errorf("partition %d adds %v and removes %v, want [4] and [3]", p.Partition, p.AddingReplicas, p.RemovingReplicas)
				}
			}
		}
		if reply.ErrorCode != 0 || !slices.Equal(got, c.want) {
			t.Errorf("%+v: got %v with error code %d, want %v", c.topics, got, reply.ErrorCode, c.want)
		}
	}
}
