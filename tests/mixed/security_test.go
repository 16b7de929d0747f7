package mixed

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// probes returns requests that change nothing, or fail after their authorization. The second half is forwarded.
func probes(topicID [16]byte, granted kadm.ACLOperation) []kmsg.Request {
	const topic, group = "guarded", "guarded"
	name := new(topic)
	deleted := name
	if granted == kadm.OpDelete || granted == kadm.OpAll {
		deleted = new("guarded-missing")
	}
	fetch := kmsg.NewPtrFetchRequest()
	fetch.Topics = []kmsg.FetchRequestTopic{{Topic: topic, TopicID: topicID,
		Partitions: []kmsg.FetchRequestTopicPartition{
			kmsg.NewFetchRequestTopicPartition(),
		}}}
	return []kmsg.Request{
		fetch,
		&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: name}}},
		&kmsg.ListOffsetsRequest{ReplicaID: -1,
			Topics: []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{
				{CurrentLeaderEpoch: -1, Timestamp: -1},
			}}}},
		&kmsg.DeleteRecordsRequest{TimeoutMillis: 5000, Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: topic,
			Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{}}}}},
		&kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: topic,
			Partitions: []int32{0}}}},
		&kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic},
		}},
		&kmsg.FindCoordinatorRequest{CoordinatorKeys: []string{group}},
		&kmsg.FindCoordinatorRequest{CoordinatorType: 1, CoordinatorKeys: []string{"guarded"}},
		&kmsg.HeartbeatRequest{Group: group, MemberID: "stranger"},
		&kmsg.DeleteGroupsRequest{Groups: []string{group}},
		&kmsg.InitProducerIDRequest{ProducerID: -1, ProducerEpoch: -1},
		&kmsg.DescribeLogDirsRequest{Topics: []kmsg.DescribeLogDirsRequestTopic{}},
		&kmsg.DescribeUserSCRAMCredentialsRequest{Users: []kmsg.DescribeUserSCRAMCredentialsRequestUser{
			{Name: "alice"},
		}},

		&kmsg.CreateTopicsRequest{ValidateOnly: true, TimeoutMillis: 5000, Topics: []kmsg.CreateTopicsRequestTopic{
			{Topic: "guarded-new", NumPartitions: 1, ReplicationFactor: 1},
		}},
		&kmsg.CreatePartitionsRequest{ValidateOnly: true, TimeoutMillis: 5000,
			Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: topic, Count: 2}}},
		&kmsg.DeleteTopicsRequest{TimeoutMillis: 5000, Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: deleted}}},
		&kmsg.IncrementalAlterConfigsRequest{ValidateOnly: true,
			Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic,
				Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "retention.ms",
					Value: new("1000000")}},
			}}},
		&kmsg.ListPartitionReassignmentsRequest{TimeoutMillis: 5000},
		&kmsg.AlterUserSCRAMCredentialsRequest{Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{
			{Name: "missing", Mechanism: 2},
		}},
		&kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{
			ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: new("missing"),
			ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Operation:           kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
		}}},
		&kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata",
			Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}},
	}
}

// denials returns the names of the authorization errors in a response.
func denials(v reflect.Value) (names []string) {
	switch v.Kind() {
	case reflect.Pointer:
		return denials(v.Elem())
	case reflect.Slice:
		for i := range v.Len() {
			names = append(names, denials(v.Index(i))...)
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.Name != "ErrorCode" {
				names = append(names, denials(value)...)
			} else if err := kerr.TypedErrorForCode(int16(value.Int())); err != nil &&
				strings.HasSuffix(err.Message, "AUTHORIZATION_FAILED") {
				names = append(names, err.Message)
			}
		}
	default:
	}
	return names
}

// TestACLsAgree grants a user one operation at a time on all resources, and sends the same requests to both products.
func TestACLsAgree(t *testing.T) {
	c := newCluster(t, layout{Kafka: kafkajvm.Server(t), Roles: []string{combined, broker}, Secured: true})
	c.StartKafka(1)
	c.Join(2)
	c.awaitBrokers(1, 2)
	c.create("guarded", []int32{1, 2})
	admin := kadm.NewClient(c.newClient())
	defer admin.Close()
	topicID := must(admin.ListTopics(c.context(), "guarded"))["guarded"].ID
	alice := c.newClientOf("alice")
	defer alice.Close()
	outcomes := map[string]bool{}
	for _, op := range []kadm.ACLOperation{
		kadm.OpRead, kadm.OpWrite, kadm.OpCreate, kadm.OpDelete, kadm.OpAlter, kadm.OpDescribe, kadm.OpClusterAction,
		kadm.OpDescribeConfigs, kadm.OpAlterConfigs, kadm.OpIdempotentWrite, kadm.OpAll,
	} {
		c.grantOnly(op)
		for _, req := range probes(topicID, op) {
			var results [2]string
			for i := range results {
				resp, err := alice.Broker(i+1).Request(c.context(), req)
				check(t, err)
				results[i] = fmt.Sprint(denials(reflect.ValueOf(resp)))
			}
			name := kmsg.NameForKey(req.Key())
			if results[0] != results[1] {
				t.Errorf("%s with %s: Kafka denies %s, and Moldau %s", name, op, results[0], results[1])
			}
			outcomes[fmt.Sprint(name, " denied=", results[0] != "[]")] = true
		}
	}
	t.Log(len(outcomes), "kinds of outcomes")
	for _, want := range []string{"CreateTopics denied=true", "CreateTopics denied=false", "Fetch denied=true",
		"Fetch denied=false"} {
		if !outcomes[want] {
			t.Errorf("no request had the outcome %q", want)
		}
	}
}

// grantOnly replaces the ACLs of alice through the Moldau broker, and waits until both brokers have them.
func (c *cluster) grantOnly(op kadm.ACLOperation) {
	client := c.newClient()
	defer client.Close()
	remove := &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}}}
	check(c.T, kerr.ErrorForCode(must(remove.RequestWith(c.context(), client.Broker(2))).Results[0].ErrorCode))
	create := kmsg.NewPtrCreateACLsRequest()
	for _, resource := range []kmsg.ACLResourceType{kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup,
		kmsg.ACLResourceTypeTransactionalId, kmsg.ACLResourceTypeCluster} {
		acl := kmsg.CreateACLsRequestCreation{
			ResourceType: resource, ResourceName: "guarded", ResourcePatternType: kmsg.ACLResourcePatternTypePrefixed,
			Principal: "User:alice", Host: "127.0.0.1", Operation: op, PermissionType: kmsg.ACLPermissionTypeAllow,
		}
		if resource == kmsg.ACLResourceTypeCluster {
			acl.ResourceName, acl.ResourcePatternType = "kafka-cluster", kmsg.ACLResourcePatternTypeLiteral
		}
		create.Creations = append(create.Creations, acl)
	}
	for _, result := range must(create.RequestWith(c.context(), client.Broker(2))).Results {
		check(c.T, kerr.ErrorForCode(result.ErrorCode))
	}
	c.administer(fmt.Sprint("ACLs for ", op), func(ctx context.Context, _ *kadm.Client) error {
		describe := &kmsg.DescribeACLsRequest{
			ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny, Operation: op,
			PermissionType: kmsg.ACLPermissionTypeAny,
		}
		for id := 1; id <= 2; id++ {
			resp, err := describe.RequestWith(ctx, client.Broker(id))
			if err != nil {
				return err
			}
			if len(resp.Resources) != len(create.Creations) {
				return fmt.Errorf("broker %d has %d resources", id, len(resp.Resources))
			}
		}
		return nil
	})
}
