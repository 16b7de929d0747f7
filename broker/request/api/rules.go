package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/internal/protocol/permission"
)

// rule describes how listeners handle one API key. A request without a rule is
// not supported.
type rule struct {
	key int16
	// broker and controller are the versions that each kind of listener supports.
	broker, controller versions
	// authorize checks the permissions. It may be omitted if the request requires no
	// permission, or only one permission on the cluster.
	authorize access.AuthorizeFunc
	// turn limits how many of these requests a broker computes concurrently. It is
	// set if the response can be large and computing it never blocks.
	turn bool
	// serve handles the request on a broker. On a controller, the quorum handles it.
	serve serveFunc
}

// versions is an inclusive range of supported versions. The zero value supports no
// version; served distinguishes it from a range that contains only version 0.
type versions struct {
	min, max int16
	served   bool
}

// v returns the range of versions from first to last.
func v(first, last int16) versions { return versions{first, last, true} }

// permissions returns the permissions that the request can require.
func (r *rule) permissions() []permission.Permission {
	list, _ := permission.Required(kmsg.Key(r.key))
	return list
}

// changes reports whether the request modifies the cluster and therefore belongs in the audit log.
func (r *rule) changes() bool {
	list := r.permissions()
	if len(list) == 0 {
		return false
	}
	switch list[0].Operation {
	case acl.Create, acl.Delete, acl.Alter, acl.AlterConfigs:
		return true
	}
	return false
}

// serveFunc handles one request. It has the same contract as server.Handler.Serve.
type serveFunc func(h *Handler, req *server.Request) (body server.Body, later bool, err error)

// beforeLogin is a placeholder for the SASL requests. Logins handles them, so they never reach a Handler.
func beforeLogin(*Handler, *server.Request) (server.Body, bool, error) { return nil, false, nil }

// on returns a serveFunc that decodes the request and calls method. The method may block.
// It returns nil if the connection has closed.
func on[R kmsg.Request](method func(*Handler, *server.Request, R) kmsg.Response) serveFunc {
	return func(h *Handler, req *server.Request) (server.Body, bool, error) {
		return h.decoded(req, false, func(r kmsg.Request) kmsg.Response { return method(h, req, r.(R)) })
	}
}

// waiting is like on, for requests that wait for other clients and so must not block other requests.
func waiting[R kmsg.Request](method func(*Handler, *server.Request, R) kmsg.Response) serveFunc {
	return func(h *Handler, req *server.Request) (server.Body, bool, error) {
		return h.decoded(req, true, func(r kmsg.Request) kmsg.Response { return method(h, req, r.(R)) })
	}
}

