package healthapi

import "strings"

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
	// Demotion is the resource for which the broker is demoted, or empty.
	Demotion Resource `json:"demotion,omitempty"`
	// DiskMs is the median duration of a sync in Disk, which is the slowest log directory. NetworkMs is
	// the median round-trip time to the nearest controller on another node. Both are 0 if they are unknown.
	Disk      string  `json:"disk,omitempty"`
	DiskMs    float64 `json:"diskMs,omitempty"`
	NetworkMs float64 `json:"networkMs,omitempty"`
	// DiskFault is set while a log directory is stalled, full or offline.
	DiskFault bool `json:"diskFault,omitempty"`
	// Behind lists the demoted brokers that lag too much to join the ISR of a partition that the broker leads.
	Behind []int32 `json:"behind,omitempty"`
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

// Resource is a part of a host that can be slow.
type Resource string

// The resources.
const (
	Disk    Resource = "disk"
	Network Resource = "network"
)

// LatencyMs returns the latency of a resource, or 0.
func (h *Host) LatencyMs(r Resource) float64 {
	if r == Disk {
		return h.DiskMs
	}
	return h.NetworkMs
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
