package api

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/policy/telemetry"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/broker/storage/batch"
)

// clientMetrics holds the metrics that clients push to this broker (KIP-714).
type clientMetrics struct {
	mu    sync.Mutex
	store telemetry.Store
}

// WithClientMetrics calls f with exclusive access to the clients' metrics. f must not block or read
// the clock.
func (h *Handler) WithClientMetrics(f func(*telemetry.Store)) {
	h.clientMetrics.mu.Lock()
	defer h.clientMetrics.mu.Unlock()
	f(&h.clientMetrics.store)
}

// clientTextMax is the maximum length of a client's ID and software name in its metrics, in bytes.
const clientTextMax = 300

func clientText(s string) string {
	return strings.ToValidUTF8(strings.Clone(s[:min(len(s), clientTextMax)]), "?")
}

func telemetryClient(req *server.Request, instance kafka.UUID) *telemetry.Client {
	c := req.Conn
	return &telemetry.Client{
		Instance: instance, ID: clientText(string(req.ClientID)), Principal: clientText(c.Principal.String()),
		SoftwareName: c.SoftwareName, SoftwareVersion: c.SoftwareVersion, Address: c.Host, Port: c.Port(),
	}
}

// telemetrySubscriptions handles GetTelemetrySubscriptions (key 71).
func (h *Handler) telemetrySubscriptions(req *server.Request, r *kmsg.GetTelemetrySubscriptionsRequest) kmsg.Response {
	instance := kafka.UUID(r.ClientInstanceID)
	if instance.IsZero() {
		instance = kafka.NewUUID(h.cfg.Entropy)
	}
	client, img, now := telemetryClient(req, instance), h.cfg.Manager.Image(), h.cfg.Clock.Mono()
	var requested telemetry.Request
	var code kafka.ErrorCode
	h.WithClientMetrics(func(s *telemetry.Store) { requested, code = s.Subscribe(img, client, now) })
	resp := kmsg.NewPtrGetTelemetrySubscriptionsResponse()
	if resp.ErrorCode = int16(code); code != kafka.ErrNone {
		return resp
	}
	resp.ClientInstanceID, resp.SubscriptionID, resp.RequestedMetrics = instance, requested.ID, requested.Metrics
	if len(requested.Metrics) == 0 && client.IsLibrdkafka() {
		// librdkafka logs a line when it receives an ID, and needs none until it has metrics to push.
		// The Java client rejects a response without an ID.
		resp.ClientInstanceID = r.ClientInstanceID
	}
	resp.AcceptedCompressionTypes = []int8{int8(batch.CodecZstd), int8(batch.CodecLZ4), int8(batch.CodecGzip), int8(batch.CodecSnappy)}
	resp.PushIntervalMillis, resp.TelemetryMaxBytes, resp.DeltaTemporality = int32(requested.Interval.Milliseconds()), h.cfg.Settings.TelemetryMaxBytes, true
	return resp
}

// pushTelemetry handles PushTelemetry (key 72).
func (h *Handler) pushTelemetry(req *server.Request, r *kmsg.PushTelemetryRequest) kmsg.Response {
	push, codec := telemetry.Push{SubscriptionID: r.SubscriptionID, Terminating: r.Terminating}, batch.Codec(r.CompressionType)
	switch {
	case codec < batch.CodecNone || codec > batch.CodecZstd:
		push.Invalid = kafka.ErrUnsupportedCompressionType
	case len(r.Metrics) > int(h.cfg.Settings.TelemetryMaxBytes):
		push.Invalid = kafka.ErrTelemetryTooLarge
	}
	client, img, now := telemetryClient(req, r.ClientInstanceID), h.cfg.Manager.Image(), h.cfg.Clock.Mono()
	var code kafka.ErrorCode
	h.WithClientMetrics(func(s *telemetry.Store) { code = s.Admit(img, client, push, now) })
	if code == kafka.ErrNone && len(r.Metrics) > 0 {
		code = h.recordMetrics(client, codec, r.Metrics)
	}
	resp := kmsg.NewPtrPushTelemetryResponse()
	resp.ErrorCode = int16(code)
	return resp
}

func (h *Handler) recordMetrics(client *telemetry.Client, codec batch.Codec, payload []byte) (code kafka.ErrorCode) {
	data, err := batch.NewCodecs(batch.Limits{MaxDecompressed: int(h.cfg.Settings.TelemetryMaxBytes)}).Decompress(codec, payload)
	var points []telemetry.Point
	if err == nil {
		points, err = telemetry.Decode(data)
	}
	h.WithClientMetrics(func(s *telemetry.Store) {
		if err != nil {
			s.Rejected++
		} else {
			s.Record(client, points)
		}
	})
	switch {
	case errors.Is(err, batch.ErrTooLarge):
		return kafka.ErrTelemetryTooLarge
	case err != nil:
		return kafka.ErrInvalidRecord
	}
	return kafka.ErrNone
}

// describeSubscription returns the configs of a client metrics subscription. names selects configs,
// unless it is nil.
func describeSubscription(img *metaimage.Image, name string, names []string) (list []config.Description) {
	for _, d := range []config.Description{
		{Name: telemetry.ConfigInterval, Type: config.Int, Value: strconv.FormatInt(telemetry.DefaultInterval.Milliseconds(), 10), Doc: "How often the clients push their metrics."},
		{Name: telemetry.ConfigMatch, Type: config.List, Doc: "The selectors that a client must match, as ATTRIBUTE=REGEX."},
		{Name: telemetry.ConfigMetrics, Type: config.List, Doc: "The prefixes of the requested metrics, or * for all."},
	} {
		d.Origin = config.OriginDefault
		if v, ok := img.Config(metaimage.Resource{Type: metaimage.ResourceClientMetrics, Name: name}, d.Name); ok {
			d.Value, d.Origin = v.Value, config.OriginClientMetrics
			d.Synonyms = []config.SynonymValue{{Name: d.Name, Value: d.Value, Origin: d.Origin}}
		}
		if names == nil || slices.Contains(names, d.Name) {
			list = append(list, d)
		}
	}
	return list
}
