package engine

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/mirror/internal/setting"
)

// store writes to mirrorinfo.Topic.
type store struct {
	target   *mirroring.Cluster
	producer *kgo.Client
}

func newStore(h *service.Host, target *mirroring.Cluster, settings setting.Values) (*store, error) {
	const reportBytesMax = 64 << 20 // before compression
	producer, err := h.Client(kgo.DefaultProduceTopic(mirrorinfo.Topic), kgo.DisableIdempotentWrite(), kgo.ProducerLinger(0), kgo.ProducerBatchMaxBytes(reportBytesMax),
		kgo.RecordDeliveryTimeout(settings.RequestTimeout), kgo.RequestTimeoutOverhead(settings.RequestTimeout), kgo.ProduceRequestTimeout(settings.RequestTimeout),
		kgo.DisableClientMetrics(), kgo.WithLogger(nil))
	return &store{target, producer}, err
}

// put writes the value of a key. A nil value deletes the key. If the topic was deleted or recreated, put
// fails and prepares the topic for the next call. The reports are written again anyway.
func (s *store) put(ctx context.Context, key string, value []byte) error {
	err := s.produce(ctx, key, value)
	if errors.Is(err, kerr.UnknownTopicID) || errors.Is(err, kerr.UnknownTopicOrPartition) {
		err = errors.Join(err, s.target.PrepareStore(ctx))
		s.producer.PurgeTopicsFromClient(mirrorinfo.Topic) // the client never adopts a new topic ID
	}
	return err
}

func (s *store) produce(ctx context.Context, key string, value []byte) error {
	done := make(chan error, 1)
	s.producer.Produce(ctx, &kgo.Record{Key: []byte(key), Value: value}, func(_ *kgo.Record, err error) { done <- err })
	select {
	case err := <-done:
		return err
	case <-ctx.Done(): // the client does not abandon a request that is in flight
		return ctx.Err()
	}
}
