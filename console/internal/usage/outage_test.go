package usage

import (
	"fmt"
	"testing"

	"github.com/moldau/moldau/console/watch"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// withServices adds services to a report, each of which uses more memory than the broker.
func withServices(r healthapi.Node, count int) healthapi.Node {
	for i := range count {
		usage := &healthapi.Usage{UptimeMs: r.Usage.UptimeMs, MemoryBytes: 1e9}
		r.Services = append(r.Services, healthapi.Service{Kind: fmt.Sprint("s", i), Node: &r.ID, Usage: usage})
	}
	return r
}

func TestDeadNodeStaysUntilItIsRemoved(t *testing.T) {
	var h History
	first, second := watch.Node{ID: 1}, watch.Node{ID: 2, Host: "kafka2"}
	add := func(now int64, underReplicated int, nodes []watch.Node, reports ...healthapi.Node) {
		orders := &watch.Topic{UnderReplicated: underReplicated}
		orders.Partitions = []watch.Partition{{Replicas: []int32{1, 2}, End: now / 10}}
		topics := map[string]*watch.Topic{"orders": orders}
		h.Add(now, &watch.Picture{At: now, Nodes: nodes, Topics: topics}, reports, rowsMax)
	}
	for _, now := range []int64{1000, 2000} {
		add(now, 0, []watch.Node{first, second}, report(1, 0, now), withServices(report(2, 0, now), 1))
	}
	second.Down = "does not respond"
	for _, now := range []int64{3000, 4000} {
		add(now, 1, []watch.Node{first, second}, report(1, 0, now))
	}
	expect(t, h.Processes(), `"node":2,"state":"down","reason":"node 2 on kafka2 does not respond"`,
		`"s0 on node 2","node":2,"state":"unreachable"`)
	expect(t, h.Charts("", 0, 9000), `"Under-replicated","values":[0,1,1]`, `"broker-2","values":[0,100,200]`)

	add(5000, 0, []watch.Node{first}, report(1, 0, 5000))
	charts := h.Charts("", 0, 9000)
	expect(t, charts, `"In","values":[2000,1000,1000,1000]`)
	if len(h.Processes()) != 1 || len(charts.Charts[len(charts.Charts)-1].Lines) != 1 {
		t.Errorf("the removed node remains: %+v, %+v", h.Processes(), charts)
	}
}

func TestBrokersPrecedeServices(t *testing.T) {
	var h History
	for _, now := range []int64{1000, 2000} {
		h.Add(now, &watch.Picture{At: now}, []healthapi.Node{withServices(report(1, 0, now), 10)}, rowsMax)
	}
	expect(t, h.Charts("", 0, 9000), `"Memory","unit":"bytes","lines":[{"name":"Broker 1"`, `"memory":3`)
}
