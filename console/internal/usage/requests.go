package usage

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// listedMax limits each list of Requests.
const listedMax = 100

// Requests describes the requests to brokers in a time range.
type Requests struct {
	// Topics and Clients have the average rates of those that were among the busiest of a broker.
	Topics  []Load `json:"topics"`
	Clients []Load `json:"clients"`
	Slow    []Slow `json:"slow"` // newest first
}

// Slow is a slow request.
type Slow struct {
	healthapi.SlowRequest
	At     int64 `json:"at"`
	Broker int32 `json:"broker"`
}

// Requests returns the requests to one broker's process, or to all brokers if process is empty.
func (h *History) Requests(process string, fromMs, toMs int64) Requests {
	var topics, clients loadSum
	frames, processes := h.between(fromMs, toMs), h.Processes()
	processes = slices.DeleteFunc(processes, func(p Process) bool { return p.Kind != BrokerKind || process != "" && p.ID != process })
	for _, f := range frames {
		share := float32(f.toMs-f.fromMs) / float32(frames[len(frames)-1].toMs-frames[0].fromMs)
		for _, p := range processes {
			if r := f.rows[p.ID]; r != nil && r.broker != nil {
				topics.add(r.broker.topics, share)
				clients.add(r.broker.clients, share)
			}
		}
	}
	slow := []Slow{}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, p := range processes {
		t := h.processes[p.ID]
		if t == nil || t.usage == nil || t.usage.Broker == nil {
			continue
		}
		for _, r := range t.usage.Broker.Slow {
			if r.Request == "DescribeCluster" && r.Client.Name == "moldau-console" { // a health report waits for the lag on purpose
				continue
			}
			if at := t.usageAt - r.AgoMs; at >= fromMs && at <= toMs {
				slow = append(slow, Slow{r, at, *p.Node})
			}
		}
	}
	slices.SortStableFunc(slow, func(a, b Slow) int { return cmp.Compare(b.At, a.At) })
	return Requests{Topics: heaviest(topics.loads, listedMax), Clients: heaviest(clients.loads, listedMax), Slow: slow[:min(len(slow), listedMax)]}
}
