package classic

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// handleHeartbeat handles Heartbeat (key 12), versions 0 to 4. Version 3 adds instance IDs
// (KIP-345). During a rebalance, a heartbeat renews the session and returns REBALANCE_IN_PROGRESS,
// which makes the member rejoin.
func (m *Type) handleHeartbeat(req *coord.Request, r *kmsg.HeartbeatRequest) {
	resp := kmsg.NewPtrHeartbeatResponse()
	resp.ErrorCode = int16(m.heartbeat(r))
	m.Reply(req, resp)
}

func (m *Type) heartbeat(r *kmsg.HeartbeatRequest) kafka.ErrorCode {
	if r.Group == "" {
		return kafka.ErrInvalidGroupID
	}
	g := m.find(r.Group)
	if g == nil {
		return kafka.ErrUnknownMemberID
	}
	mb, code := g.check(r.MemberID, r.InstanceID)
	switch {
	case code != kafka.ErrNone:
		return code
	case r.Generation != g.generation:
		return kafka.ErrIllegalGeneration
	}
	m.touch(mb)
	if g.state == PreparingRebalance {
		return kafka.ErrRebalanceInProgress
	}
	return kafka.ErrNone
}
