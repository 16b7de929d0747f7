package status

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/clock"
)

// Server is one of a node's two servers, with its memory budget for requests.
type Server struct {
	Running     *server.Server // nil if the node does not have the role
	MemoryBytes int64
}

// Requests adds the metrics of listeners, requests and request memory.
func Requests(s *observe.Snapshot, broker, controller Server, clk clock.Clock) {
	var clients, controllers server.Stats
	if controller.Running != nil {
		controllers = controller.Running.Stats()
		s.MemoryMax, s.MemoryUsed = controller.MemoryBytes, controllers.BudgetUsed
		s.Listeners = append(s.Listeners, listenerStats("controllers", controllers))
	}
	if broker.Running != nil {
		clients = broker.Running.Stats()
		s.MemoryMax, s.MemoryUsed = broker.MemoryBytes, clients.BudgetUsed
		s.Listeners = append([]observe.Listener{listenerStats("clients", clients)}, s.Listeners...)
	}
	s.MemoryEvicted = clients.Evicted + controllers.Evicted
	for i := range clients.Requests {
		r := &clients.Requests[i]
		addRequests(s, r, r.Follower)
	}
	for i := range controllers.Requests { // from brokers, which follow the metadata
		addRequests(s, &controllers.Requests[i], true)
	}
	for _, r := range slices.Concat(clients.Slow, controllers.Slow) {
		s.Slow = append(s.Slow, observe.SlowRequest{
			Name: slowName(r), Listener: r.Listener, Host: r.Host, Ago: clk.Mono().Sub(r.Ended), Total: r.Times[server.Total], RequestQueue: r.Times[server.RequestQueue],
			Local: r.Times[server.Local], Remote: r.Times[server.Remote], ResponseQueue: r.Times[server.ResponseQueue], ResponseSend: r.Times[server.ResponseSend],
		})
	}
}

func slowName(r server.SlowRequest) string {
	if r.Follower {
		return requestName(r.Key) + "Follower"
	}
	return requestName(r.Key)
}

// addRequests reports a fetch twice, as Kafka does: in the total, and as a consumer or follower
// fetch.
func addRequests(s *observe.Snapshot, r *server.RequestStats, follower bool) {
	name := requestName(r.Key)
	addRequest(s, name, r)
	switch {
	case r.Key != int16(kmsg.Fetch):
	case follower:
		addRequest(s, name+"Follower", r)
	default:
		addRequest(s, name+"Consumer", r)
	}
}

func addRequest(s *observe.Snapshot, name string, r *server.RequestStats) {
	i := slices.IndexFunc(s.Requests, func(r observe.Request) bool { return r.Name == name })
	if i < 0 {
		i = len(s.Requests)
		s.Requests = append(s.Requests, observe.Request{Name: name})
	}
	to := &s.Requests[i]
	to.Count += r.Count
	to.Bytes += r.Bytes
	to.Times.Total.Add(&r.Times[server.Total])
	to.Times.RequestQueue.Add(&r.Times[server.RequestQueue])
	to.Times.Local.Add(&r.Times[server.Local])
	to.Times.Remote.Add(&r.Times[server.Remote])
	to.Times.ResponseQueue.Add(&r.Times[server.ResponseQueue])
	to.Times.ResponseSend.Add(&r.Times[server.ResponseSend])
}

func listenerStats(name string, st server.Stats) observe.Listener {
	return observe.Listener{
		Name: name, Connections: st.Connections, Accepted: st.Accepted, Refused: st.Refused, OverHost: st.OverHost,
		BlockedNanos: st.BlockedNanos, ThrottledNanos: st.ThrottledNanos, BytesIn: st.BytesIn, BytesOut: st.BytesOut,
	}
}

// requestName returns Kafka's spelling of a request name.
func requestName(key int16) string {
	name := kmsg.NameForKey(key)
	if name == "AlterPartitionAssignments" {
		return "AlterPartitionReassignments"
	}
	return strings.NewReplacer("ID", "Id", "SASL", "Sasl", "ACL", "Acl", "SCRAM", "Scram", "ISR", "Isr").Replace(name)
}
