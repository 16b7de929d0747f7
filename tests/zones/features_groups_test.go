package zones

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/wait"
)

func (f *trial) classicGroup() { f.resumeGroup("classic") }

func (f *trial) consumerGroup() { f.resumeGroup("consumer", kgo.ServerSideBalancer()) }

// resumeGroup lets a second member continue at the committed offset, under another leader.
func (f *trial) resumeGroup(groupType string, options ...kgo.Opt) {
	f.create()
	for i, prefix := range []string{"first", "second"} {
		member := f.client(append(options, kgo.ConsumerGroup(f.name), kgo.ConsumeTopics(f.name), kgo.DisableAutoCommit())...)
		want := f.fill(f.name, prefix)
		f.wantLabels(f.poll(member, want[len(want)-1]), want)
		f.must(member.CommitUncommittedOffsets(f.context()))
		f.wantGroupType(groupType)
		member.Close()
		f.lead(f.name, int32(i+2))
	}
}

func (f *trial) wantGroupType(groupType string) {
	f.t.Helper()
	groups, err := kadm.NewClient(f.client()).ListGroupsByType(f.context(), []string{groupType})
	if err != nil || !slices.Contains(groups.Groups(), f.name) {
		f.t.Fatalf("the groups of type %s are %v: %v", groupType, groups.Groups(), err)
	}
}

// shareGroup releases one record. The group must deliver it again, and the accepted records never.
func (f *trial) shareGroup() {
	f.create()
	f.moldau("config alter group " + f.name + " -c share.auto.offset.reset=earliest")
	for i, prefix := range []string{"first", "second"} {
		ctx, worker := f.context(), f.client(kgo.ShareGroup(f.name), kgo.ConsumeTopics(f.name))
		want := f.fill(f.name, prefix)
		released := want[7]
		want = append(want, released)
		var got []string
		for len(got) < len(want) && ctx.Err() == nil {
			for r := range worker.PollFetches(ctx).RecordsAll() {
				status := kgo.AckAccept
				if labelOf(r) == released && !slices.Contains(got, released) {
					status = kgo.AckRelease
				}
				r.Ack(status)
				got = append(got, labelOf(r))
			}
			f.must(worker.FlushAcks(ctx))
		}
		f.wantLabels(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want)))
		f.wantGroupType("share")
		worker.Close()
		f.lead(f.name, int32(i+2))
	}
}

// streamsGroup acts as a thread of Kafka Streams. The brokers create its changelog, which must take the default path.
func (f *trial) streamsGroup() {
	f.create()
	ctx, client, changelog := f.context(), f.client(), f.name+"-store-changelog"
	input := f.fill(f.name, "input")
	none := []kmsg.TaskIDs{}
	heartbeat := kmsg.StreamsGroupHeartbeatRequest{
		Group: f.name, MemberID: "thread", ProcessID: new("process"), RebalanceTimeoutMillis: 60_000, ActiveTasks: none, StandbyTasks: none, WarmupTasks: none,
		Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{f.name}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: changelog}}},
		}},
	}
	var epoch int32
	f.await(func() error {
		coordinator := kadm.NewClient(client).FindGroupCoordinators(ctx, f.name)[f.name]
		if coordinator.Err != nil {
			return coordinator.Err
		}
		resp, err := heartbeat.RequestWith(ctx, client.Broker(int(coordinator.NodeID)))
		if err != nil {
			return err
		}
		epoch = resp.MemberEpoch
		return wait.Expect(len(resp.ActiveTasks) == 1, "the member has no task: %+v", resp)
	})
	f.wantGroupType("streams")
	f.lead(changelog, 1)
	f.wantRecords(f.name, input)
	state := f.fill(changelog, "state")

	topics, err := kadm.NewClient(client).ListTopics(ctx, f.name)
	f.must(err)
	commit := kmsg.OffsetCommitRequest{Group: f.name, MemberID: "thread", Generation: epoch, Topics: []kmsg.OffsetCommitRequestTopic{{
		Topic: f.name, TopicID: topics[f.name].ID, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: int64(len(input)), LeaderEpoch: -1}},
	}}}
	resp, err := commit.RequestWith(ctx, client)
	f.must(err)
	f.must(kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
	f.moldau("group describe "+f.name, "lag 0")
	f.wantReplicated(changelog, state)
}
