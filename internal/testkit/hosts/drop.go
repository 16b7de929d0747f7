package hosts

import (
	"fmt"
	"strings"
)

// Traffic selects packets that travel in one direction. A packet must match all fields that are set.
type Traffic struct {
	// From is the sender. Nil selects all senders, including the clients.
	From *Host
	// To is the receiver, and is required. Its connections to itself are never selected.
	To *Host
	// Port is the destination port. The responses on the connections that To has opened go to other ports.
	Port int
	// NewConnections selects only the packets that open a TCP connection.
	NewConnections bool
	// LongerThan selects the packets with more bytes, as a link with a smaller MTU does.
	LongerThan int
	// Percent selects this share of the packets, at random.
	Percent int
	// AboveBytesPerSecond selects the packets that exceed a bandwidth. A burst may use the bytes of one second.
	AboveBytesPerSecond int
}

// Drop discards the traffic until heal is called. The receiver discards it, so the sender gets no error. Several drops
// can apply concurrently, and each heals separately.
func (n *Network) Drop(traffic Traffic) (heal func()) {
	n.t.Helper()
	n.rules++
	table := fmt.Sprint("table ip drop", n.rules)
	traffic.To.Run("nft", fmt.Sprintf("%s { chain input { type filter hook input priority 0; %s drop; }; }", table, traffic.match()))
	return func() {
		n.t.Helper()
		traffic.To.Run("nft", "delete "+table)
	}
}

// match returns the conditions in the syntax of nftables.
func (t Traffic) match() string {
	conditions := []string{"iifname != lo"}
	if t.From != nil {
		conditions = append(conditions, "ip saddr "+t.From.address)
	}
	if t.Port != 0 {
		conditions = append(conditions, fmt.Sprint("meta l4proto { tcp, udp } th dport ", t.Port))
	}
	if t.NewConnections {
		conditions = append(conditions, "tcp flags & (syn | ack) == syn")
	}
	if t.LongerThan != 0 {
		conditions = append(conditions, fmt.Sprint("meta length > ", t.LongerThan))
	}
	if t.Percent != 0 {
		conditions = append(conditions, fmt.Sprint("numgen random mod 100 <= ", t.Percent-1))
	}
	// The limit is last, so that it counts only the packets that match the other conditions.
	if t.AboveBytesPerSecond != 0 {
		conditions = append(conditions, fmt.Sprintf("limit rate over %d bytes/second", t.AboveBytesPerSecond))
	}
	return strings.Join(conditions, " ")
}
