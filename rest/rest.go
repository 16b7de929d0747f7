package rest

import (
	"cmp"
	"context"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/kafkaclient/compression"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/rest/internal/apiv2"
	"github.com/moldau/moldau/rest/internal/apiv3"
	"github.com/moldau/moldau/rest/internal/consumer"
	"github.com/moldau/moldau/rest/internal/formats"
	"github.com/moldau/moldau/rest/internal/peers"
	"github.com/moldau/moldau/rest/internal/producer"
	"github.com/moldau/moldau/rest/internal/wire"
)

// Service returns the definition of the service.
func Service() service.Definition {
	return service.Definition{
		Name: "rest", About: "a REST Proxy that is compatible with Confluent's", Port: 8082, Prefix: "client.", OptionsVariable: "KAFKAREST_OPTS",
		OnRequest: true, Streaming: true, HeapHeadroom: 32 << 20, Settings: settings(), Rights: requiredACLs, Run: run,
		IdleConnectionsSetting: "moldau.rest.idle.connections.max",
	}
}

func run(ctx context.Context, h *service.Host) error {
	if err := checkSettings(h.Settings); err != nil {
		return err
	}
	client, err := h.Client()
	if err != nil {
		return err
	}
	cluster, err := newClusterWatch(h)
	if err != nil {
		return err
	}
	counters := newCounters(h.Metrics)
	consumers := consumer.NewManager(consumerConfig(ctx, h, client, counters))
	routes, err := newRoutes(h, cluster, consumers, counters)
	if err != nil {
		return err
	}
	server := wire.NewServer(serverConfig(ctx, h, client), routes)
	registerGauges(h.Metrics, server, consumers)

	var background sync.WaitGroup
	defer background.Wait()
	serving, stop := context.WithCancel(h.Life) // the instances outlive the requests that a stop waits for
	defer stop()
	background.Go(func() { consumers.Run(serving) })
	background.Go(func() { cluster.run(serving) })
	select {
	case <-cluster.known:
		if err := checkOwnACLs(ctx, h, client); err != nil {
			return err
		}
		return h.Serve(ctx, server)
	case <-ctx.Done():
		return nil
	}
}

// newRoutes returns the endpoints of the enabled APIs.
func newRoutes(h *service.Host, cluster *clusterWatch, consumers *consumer.Manager, counters counters) (routes []wire.Route, err error) {
	s := h.Settings
	codec, _ := compression.Codec(s.Text("producer.compression.type")) // validated by service.Load
	compressor, compressorErr := kgo.DefaultCompressor(codec)
	registry, registryErr := newRegistry(h, cluster.client)
	others, peersErr := peers.New(h, s.List("moldau.rest.peers"))
	if err := cmp.Or(compressorErr, registryErr, peersErr); err != nil {
		return nil, err
	}
	writer := producer.New(producer.Config{
		Clock: h.Clock, Compressor: compressor, Written: counters.produced, Failed: counters.failed,
		RecordBytesMax: int(s.Number("producer.max.request.size")), DeliveryTimeout: s.Millis("producer.delivery.timeout.ms"),
	})
	encoder := &formats.Encoder{NormalizeKeys: s.Bool("moldau.rest.json.keys.normalize")}
	v2 := &apiv2.API{
		Producer: writer, Registry: registry, Encoder: encoder, Consumers: consumers, Peers: others, Entropy: h.Entropy, PollBytesMax: s.Number("consumer.request.max.bytes"),
		Defaults: consumer.Options{
			Reset: s.Text("consumer.auto.offset.reset"), AutoCommit: s.Bool("consumer.enable.auto.commit"),
			MinBytes: s.Number("fetch.min.bytes"), Timeout: s.Millis("consumer.request.timeout.ms"),
		},
	}
	v3 := &apiv3.API{
		Producer: writer, Registry: registry, Encoder: encoder, ClusterID: cluster.id,
		Authority: s.Text("confluent.resource.name.authority"), BatchEntriesMax: int(s.Number("api.v3.produce.batch.maximum.entries")),
	}
	if s.Bool("api.v2.enable") {
		routes = v2.Routes()
	}
	if s.Bool("api.v3.enable") {
		routes = append(routes, v3.Routes()...)
	}
	return routes, checkEndpoints(s, append(v2.Routes(), v3.Routes()...))
}

func consumerConfig(ctx context.Context, h *service.Host, client *kgo.Client, counters counters) consumer.Config {
	s := h.Settings
	config := consumer.Config{
		Host: h, Client: client, Stopping: ctx, Expired: counters.expired, Returned: counters.consumed,
		InstancesMax: int(s.Number("moldau.rest.consumers.max")), InstancesPerUserMax: int(s.Number("moldau.rest.consumers.per.user.max")),
		IdleTimeout: s.Millis("consumer.instance.timeout.ms"), SessionTimeout: s.Millis("consumer.session.timeout.ms"),
		CommitInterval: s.Millis("consumer.auto.commit.interval.ms"), PollInterval: s.Millis("consumer.max.poll.interval.ms"),
	}
	if strings.EqualFold(s.Text("consumer.isolation.level"), "read_committed") {
		config.Isolation = 1
	}
	return config
}

func serverConfig(ctx context.Context, h *service.Host, client *kgo.Client) wire.Config {
	s := h.Settings
	config := wire.Config{
		Clock: h.Clock, Client: client, Stopping: ctx, ClientTimeout: s.Millis("moldau.rest.client.timeout.ms"),
		BodyBytesMax: s.Number("moldau.rest.request.max.bytes"), MemoryBytesMax: s.Number("moldau.rest.memory.bytes"),
		Allowed: s.List("api.endpoints.allowlist"), Blocked: s.List("api.endpoints.blocklist"),
	}
	if advertised := s.List("advertised.listeners"); len(advertised) > 0 {
		config.URL = strings.TrimSuffix(advertised[0], "/")
	} else if s.Text("host.name") != "" && len(s.List("moldau.rest.peers")) == 0 {
		config.URL = h.URL
	}
	return config
}
