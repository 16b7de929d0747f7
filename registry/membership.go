package registry

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/kafkaclient/membership"
)

// The group protocol of Confluent Schema Registry.
const (
	protocolType = "sr"
	protocolName = "v0"
)

// rebalanceTimeout is how long the group waits for its members to rejoin.
const rebalanceTimeout = time.Minute

// newMember returns this instance's membership in the group that elects the leader.
// The member reports the result of each election to o.
func (o *leadership) newMember(client *kgo.Client, group string, self identity) *membership.Member {
	set := o.host.Settings
	return membership.New(membership.Config{
		Client: client, Clock: o.host.Clock, Logger: o.host.Logger,
		Group: group, ProtocolType: protocolType, Protocol: protocolName,
		SessionTimeout:    set.Millis("kafkagroup.session.timeout.ms"),
		HeartbeatInterval: set.Millis("kafkagroup.heartbeat.interval.ms"),
		RebalanceTimeout:  rebalanceTimeout,
		Metadata: func() []byte {
			b, _ := json.Marshal(self) // cannot fail for strings, numbers and booleans
			return b
		},
		Assign: assign,
		Joined: func(g membership.Generation) error {
			elected := &assignment{}
			if err := json.Unmarshal(g.Assignment, elected); err != nil {
				return fmt.Errorf("decode the group assignment: %w", err)
			}
			self.Leader = elected.Member == g.MemberID
			o.setLeader(elected, g.MemberID)
			return nil
		},
		Lost: func() {
			self.Leader = false
			o.setLeader(nil, "")
		},
		JoinFailed: func(error) { o.setLeader(nil, "") },
	})
}

// assign elects the registry's leader and gives every member the same assignment.
func assign(_ string, peers []membership.Peer) (map[string][]byte, error) {
	var members []member
	for _, p := range peers {
		m, err := readMember(p.ID, p.Metadata)
		if err != nil {
			return nil, err
		}
		members = append(members, m)
	}
	elected, err := json.Marshal(elect(members))
	out := make(map[string][]byte, len(members))
	for _, m := range members {
		out[m.id] = elected
	}
	return out, err
}
