package healthapi

import (
	"slices"
	"strings"
	"time"
)

// Host describes the faults that leave a broker running: broken links, and a slow disk or network.
type Host struct {
	// Brokers and Controllers list the nodes whose inter-broker or controller listener the broker cannot
	// reach. Controllers includes the nodes that are down.
	Brokers     []Link `json:"brokers,omitempty"`
	Controllers []Link `json:"controllers,omitempty"`
	// CutOff is set while the broker names no leaders, because its metadata may be stale.
	CutOff bool `json:"cutOff,omitempty"`
	// Avoided is set while the controller moves leaderships away from the broker because of broken links.
	Avoided bool `json:"avoided,omitempty"`
	// Demotion is the cause for which the broker is demoted, or empty.
	Demotion Resource `json:"demotion,omitempty"`
	// DiskMs is the median duration of a sync in Disk, which is the slowest log directory. NetworkMs is
	// the median round-trip time to the nearest controller on another node. Both are 0 if they are unknown.
	Disk      string  `json:"disk,omitempty"`
	DiskMs    float64 `json:"diskMs,omitempty"`
	NetworkMs float64 `json:"networkMs,omitempty"`
	// DiskFault is set while a log directory is stalled, full or offline.
	DiskFault bool `json:"diskFault,omitempty"`
	// DiskStalled is set while a write or a sync has run for longer than moldau.disk.stall.ms.
	DiskStalled bool `json:"diskStalled,omitempty"`
	// Behind lists the demoted brokers that lag too much to join the ISR of a partition that the broker leads.
	Behind []int32 `json:"behind,omitempty"`
	// Stalls is omitted for Request.HostOnly.
	Stalls []Stall `json:"stalls,omitempty"`
	// Mixed is nil unless Kafka's controllers manage the broker.
	Mixed *Mixed `json:"mixed,omitempty"`
	// Unfinalized is set from the switch to Moldau's controllers until the replicas have their final durability.
	Unfinalized bool `json:"unfinalized,omitempty"`
}

// Mixed is the report of a broker in an Apache Kafka cluster.
type Mixed struct {
	// Brokers is the number of registered brokers, and KafkaBrokers lists those that run Apache Kafka.
	Brokers      int     `json:"brokers"`
	KafkaBrokers []int32 `json:"kafkaBrokers,omitempty"`
	// Held lists the topics in which the broker was elected uncleanly, and does not lead yet.
	Held []string `json:"held,omitempty"`
}

// StallLimit is the time without a commit after which a leader or a controller counts as stalled. It exceeds
// the commit latency with round trips and syncs of a second.
const StallLimit = 5 * time.Second

// Stall counts the partitions that a broker leads, and whose commits wait for one replica.
type Stall struct {
	Replica    int32 `json:"replica"` // a follower in the ISR, or the broker itself
	Partitions int   `json:"partitions"`
	ForMs      int64 `json:"forMs"` // the longest wait
}

// AddStall records that a partition has waited for a replica. It ignores a wait below StallLimit.
func (h *Host) AddStall(replica int32, waited time.Duration) {
	if waited < StallLimit {
		return
	}
	at := slices.IndexFunc(h.Stalls, func(s Stall) bool { return s.Replica == replica })
	if at < 0 {
		at = len(h.Stalls)
		h.Stalls = append(h.Stalls, Stall{Replica: replica})
	}
	s := &h.Stalls[at]
	s.Partitions++
	s.ForMs = max(s.ForMs, waited.Milliseconds())
}

// Link is a listener of another node that a broker cannot reach.
type Link struct {
	Node    int32  `json:"node"`
	Address string `json:"address"`
	ForMs   int64  `json:"forMs"`
	Error   string `json:"error"`
	// Avoided is the Host.Avoided of a broker, whose own report may be unavailable.
	Avoided bool `json:"avoided,omitempty"`
}

// DropsLargePackets reports whether the link seems to pass only small packets. Either a probe has found
// that, or the TCP connection opened and the TLS handshake, which has large messages, then timed out.
func (l Link) DropsLargePackets() bool {
	handshakeHangs := strings.Contains(l.Error, "TLS handshake") && strings.Contains(l.Error, "timeout")
	return handshakeHangs || strings.Contains(l.Error, "check the MTU")
}

// FindLink returns the link to a node.
func FindLink(links []Link, node int32) (link Link, found bool) {
	at := slices.IndexFunc(links, func(l Link) bool { return l.Node == node })
	if at < 0 {
		return Link{}, false
	}
	return links[at], true
}

// Resource is a part of a host that can be slow, or another cause of a demotion.
type Resource string

// The resources.
const (
	Disk    Resource = "disk"
	Network Resource = "network"
	// Unstable is the cause for a broker that keeps failing and returning. It has no latency.
	Unstable Resource = "unstable"
)

// LatencyMs returns the latency of a resource, or 0.
func (h *Host) LatencyMs(r Resource) float64 {
	switch r {
	case Disk:
		return h.DiskMs
	case Network:
		return h.NetworkMs
	}
	return 0
}

// The prefixes of the entries in Node.Problems that repeat Node.Host.
const (
	ProblemUnreachable = "cannot reach "
	ProblemCutOff      = "cut off from the cluster"
	ProblemAvoided     = "avoided as a leader"
	ProblemDemoted     = "demoted"
)

// IsHostProblem reports whether an entry in Node.Problems repeats Node.Host.
func IsHostProblem(problem string) bool {
	for _, prefix := range []string{ProblemUnreachable, ProblemCutOff, ProblemAvoided, ProblemDemoted} {
		if strings.HasPrefix(problem, prefix) {
			return true
		}
	}
	return false
}
