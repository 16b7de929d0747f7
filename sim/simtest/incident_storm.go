package simtest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

const (
	// assignmentTimeout is the time for which the extra member of a group with the consumer protocol
	// waits for partitions. A group may have none to spare.
	assignmentTimeout = 12 * time.Second
	// extraHeartbeatEvery is the interval between the heartbeats of that member.
	extraHeartbeatEvery = 250 * time.Millisecond
)

func (c *Cluster) planRebalanceStorm(random *rand.Rand) plan {
	rounds := 4 + random.IntN(3)
	stay, gap := between(random, 200*time.Millisecond, 700*time.Millisecond), between(random, 500*time.Millisecond, 1500*time.Millisecond)
	return plan{
		trigger: memberRead, match: c.matchMemberRead, flexible: true,
		text: fmt.Sprintf("join the group %d times for %v, with gaps of %v", rounds, stay, gap),
		run: func(t *trigger) error {
			t.release(true)
			m := c.member(t.clientID)
			for round := 1; round <= rounds; round++ {
				if err := c.sleep(gap); err != nil {
					return err
				}
				if _, clientIDs, err := c.describe(m); err == nil && len(clientIDs) == 0 && round == 1 {
					return fmt.Errorf("all members left group %q before the first rebalance", m.group)
				}
				c.advance(exposed)
				if err := c.visit(m, round, stay); err != nil {
					return fmt.Errorf("cannot join group %q: %w", m.group, err)
				}
				c.logf("%s: an extra member joined and left group %q (%d of %d)", RebalanceStorm, m.group, round, rounds)
			}
			return nil
		},
	}
}

// visit joins the group of m with the subscription of m, and leaves after the time stay.
func (c *Cluster) visit(m member, round int, stay time.Duration) error {
	n, err := c.coordinator(m.group)
	if err != nil {
		return err
	}
	if m.join != nil {
		return c.visitClassic(n, m.join, stay)
	}
	return c.visitConsumer(n, m.heartbeat, fmt.Sprintf("%s-%d", ownClientID, round), stay)
}

func (c *Cluster) visitClassic(n *node, model *kmsg.JoinGroupRequest, stay time.Duration) error {
	join := kmsg.NewPtrJoinGroupRequest()
	join.Group, join.ProtocolType = model.Group, model.ProtocolType
	join.SessionTimeoutMillis, join.RebalanceTimeoutMillis = model.SessionTimeoutMillis, max(model.RebalanceTimeoutMillis, model.SessionTimeoutMillis)
	for _, protocol := range model.Protocols {
		join.Protocols = append(join.Protocols, withoutPartitions(protocol))
	}
	joined, err := call[*kmsg.JoinGroupResponse](c, n, 3, join) // this version needs no member ID
	if err != nil {
		return err
	}
	if err := codeError(joined.ErrorCode, nil); err != nil {
		return err
	}
	// A group leader must assign the partitions. The extra member cannot, so it leaves immediately.
	if joined.LeaderID != joined.MemberID {
		// The sync fails if another rebalance has begun, which serves the storm equally well.
		if _, err := call[*kmsg.SyncGroupResponse](c, n, 3, &kmsg.SyncGroupRequest{Group: join.Group, Generation: joined.Generation, MemberID: joined.MemberID}); err != nil {
			return err
		}
		if err := c.sleep(stay); err != nil {
			return err
		}
	}
	_, err = call[*kmsg.LeaveGroupResponse](c, n, 1, &kmsg.LeaveGroupRequest{Group: join.Group, MemberID: joined.MemberID})
	return err
}

// withoutPartitions returns a copy of a member's subscription that claims no partitions.
func withoutPartitions(protocol kmsg.JoinGroupRequestProtocol) kmsg.JoinGroupRequestProtocol {
	subscription := kmsg.NewConsumerMemberMetadata()
	if subscription.ReadFrom(protocol.Metadata) != nil {
		return protocol
	}
	subscription.OwnedPartitions, subscription.Generation = nil, -1
	if strings.HasSuffix(protocol.Name, "sticky") { // these assignors repeat the partitions there
		subscription.UserData = nil
	}
	return kmsg.JoinGroupRequestProtocol{Name: protocol.Name, Metadata: subscription.AppendTo(nil)}
}

func (c *Cluster) visitConsumer(n *node, model *kmsg.ConsumerGroupHeartbeatRequest, memberID string, stay time.Duration) error {
	heartbeat := *model
	heartbeat.MemberID, heartbeat.InstanceID, heartbeat.Topics = memberID, nil, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for began := time.Now(); time.Since(began) < assignmentTimeout; {
		response, err := call[*kmsg.ConsumerGroupHeartbeatResponse](c, n, 1, &heartbeat)
		if err != nil {
			return err
		}
		if err := codeError(response.ErrorCode, response.ErrorMessage); errors.Is(err, kafka.ErrFencedMemberEpoch) {
			break
		} else if err != nil {
			return err
		}
		if response.Assignment != nil && len(response.Assignment.Topics) > 0 {
			break
		}
		heartbeat.MemberEpoch = response.MemberEpoch
		if err := c.sleep(extraHeartbeatEvery); err != nil {
			return err
		}
	}
	if err := c.sleep(stay); err != nil {
		return err
	}
	heartbeat.MemberEpoch = -1
	_, err := call[*kmsg.ConsumerGroupHeartbeatResponse](c, n, 1, &heartbeat)
	return err
}