// rules returns the table of supported requests. The versions are those of Kafka 4.4,
// and every listed version is implemented.
//
// To support another key, add a row here, add its permissions to internal/protocol/permission,
// and put its method in a new file. TestEveryKeyHasARule fails if the permissions are missing.
func rules() []rule {
	var none versions
	return []rule{
		{key: 0, broker: v(3, 13), authorize: access.InHandler, serve: (*Handler).produce},
		{key: 1, broker: v(4, 18), controller: v(12, 18), authorize: access.InHandler, serve: (*Handler).fetch},
		{key: 2, broker: v(1, 11), authorize: access.AuthorizeListOffsets(), serve: on((*Handler).listOffsets)},
		{key: 3, broker: v(0, 13), authorize: access.InHandler, turn: true, serve: on((*Handler).metadata)},
		{key: 8, broker: v(2, 10), authorize: access.AuthorizeOffsetCommit(), serve: on((*Handler).offsetCommit)},
		{key: 9, broker: v(1, 10), authorize: access.AuthorizeOffsetFetch, serve: on((*Handler).offsetFetch)},
		{key: 10, broker: v(0, 6), authorize: access.InHandler, serve: on((*Handler).findCoordinator)},
		{key: 11, broker: v(0, 9), authorize: access.GroupOf(access.OnGroup(kmsg.JoinGroup), func(r *kmsg.JoinGroupRequest) string { return r.Group }), serve: waiting((*Handler).joinGroup)},
		{key: 12, broker: v(0, 4), authorize: access.GroupOf(access.OnGroup(kmsg.Heartbeat), func(r *kmsg.HeartbeatRequest) string { return r.Group }), serve: on((*Handler).heartbeat)},
		{key: 13, broker: v(0, 5), authorize: access.GroupOf(access.OnGroup(kmsg.LeaveGroup), func(r *kmsg.LeaveGroupRequest) string { return r.Group }), serve: on((*Handler).leaveGroup)},
		{key: 14, broker: v(0, 5), authorize: access.GroupOf(access.OnGroup(kmsg.SyncGroup), func(r *kmsg.SyncGroupRequest) string { return r.Group }), serve: waiting((*Handler).syncGroup)},
		{key: 15, broker: v(0, 6), authorize: access.AuthorizeDescribeGroups(), serve: on((*Handler).describeGroups)},
		{key: 16, broker: v(0, 5), authorize: access.AuthorizeListGroups, serve: on((*Handler).listGroups)},
		{key: 17, broker: v(0, 1), controller: v(0, 1), serve: beforeLogin},
		{key: 18, broker: v(0, 5), controller: v(0, 5), serve: on((*Handler).apiVersions)},
		{key: 19, broker: v(2, 7), controller: v(2, 7), authorize: access.AuthorizeCreateTopics(), serve: forwarded()},
		{key: 20, broker: v(1, 6), controller: v(1, 6), authorize: access.AuthorizeDeleteTopics(), serve: forwarded()},
		{key: 21, broker: v(0, 2), authorize: access.AuthorizeDeleteRecords(), serve: on((*Handler).deleteRecords)},
		{key: 22, broker: v(0, 5), authorize: access.AuthorizeInitProducerID, serve: on((*Handler).initProducerID)},
		{key: 23, broker: v(2, 4), authorize: access.AuthorizeOffsetForLeaderEpoch(), serve: on((*Handler).offsetForLeaderEpoch)},
		{key: 24, broker: v(0, 5), authorize: access.AuthorizeAddPartitions, serve: on((*Handler).addPartitions)},
		{key: 25, broker: v(0, 4), authorize: access.AuthorizeAddOffsets(), serve: on((*Handler).addOffsets)},
		{key: 26, broker: v(0, 5), authorize: access.AuthorizeEndTxn(), serve: on((*Handler).endTxn)},
		{key: 27, broker: v(1, 2), authorize: access.AuthorizeMarkers, serve: on((*Handler).writeMarkers)},
		{key: 28, broker: v(0, 6), authorize: access.AuthorizeTxnOffsetCommit(), serve: on((*Handler).txnOffsetCommit)},
		{key: 29, broker: v(1, 3), controller: v(1, 3), serve: on((*Handler).describeACLs)},
		{key: 30, broker: v(1, 3), controller: v(1, 3), serve: on((*Handler).alterACLs)},
		{key: 31, broker: v(1, 3), controller: v(1, 3), serve: on((*Handler).alterACLs)},
		{key: 32, broker: v(1, 4), controller: v(1, 4), authorize: access.AuthorizeDescribeConfigs(),
			turn: true, serve: on((*Handler).describeConfigs)},
		{key: 33, broker: v(0, 2), controller: v(0, 2), authorize: access.AuthorizeAlterConfigs(), serve: on((*Handler).alterConfigs)},
		{key: 34, broker: v(1, 2), serve: on((*Handler).alterReplicaLogDirs)},
		{key: 35, broker: v(1, 5), turn: true, serve: on((*Handler).describeLogDirs)},
		{key: 36, broker: v(0, 2), controller: v(0, 2), serve: beforeLogin},
		{key: 37, broker: v(0, 3), controller: v(0, 3), authorize: access.AuthorizeCreatePartitions(), serve: forwarded()},
		{key: 38, broker: v(1, 3), controller: v(1, 3), authorize: access.InHandler, serve: on((*Handler).changeToken)},
		{key: 39, broker: v(1, 2), controller: v(1, 2), serve: on((*Handler).changeToken)},
		{key: 40, broker: v(1, 2), controller: v(1, 2), serve: on((*Handler).changeToken)},
		{key: 41, broker: v(1, 3), controller: v(1, 3), authorize: access.InHandler, turn: true, serve: on((*Handler).describeTokens)},
		{key: 42, broker: v(0, 3), authorize: access.AuthorizeDeleteGroups(), serve: on((*Handler).deleteGroups)},
		{key: 43, broker: v(0, 2), controller: v(0, 2), serve: forwarded()},
		{key: 44, broker: v(0, 1), controller: v(0, 1), authorize: access.AuthorizeIncrementalAlterConfigs(), serve: on((*Handler).incrementalAlterConfigs)},
		{key: 45, broker: v(0, 1), controller: v(0, 1), serve: forwarded()},
		{key: 46, broker: v(0, 0), controller: v(0, 0), serve: forwarded()},
		{key: 47, broker: v(0, 0), authorize: access.AuthorizeOffsetDelete(), serve: on((*Handler).offsetDelete)},
		{key: 48, broker: v(0, 1), serve: on((*Handler).describeQuotas)},
		{key: 49, broker: v(0, 1), controller: v(0, 1), serve: forwarded()},
		{key: 50, broker: v(0, 0), controller: v(0, 0), serve: on((*Handler).describeScram)},
		{key: 51, broker: v(0, 0), controller: v(0, 0), serve: forwarded()},
		{key: 55, broker: v(0, 2), controller: v(0, 2), serve: forwarded()},
		{key: 56, broker: none, controller: v(2, 3)},
		{key: 57, broker: v(0, 2), controller: v(0, 2), serve: forwarded()},
		{key: 58, broker: none, controller: v(0, 0)},
		{key: 59, broker: none, controller: v(0, 1)},
		{key: 60, broker: v(0, 2), controller: v(0, 2), serve: on((*Handler).describeCluster)},
		{key: 61, broker: v(0, 0), authorize: access.AuthorizeDescribeProducers(), serve: on((*Handler).describeProducers)},
		{key: 62, broker: none, controller: v(0, 4)},
		{key: 63, broker: none, controller: v(0, 2)},
		{key: 64, broker: v(0, 0), controller: v(0, 0), serve: forwarded()},
		{key: 65, broker: v(0, 0), authorize: access.AuthorizeDescribeTransactions(), serve: on((*Handler).describeTransactions)},
		{key: 66, broker: v(0, 2), authorize: access.AuthorizeListTransactions, serve: on((*Handler).listTransactions)},
		{key: 67, broker: none, controller: v(0, 0)},
		{key: 68, broker: v(0, 1), authorize: access.AuthorizeConsumerGroupHeartbeat(), serve: on((*Handler).consumerGroupHeartbeat)},
		{key: 69, broker: v(0, 1), authorize: access.AuthorizeConsumerGroupDescribe(), serve: on((*Handler).consumerGroupDescribe)},
		{key: 70, broker: none, controller: v(0, 0)},
		{key: 71, broker: v(0, 0), serve: on((*Handler).telemetrySubscriptions)},
		{key: 72, broker: v(0, 0), serve: on((*Handler).pushTelemetry)},
		{key: 73, broker: none, controller: v(0, 0)},
		{key: 74, broker: v(0, 1), authorize: access.AuthorizeListConfigResources, serve: on((*Handler).listConfigResources)},
		{key: 75, broker: v(0, 0), authorize: access.InHandler, turn: true, serve: on((*Handler).describeTopicPartitions)},
		{key: 76, broker: v(1, 1), authorize: access.AuthorizeShareHeartbeat(), serve: on((*Handler).shareGroupHeartbeat)},
		{key: 77, broker: v(1, 1), authorize: access.InHandler, serve: on((*Handler).shareGroupDescribe)},
		{key: 78, broker: v(1, 2), authorize: access.InHandler, serve: (*Handler).shareFetch},
		{key: 79, broker: v(1, 2), authorize: access.InHandler, serve: waiting((*Handler).shareAcknowledge)},
		{key: 80, broker: v(0, 1), controller: v(0, 1), serve: forwarded()},
		{key: 81, broker: v(0, 0), controller: v(0, 0), serve: forwarded()},
		{key: 83, broker: v(0, 0), serve: on((*Handler).shareState)},
		{key: 84, broker: v(0, 0), serve: on((*Handler).shareState)},
		{key: 85, broker: v(0, 1), serve: on((*Handler).shareState)},
		{key: 86, broker: v(0, 0), serve: on((*Handler).shareState)},
		{key: 87, broker: v(0, 1), serve: on((*Handler).shareState)},
		{key: 88, broker: v(0, 1), authorize: access.AuthorizeStreamsHeartbeat(), serve: on((*Handler).streamsHeartbeat)},
		{key: 89, broker: v(0, 1), authorize: access.InHandler, serve: on((*Handler).describeStreamsGroups)},
		{key: 90, broker: v(0, 1), authorize: access.InHandler, serve: on((*Handler).describeShareGroupOffsets)},
		{key: 91, broker: v(0, 0), authorize: access.AuthorizeAlterShareOffsets(), serve: on((*Handler).alterShareGroupOffsets)},
		{key: 92, broker: v(0, 0), authorize: access.AuthorizeDeleteShareOffsets(), serve: on((*Handler).deleteShareGroupOffsets)},
		{key: 93, broker: v(0, 0), authorize: access.GroupOf(acl.Read, func(r *kmsg.StreamsGroupTopologyDescriptionUpdateRequest) string { return r.Group }), serve: on((*Handler).streamsDescription)},
		{key: 94, broker: v(0, 0), controller: v(0, 0), serve: forwarded()},
	}
}

