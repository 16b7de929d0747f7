package explore

import (
	"encoding/binary"
	"fmt"

	"github.com/moldau/moldau/broker/partition/replica"
)

// message is a delayed message, which may be delivered at any time.
type message struct {
	kind     messageKind
	from, to int
	epoch    int64 // incarnation of the sender
	position replica.Position
	ask      replica.Ask
	response replica.Answer
	proposal replica.Proposal
}

type messageKind uint8

const (
	heldFetch    messageKind = iota // a follower's request
	heldResponse                    // a leader's response; to is the follower
	heldReport
	heldAlter
	heldStream // a leader's session with a stream; its delivery sends the next response
)

func (m *message) encode(dst []byte) []byte {
	dst = append(dst, byte(m.kind), byte(m.from), byte(m.to))
	for _, v := range []int64{
		m.epoch, m.position.BrokerEpoch, int64(m.position.LeaderEpoch), m.position.LEO, int64(m.position.LastEpoch), m.position.Durable,
		int64(m.position.DurableEpoch), m.position.LogStart, m.ask.Offset, int64(m.ask.LastEpoch), int64(m.ask.LeaderEpoch), int64(m.ask.Leader),
		int64(m.ask.Incarnation), m.ask.HighWatermark, int64(m.response.Code), m.response.HighWatermark, m.response.LogStart,
		int64(m.response.Diverging.Epoch), m.response.Diverging.Offset, int64(len(m.response.Batches)),
		int64(m.response.Step), int64(m.response.Request),
	} {
		dst = binary.AppendVarint(dst, v)
	}
	dst = append(dst, m.response.Data.Bytes...)
	return appendProposal(dst, &m.proposal)
}

func (m *message) String() string {
	switch m.kind {
	case heldFetch:
		return fmt.Sprintf("fetch of %s at %d, D %d, epoch %d", name(m.from), m.ask.Offset, m.ask.Durable, m.ask.LeaderEpoch)
	case heldResponse:
		return fmt.Sprintf("response to %s's fetch at %d, epoch %d", name(m.to), m.ask.Offset, m.ask.LeaderEpoch)
	case heldStream:
		return fmt.Sprintf("stream to %s at %d, epoch %d", name(m.to), m.ask.Offset, m.ask.LeaderEpoch)
	case heldReport:
		return fmt.Sprintf("report of %s: D %d, epoch %d", name(m.from), m.position.Durable, m.position.LeaderEpoch)
	}
	return fmt.Sprintf("AlterPartition of %s: %s", name(m.from), proposalText(&m.proposal))
}

func proposalText(p *replica.Proposal) string {
	var isr []int32
	for _, m := range p.ISR {
		isr = append(isr, m.Broker)
	}
	return fmt.Sprintf("ISR %s, epochs %d/%d", members(isr), p.LeaderEpoch, p.PartitionEpoch)
}

// held holds the delayed messages, oldest first.
type held struct{ messages []message }

func (h *held) encode(dst []byte) []byte {
	dst = append(dst, byte(len(h.messages)))
	for i := range h.messages {
		dst = h.messages[i].encode(dst)
	}
	return dst
}

// with returns a copy of h with m added.
func (h *held) with(m message) *held {
	return &held{append(append([]message(nil), h.messages...), m)}
}

// without returns a copy of h without its n-th message.
func (h *held) without(n int) *held {
	return &held{append(append([]message(nil), h.messages[:n]...), h.messages[n+1:]...)}
}
