package broker_test

import (
	"regexp"
	"runtime/pprof"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
)

// A fetch that is waiting when Read is revoked returns no record that is written afterwards.
func TestRevocationReachesWaitingFetches(t *testing.T) {
	c, in := newACLCluster(t, config.Property{Name: "moldau.group.share.pacing.enable", Value: "false"})
	admin := in(1, "node")
	admin.createNew(kmsg.CreateTopicsRequestTopic{
		Topic: "t", NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1}}},
	})
	admin.configureGroup("g", "share.auto.offset.reset=earliest")
	admin.produceUntilTaken("t", 0, "public")
	end := admin.listOffset("t", 0, -1).Offset
	// revokeDuring returns the response to a request that waits during a revocation and a later write.
	revokeDuring := func(alice *client, req kmsg.Request, revoked kmsg.ACLResourceType) kmsg.Response {
		alice.sendOnly(req)
		alice.eventually("a waiting fetch", aFetchWaits)
		admin.roundTrip(&kmsg.DeleteACLsRequest{Version: 3, Filters: []kmsg.DeleteACLsRequestFilter{{
			ResourceType: revoked, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
			Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
		}}})
		admin.enqueue(records(t, batch.CodecNone, "secret"))
		return alice.receive(req)
	}

	admin.allowAliceToRead()
	fetch := fetchOf(12, fetchSpec{topic: "t", offsets: map[int32]int64{0: end}}.topics())
	fetch.MaxWaitMillis = 300_000
	got := revokeDuring(in(1, "alice"), fetch, kmsg.ACLResourceTypeTopic).(*kmsg.FetchResponse).Topics[0].Partitions[0]
	if kafka.ErrorCode(got.ErrorCode) != kafka.ErrTopicAuthorizationFailed || len(got.RecordBatches) > 0 {
		t.Errorf("Fetch: %s with %d bytes", kafka.ErrorCode(got.ErrorCode).Name(), len(got.RecordBatches))
	}

	admin.findCoordinator("g")
	find := &kmsg.FindCoordinatorRequest{Version: 4, CoordinatorKeys: []string{"g"}}
	coordinator := admin.roundTrip(find).(*kmsg.FindCoordinatorResponse).Coordinators[0].NodeID
	id := in(coordinator, "node").joinShare("g", "first", "t").topic
	for _, revoked := range []kmsg.ACLResourceType{kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup} {
		admin.allowAliceToRead()
		m := &sharer{client: in(1, "alice"), group: "g", id: revoked.String(), topic: id}
		m.eventually("the earlier records", func() bool {
			req := m.fetchRequest()
			req.MinBytes = 1
			return acquiredIn(m.roundTrip(req)) != ""
		})
		for acquiredIn(m.roundTrip(m.fetchRequest())) != "" {
		}
		req := m.fetchRequest()
		req.MinBytes, req.MaxWaitMillis = 1, 300_000
		if acquired := acquiredIn(revokeDuring(m.client, req, revoked)); acquired != "" {
			t.Errorf("ShareFetch acquired %s without Read on the %s", acquired, revoked)
		}
	}
	c.stopAll()
}

// allowAliceToRead grants Read on all topics and groups.
func (c *client) allowAliceToRead() {
	for _, kind := range []kmsg.ACLResourceType{kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup} {
		c.roundTrip(&kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{{
			ResourceType: kind, ResourceName: "*", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:alice", Host: "*", Operation: kmsg.ACLOperationRead,
			PermissionType: kmsg.ACLPermissionTypeAllow,
		}}})
	}
}

// aFetchWaits reports whether a Fetch or ShareFetch request has passed its authorization. No response shows that.
func aFetchWaits() bool {
	var stacks strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&stacks, 1)
	return regexp.MustCompile(`\(\*fetch(Call)?\)\.gather`).MatchString(stacks.String())
}
