package apiv2

import (
	"net/http"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/rest/internal/consumer"
	"github.com/moldau/moldau/rest/internal/formats"
	"github.com/moldau/moldau/rest/internal/metadata"
	"github.com/moldau/moldau/rest/internal/peers"
	"github.com/moldau/moldau/rest/internal/producer"
	"github.com/moldau/moldau/rest/internal/wire"
)

// API holds the dependencies of the handlers.
type API struct {
	Producer  *producer.Producer
	Registry  *formats.Registry
	Encoder   *formats.Encoder
	Consumers *consumer.Manager
	Peers     *peers.Set
	Entropy   clock.Entropy
	// Defaults and PollBytesMax apply to consumer instances.
	Defaults     consumer.Options
	PollBytesMax int64
}

type object = map[string]any

// Routes returns the endpoints.
func (a *API) Routes() (routes []wire.Route) {
	add := func(pattern, name string, handle func(*wire.Request) error) {
		routes = append(routes, wire.Route{Pattern: pattern, Name: "api.v2." + name, Handle: negotiated(handle)})
	}
	add("GET /{$}", "root.get", root)
	add("GET /brokers", "brokers.list", bounded(listBrokers))
	add("GET /topics", "topics.list", bounded(listTopics))
	add("GET /topics/{topic}", "topics.get", bounded(getTopic))
	add("GET /topics/{topic}/partitions", "partitions.list", bounded(listPartitions))
	add("GET /topics/{topic}/partitions/{partition_id}", "partitions.get", bounded(getPartition))
	add("GET /topics/{topic}/partitions/{partition_id}/offsets", "partitions.get-offsets", bounded(getOffsets))
	add("POST /topics/{topic}", "produce-to-topic.*", a.produce)
	add("POST /topics/{topic}/partitions/{partition_id}", "produce-to-partition.*", a.produce)
	add("POST /consumers/{group}", "consumers.create", a.create)
	add("HEAD /consumers/{group}/instances/{instance}", "consumers.create", a.exists)
	add("GET /consumers/{group}/instances/{instance}/records", "consumers.consume-*", a.instance(a.poll))
	control := func(pattern, name string, handle instanceHandler) {
		add(pattern, "consumers."+name, bounded(a.instance(handle)))
	}
	control("DELETE /consumers/{group}/instances/{instance}", "delete", a.delete)
	control("POST /consumers/{group}/instances/{instance}/subscription", "subscribe", subscribe)
	control("GET /consumers/{group}/instances/{instance}/subscription", "get-subscription", getSubscription)
	control("DELETE /consumers/{group}/instances/{instance}/subscription", "unsubscribe", unsubscribe)
	control("POST /consumers/{group}/instances/{instance}/assignments", "assign", assign)
	control("GET /consumers/{group}/instances/{instance}/assignments", "get-assignments", getAssignments)
	control("POST /consumers/{group}/instances/{instance}/offsets", "commit-offsets", commit)
	control("GET /consumers/{group}/instances/{instance}/offsets", "get-committed-offsets", getCommitted)
	control("POST /consumers/{group}/instances/{instance}/positions", "seek-to-offset", seek)
	control("POST /consumers/{group}/instances/{instance}/positions/beginning", "seek-to-beginning", seekEnds(metadata.Start))
	control("POST /consumers/{group}/instances/{instance}/positions/end", "seek-to-end", seekEnds(metadata.End))
	return routes
}

func bounded(handle func(*wire.Request) error) func(*wire.Request) error {
	return func(r *wire.Request) error {
		defer r.Bound()()
		return handle(r)
	}
}

func root(r *wire.Request) error { return r.Reply(http.StatusOK, object{}) }
