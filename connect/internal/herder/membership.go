package herder

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/connect/worker"
	"github.com/moldau/moldau/internal/client/kafkaclient/membership"
)

// The group protocol of Kafka Connect.
const (
	protocolType = "connect"
	protocolName = "compatible"
)

// rebalance is the result of a rebalance for this worker.
type rebalance struct {
	wireAssignment
	isLeader   bool
	generation int32
}

// newMember returns this worker's membership in the group.
func (h *Herder) newMember() *membership.Member {
	return membership.New(membership.Config{
		Client: h.Client, Clock: h.Clock, Logger: h.Logger,
		Group: h.GroupID, ProtocolType: protocolType, Protocol: protocolName,
		SessionTimeout: h.Session, HeartbeatInterval: h.Heartbeat, RebalanceTimeout: h.Rebalance,
		Metadata: h.metadata, Assign: h.assign, Joined: h.joined, Lost: h.lost, JoinFailed: h.joinFailed,
	})
}

// AssignedTasks returns the tasks that are assigned to this worker. The caller must not modify them.
func (h *Herder) AssignedTasks() []worker.TaskID {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.rebalance == nil {
		return nil
	}
	return h.rebalance.Tasks
}

// MemberURL returns the address of the group member with the given worker ID.
func (h *Herder) MemberURL(ctx context.Context, id string) (string, error) {
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Groups = []string{h.GroupID}
	resp, err := req.RequestWith(ctx, h.Client)
	if err != nil {
		return "", err
	}
	for _, group := range resp.Groups {
		for _, described := range group.Members {
			if m, err := decodeMember(described.MemberID, described.ProtocolMetadata); err == nil && workerID(m.URL) == id {
				return m.URL, nil
			}
		}
	}
	return "", fmt.Errorf("worker %s is not a member of group %s", id, h.GroupID)
}