// ruleTable indexes the rules of one kind of listener by API key.
type ruleTable struct {
	byKey  [kmsg.MaxKey + 1]*rule
	served [kmsg.MaxKey + 1]versions
	keys   []int16
	// mixed is set if the broker has started under Kafka's controllers.
	mixed bool
}

// brokerRules returns the rules of a broker listener.
func brokerRules() *ruleTable { return newRuleTable(func(r *rule) versions { return r.broker }) }

// controllerRules returns the rules of a controller listener.
func controllerRules() *ruleTable {
	return newRuleTable(func(r *rule) versions {
		if r.key == keyFetch { // a controller serves only the metadata log, which contains all users' credentials
			r.authorize = access.OnCluster(acl.ClusterAction)
		}
		return r.controller
	})
}

func newRuleTable(of func(*rule) versions) *ruleTable {
	t := &ruleTable{}
	all := rules()
	for i := range all {
		r := &all[i]
		if list := r.permissions(); r.authorize == nil && len(list) == 1 && list[0].Resource == acl.Cluster {
			r.authorize = access.OnCluster(list[0].Operation)
		}
		if vs := of(r); vs.served {
			t.byKey[r.key], t.served[r.key] = r, vs
			t.keys = append(t.keys, r.key)
		}
	}
	return t
}

// find returns the rule for a request, or nil if the key or version is not supported.
func (t *ruleTable) find(key, version int16) *rule {
	if key < 0 || int(key) >= len(t.byKey) || t.byKey[key] == nil {
		return nil
	}
	if vs := t.served[key]; version < vs.min || version > vs.max {
		return nil
	}
	return t.byKey[key]
}

// turn reports whether the broker limits the concurrency of requests with this key.
func (t *ruleTable) turn(key int16) bool {
	return key >= 0 && int(key) < len(t.byKey) && t.byKey[key] != nil && t.byKey[key].turn
}
