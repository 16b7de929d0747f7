package broker_test

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/policy/sasl"
)

// An ACL change is in effect on every node by the time it is acknowledged.
func TestACLChangesApplyOnAllNodes(t *testing.T) {
	c, in := newACLCluster(t)
	nodes := []int32{1, 2, 3}
	admins, alices := map[int32]*client{}, map[int32]*client{}
	for _, id := range nodes {
		admins[id], alices[id] = in(id, "node"), in(id, "alice")
	}
	topic := "t"
	in(1, "node").createTopic(topic, 1)
	for _, id := range nodes {
		c.await(fmt.Sprint("t at node ", id), func() bool { return admins[id].hasTopic(topic) })
	}
	rule := kmsg.CreateACLsRequestCreation{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: topic, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:alice", Host: "*", Operation: kmsg.ACLOperationDescribe, PermissionType: kmsg.ACLPermissionTypeAllow,
	}
	asks := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
	for round := range 30 {
		by := nodes[round%len(nodes)]
		want := kafka.ErrNone
		var code int16
		if round%2 == 0 {
			code = admins[by].roundTrip(&kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{rule}}).(*kmsg.CreateACLsResponse).Results[0].ErrorCode
		} else {
			want = kafka.ErrTopicAuthorizationFailed
			code = admins[by].roundTrip(&kmsg.DeleteACLsRequest{Version: 3, Filters: []kmsg.DeleteACLsRequestFilter{{
				ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny, Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
			}}}).(*kmsg.DeleteACLsResponse).Results[0].ErrorCode
		}
		if code != 0 {
			t.Fatalf("round %d: %s", round, kafka.ErrorCode(code))
		}
		for _, id := range nodes {
			if got := kafka.ErrorCode(alices[id].roundTrip(asks).(*kmsg.MetadataResponse).Topics[0].ErrorCode); got != want {
				t.Errorf("round %d, node %d: %s, want %s", round, id, got.Name(), want.Name())
			}
		}
	}
	c.stopAll()
}

// newACLCluster starts three nodes with the authorizer, the super user "node" and the user "alice".
// It returns a function that authenticates to a node.
func newACLCluster(t *testing.T, more ...config.Property) (*cluster, func(id int32, user string) *client) {
	c := newCluster(t)
	c.voters(append(more,
		config.Property{Name: "listener.security.protocol.map", Value: "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"},
		config.Property{Name: "sasl.enabled.mechanisms", Value: "PLAIN"}, config.Property{Name: "sasl.mechanism.inter.broker.protocol", Value: "PLAIN"},
		config.Property{Name: "sasl.jaas.config", Value: `x required username="node" password="s" user_node="s" user_alice="s";`},
		config.Property{Name: "authorizer.class.name", Value: config.StandardAuthorizer}, config.Property{Name: "super.users", Value: "User:node;User:ANONYMOUS"},
	)...)
	return c, func(id int32, user string) *client {
		cl := c.nodes[id].client()
		if code := cl.logIn(sasl.NewPlainClient(user, "s"), sasl.Plain); code != kafka.ErrNone {
			t.Fatalf("%s at node %d: %s", user, id, code)
		}
		return cl
	}
}

// As in Kafka, a client that may describe a missing topic but not create it gets an authorization
// error. A producer would retry UNKNOWN_TOPIC_OR_PARTITION until its timeout.
func TestAutoCreationWithoutPermission(t *testing.T) {
	c, in := newACLCluster(t)
	admin, alice, topic := in(1, "node"), in(1, "alice"), "missing"
	allow := func(op kmsg.ACLOperation) {
		admin.roundTrip(&kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{{
			ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: topic, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:alice", Host: "*", Operation: op, PermissionType: kmsg.ACLPermissionTypeAllow,
		}}})
	}
	metadata := func(create bool) kafka.ErrorCode {
		req := &kmsg.MetadataRequest{Version: 12, AllowAutoTopicCreation: create, Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
		return kafka.ErrorCode(alice.roundTrip(req).(*kmsg.MetadataResponse).Topics[0].ErrorCode)
	}
	allow(kmsg.ACLOperationWrite)
	if got := metadata(false); got != kafka.ErrUnknownTopicOrPartition {
		t.Errorf("without automatic creation: got %s", got)
	}
	if got := metadata(true); got != kafka.ErrTopicAuthorizationFailed {
		t.Errorf("with automatic creation: got %s", got)
	}
	allow(kmsg.ACLOperationCreate)
	c.await("the created topic", func() bool { return metadata(true) == kafka.ErrNone })
	c.stopAll()
}
