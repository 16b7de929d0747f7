package broker_test

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// isFeatureMetric reports whether a metric belongs to share groups, tenants, client telemetry or
// encryption.
func isFeatureMetric(name string) bool {
	return slices.ContainsFunc([]string{"moldau_share_", "kafka_server_share", "moldau_tenant_", "moldau_client_", "moldau_encryption_"}, func(prefix string) bool {
		return strings.HasPrefix(name, prefix)
	})
}

// coveredElsewhere lists the metrics that need members of a tenant, which tests/security has, or
// more series than a quick test can push.
var coveredElsewhere = []string{
	"moldau_tenant_connections", "moldau_tenant_rejected_connections_total", "moldau_tenant_consumed_bytes_total",
	"moldau_tenant_consume_throttle_ms_total", "moldau_client_telemetry_dropped_total",
}

// TestFeatureMetricsMove is like TestEveryMetricMoves, for the metrics that it leaves out.
func TestFeatureMetricsMove(t *testing.T) {
	t.Parallel()
	w := newMetricsWorld(t, shareProperties(config.Property{Name: "errors.deadletterqueue.auto.create.topics.enable", Value: "true"})...)
	w.run()
	defer w.stop()
	w.scrape()
	w.shareGroup()
	w.orderedShareGroup()
	w.tenant(w.client())
	w.clientTelemetry(w.client())
	for _, name := range w.names {
		if strings.HasPrefix(name, "moldau_encryption_") {
			continue // the tests of encryption check them
		}
		if isFeatureMetric(name) && len(w.seen[name]) < 2 && !slices.Contains(coveredElsewhere, name) {
			t.Errorf("%s never moved: %v", name, w.seen[name])
		}
	}
}

func (w *metricsWorld) shareGroup() {
	c := w.queue("errors.deadletterqueue.topic.name=dlq.t", "share.delivery.count.limit=2")
	c.enqueue(records(w.t, batch.CodecNone, "a", "b", "c"))
	m := c.joinShare("g", "a", "t")
	m.await("0-2#1")
	w.want(map[string]float64{`moldau_share_records{state="acquired"}`: 3, "moldau_share_partitions": 1})
	renewal := m.ackRequest(acks(0, 0, ackRenew))
	renewal.IsRenewAck = true
	m.roundTrip(renewal)
	m.ack(acks(0, 2, ackAccept, ackReject, ackRelease))
	m.await("2-2#2")
	m.ack(acks(2, 2, ackRelease))
	w.await("two dead letters", func() bool { return w.value("moldau_share_dead_letters_total", "") == 2 })
	w.want(map[string]float64{
		"moldau_share_deliveries_total": 4, "moldau_share_delivery_limit_reached_total": 1, "moldau_share_locks_renewed_total": 1,
		`moldau_share_deliveries_ended_total{outcome="accepted"}`: 1, `moldau_share_deliveries_ended_total{outcome="rejected"}`: 1,
	})
}

func (w *metricsWorld) orderedShareGroup() {
	c := w.client()
	c.configureGroup("o", "moldau.share.order=key", "moldau.share.order.waiting.max=1")
	m := c.joinShare("o", "a", "t")
	m.expect("")
	c.enqueue(withKeys(w.t, batch.CodecNone, "x x x"))
	m.await("3-3#1")
	const labels = `group="o",partition="0",topic="t"`
	w.want(map[string]float64{
		`moldau_share_records{state="waiting"}`: 1, "moldau_share_order_blocking_offset{" + labels + "}": 3,
	})
	m.ack(acks(3, 3, ackAccept))
	m.await("4-4#1")
	w.want(map[string]float64{"moldau_share_order_blocking_offset{" + labels + "}": 4})
	first := w.value("moldau_share_order_stalled_seconds", labels)
	w.await("a longer stall", func() bool { return w.value("moldau_share_order_stalled_seconds", labels) > first })
}

// setConfigs sets the configs of a resource, which are given as name=value.
func (c *client) setConfigs(kind kmsg.ConfigResourceType, name string, configs ...string) {
	c.t.Helper()
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name}
	for _, pair := range configs {
		key, value, _ := strings.Cut(pair, "=")
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: &value})
	}
	resp := c.roundTrip(&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}})
	if result := resp.(*kmsg.IncrementalAlterConfigsResponse).Resources[0]; result.ErrorCode != 0 {
		c.t.Fatalf("alter %s: %+v", name, result)
	}
}

func (w *metricsWorld) tenant(c *client) {
	c.setConfigs(tenant.ResourceType, "a", "prefix=a.", "max.bytes=10", "max.partitions=5", "max.connections=7", "produce.byte.rate=1")
	c.createTopic("a.t", 2)
	raw := records(w.t, batch.CodecNone, strings.Repeat("v", 100))
	for _, want := range []kafka.ErrorCode{kafka.ErrNone, kafka.ErrPolicyViolation} {
		if got := kafka.ErrorCode(w.client().produce("a.t", 0, -1, raw).ErrorCode); got != want { // each connection is throttled afterwards
			w.t.Errorf("a tenant's write: got %s, want %s", got, want)
		}
	}
	w.await("the tenant's size", func() bool { return w.value("moldau_tenant_storage_bytes", `tenant="a"`) == float64(len(raw)) })
	w.want(map[string]float64{
		`moldau_tenant_partitions{tenant="a"}`: 2, `moldau_tenant_rejected_batches_total{tenant="a"}`: 1,
		`moldau_tenant_produced_bytes_total{tenant="a"}`: 2 * float64(len(raw)),
	})
}

// otlpSample returns OpenTelemetry's MetricsData with a gauge and a counter.
func otlpSample() []byte {
	message := func(number protowire.Number, parts ...[]byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), slices.Concat(parts...))
	}
	point := message(1, protowire.AppendFixed64(protowire.AppendTag(nil, 4, protowire.Fixed64Type), math.Float64bits(2.5)))
	monotonic := []byte{3 << 3, 1}
	return message(1, message(2, message(2, message(1, []byte("app.lag")), message(5, point)), message(2, message(1, []byte("app.sent")), message(7, point, monotonic))))
}

func (w *metricsWorld) clientTelemetry(c *client) {
	c.setConfigs(kmsg.ConfigResourceTypeClientMetrics, "s", "metrics=app.")
	subscription := c.roundTrip(&kmsg.GetTelemetrySubscriptionsRequest{}).(*kmsg.GetTelemetrySubscriptionsResponse)
	push := &kmsg.PushTelemetryRequest{ClientInstanceID: subscription.ClientInstanceID, SubscriptionID: subscription.SubscriptionID, Metrics: otlpSample()}
	for _, want := range []kafka.ErrorCode{kafka.ErrNone, kafka.ErrThrottlingQuotaExceeded} {
		if got := kafka.ErrorCode(c.roundTrip(push).(*kmsg.PushTelemetryResponse).ErrorCode); got != want {
			w.t.Errorf("push: got %s, want %s", got, want)
		}
	}
	w.want(map[string]float64{"moldau_client_telemetry_pushes_total": 1, "moldau_client_telemetry_rejected_total": 1})
	if !w.seen["moldau_client_metric"][2.5] || !w.seen["moldau_client_metric_total"][2.5] {
		w.t.Errorf("the pushed values are not exported: %v, %v", w.last["moldau_client_metric"], w.last["moldau_client_metric_total"])
	}
}
