package actor

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// FindCoordinator looks up a group's coordinator.
func (c *Client) FindCoordinator(group string) (int32, bool) {
	return c.FindCoordinatorOf(GroupKind, group)
}

// Kinds of coordinators.
const (
	GroupKind = 0
	TxnKind   = 1
)

// FindCoordinatorOf looks up the coordinator of a group or a transactional ID.
func (c *Client) FindCoordinatorOf(kind int8, key string) (int32, bool) {
	l := c.Link(AnyNode)
	if l == nil {
		return AnyNode, false
	}
	req := kmsg.NewPtrFindCoordinatorRequest()
	least := int16(AnyVersion)
	if kind != GroupKind {
		least = findOthers
	}
	c.SetVersion(req, least)
	req.CoordinatorKey, req.CoordinatorKeys, req.CoordinatorType = key, []string{key}, kind
	resp, ok := c.Unrecorded(l, req).(*kmsg.FindCoordinatorResponse)
	if !ok {
		return AnyNode, false
	}
	if resp.Version < findCoordinators {
		resp.Coordinators = []kmsg.FindCoordinatorResponseCoordinator{{Key: key, NodeID: resp.NodeID, Host: resp.Host, Port: resp.Port, ErrorCode: resp.ErrorCode}}
	}
	if len(resp.Coordinators) != 1 || resp.Coordinators[0].Key != key {
		c.Env.Recorder.Fail(c.Env.Name, "the FindCoordinator response does not match the request")
		return AnyNode, false
	}
	response := &resp.Coordinators[0]
	if response.ErrorCode != 0 {
		c.Pause(RetryLater)
		return AnyNode, false
	}
	c.reach(response.NodeID, address(response.Host, response.Port))
	if kind == GroupKind && c.GroupLogs == 0 {
		c.learnLogs(l)
	}
	return c.cling(Role{Kind: kind, Key: key}, leader{Node: response.NodeID}).Node, true
}

// reach adds the address of a node, which the metadata may have omitted because the node was
// offline.
func (c *Client) reach(node int32, addr string) {
	if !slices.ContainsFunc(c.Brokers, func(b KafkaBroker) bool { return b.Node == node }) {
		c.Brokers = append(c.Brokers, KafkaBroker{node, addr})
	}
}
