package mixed

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// TestCoordinatorsChangeProduct moves the coordinators and the leader between the
// products, separately and together, while
// a group of each type has a member and a transaction is open. Moldau creates the internal topics.
func TestCoordinatorsChangeProduct(t *testing.T) {
	eachVersion(t, func(t *testing.T, kafka kafkajvm.Jars) {
		c := newCluster(t, layout{Kafka: kafka, Roles: []string{controller, broker, broker}})
		c.StartKafka(1, 2)
		c.Join(3)
		c.awaitBrokers(2, 3)
		c.createInternalTopics(3)
		c.create("input", []int32{2, 3})
		c.setGroupConfig("share", "share.auto.offset.reset", "earliest")
		// A record that is acquired before a move is repeated.
		c.setGroupConfig("share", "share.isolation.level", "read_committed")
		consume := kgo.ConsumeTopics("input")
		committed := kgo.FetchIsolationLevel(kgo.ReadCommitted())
		members := map[string]*kgo.Client{
			"classic": c.newClient(consume, committed, kgo.ConsumerGroup("classic"), kgo.DisableAutoCommit()),
			"consumer": c.newClient(consume, committed, kgo.ConsumerGroup("consumer"), kgo.DisableAutoCommit(),
				kgo.ServerSideBalancer()),
			"share": c.newClient(consume, kgo.ShareGroup("share")),
		}
		writer := c.newClient(kgo.TransactionalID("writer"), kgo.TransactionTimeout(waitTimeout))
		defer writer.Close()
		for _, member := range members {
			defer member.Close()
		}
		thread := streamsThread{cluster: c}
		thread.awaitTask()

		for round, step := range []struct{ coordinator, leader int32 }{{2, 2}, {3, 3}, {3, 2}, {2, 3}, {3, 3}, {2, 2}} {
			key := fmt.Sprint("round-", round)
			record := &kgo.Record{Topic: "input", Key: []byte(key)}
			check(t, writer.BeginTransaction())
			check(t, writer.ProduceSync(c.context(), record).FirstErr())
			if round > 0 {
				c.placeEach(func(topic string) []int32 {
					if topic == "input" {
						return []int32{step.leader, 5 - step.leader}
					}
					return []int32{step.coordinator, 5 - step.coordinator}
				})
			}
			check(t, writer.EndTransaction(c.context(), kgo.TryCommit))
			for group, member := range members {
				if got := c.consumeOnce(group, member); !slices.Equal(got, []string{key}) {
					t.Fatalf("in %+v, the group %s has received %q, want only %s", step, group, got, key)
				}
			}
			thread.awaitTask()
			c.expectGroups(record.Offset + 1)
		}
	})
}

// createInternalTopics makes one broker create the topics of the coordinators.
func (c *cluster) createInternalTopics(id int32) {
	client := c.newClient()
	defer client.Close()
	for keyType, key := range []string{"group", "transaction", "group:" + clusterID + ":0"} {
		c.Await("a coordinator for "+key, func() error {
			req := &kmsg.FindCoordinatorRequest{CoordinatorType: int8(keyType), CoordinatorKeys: []string{key}}
			resp, err := req.RequestWith(c.context(), client.Broker(int(id)))
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(resp.Coordinators[0].ErrorCode)
		})
	}
	c.administer("Kafka's cleanup policy for share groups", func(ctx context.Context, admin *kadm.Client) error {
		described, err := admin.DescribeTopicConfigs(ctx, "__share_group_state")
		if err != nil {
			return err
		}
		deletes := func(config kadm.Config) bool {
			return config.Key == "cleanup.policy" && config.MaybeValue() == "delete"
		}
		return wait.Expect(slices.ContainsFunc(described[0].Configs, deletes), "the topic is compacted")
	})
}

func (c *cluster) setGroupConfig(group, name, value string) {
	client := c.newClient()
	defer client.Close()
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}},
	}}
	check(c.T, kerr.ErrorForCode(must(req.RequestWith(c.context(), client)).Resources[0].ErrorCode))
}

// consumeOnce returns the keys of the next records of a member, and commits or acknowledges them.
func (c *cluster) consumeOnce(group string, member *kgo.Client) (keys []string) {
	c.T.Helper()
	ctx := c.context()
	for len(keys) == 0 {
		fetches := member.PollFetches(ctx)
		check(c.T, ctx.Err())
		for r := range fetches.RecordsAll() {
			keys = append(keys, string(r.Key))
			r.Ack(kgo.AckAccept)
		}
	}
	if group == "share" {
		check(c.T, member.FlushAcks(ctx))
	} else {
		c.Await("the commit of "+group, func() error { return member.CommitUncommittedOffsets(ctx) })
	}
	return keys
}

// expectGroups waits until each group has its type and is stable, and the consumers have committed an offset.
func (c *cluster) expectGroups(offset int64) {
	c.T.Helper()
	c.administer("the state of the groups", func(ctx context.Context, admin *kadm.Client) (err error) {
		for _, group := range []string{"classic", "consumer", "share", "streams"} {
			listed, listErr := admin.ListGroupsByType(ctx, []string{group}, "Stable")
			err = errors.Join(err, listErr,
				wait.Expect(slices.Equal(listed.Groups(), []string{group}), "%s: %v", group, listed))
		}
		for _, group := range []string{"classic", "consumer"} {
			fetched, fetchErr := admin.FetchOffsets(ctx, group)
			err = errors.Join(err, fetchErr,
				wait.Expect(fetched["input"][0].At == offset, "%s has committed %v", group, fetched))
		}
		return err
	})
}

// streamsThread acts as a thread of Kafka Streams that joins once.
type streamsThread struct {
	*cluster
	epoch int32
	tasks []kmsg.TaskIDs
}

// awaitTask sends heartbeats until the coordinator accepts one of a member that owns the
// task. The member must not be fenced.
func (s *streamsThread) awaitTask() {
	s.T.Helper()
	client := s.newClient()
	defer client.Close()
	s.administer("the task of the streams group", func(ctx context.Context, admin *kadm.Client) error {
		none := []kmsg.TaskIDs{}
		req := kmsg.StreamsGroupHeartbeatRequest{
			Group: "streams", MemberID: "thread", MemberEpoch: s.epoch, ProcessID: new("process"),
			RebalanceTimeoutMillis: 60_000,
			ActiveTasks:            append(none, s.tasks...), StandbyTasks: none, WarmupTasks: none,
		}
		if s.epoch == 0 {
			type subtopology = kmsg.StreamsGroupHeartbeatRequestTopologySubtopology
			req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []subtopology{
				{SubtopologyID: "0", SourceTopics: []string{"input"},
					StateChangelogTopics: []kmsg.TopicInfo{{Topic: "streams-changelog"}}},
			}}
		}
		coordinator := admin.FindGroupCoordinators(ctx, req.Group)[req.Group]
		resp, err := req.RequestWith(ctx, client.Broker(int(coordinator.NodeID)))
		if err = errors.Join(coordinator.Err, err); err != nil {
			return err
		}
		if err := kerr.ErrorForCode(resp.ErrorCode); kerr.IsRetriable(err) {
			return err
		} else if err != nil {
			return wait.Abort(err)
		}
		owned := len(s.tasks) == 1
		s.epoch = resp.MemberEpoch
		if resp.ActiveTasks != nil {
			s.tasks = resp.ActiveTasks
		}
		return wait.Expect(owned && len(s.tasks) == 1, "the member has no task: %+v", resp)
	})
}
