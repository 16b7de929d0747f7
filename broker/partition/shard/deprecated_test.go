package shard

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/memfs"
)

// TestDeprecatedCoordinatorFields checks that the deprecated fields of Config still configure a
// working coordinator, and that Coordinators takes precedence over them.
func TestDeprecatedCoordinatorFields(t *testing.T) {
	w := newWorld(t, memfs.New(), 1)
	defer w.close()
	cfg := &w.manager.cfg
	cfg.LoadBytes, cfg.CommitTimeout, cfg.Compression = 4096, time.Hour, batch.CodecGzip
	cfg.NewCoordinator = func(topic string) func() coord.Machine {
		if topic == "plain" {
			return nil
		}
		return func() coord.Machine { return writer{} }
	}
	if kind := cfg.coordinatorKind(kafka.OffsetsTopicName); kind != cfg.Coordinators[0] {
		t.Errorf("got kind %+v, want the kind in Coordinators", kind)
	}
	if kind := cfg.coordinatorKind("plain"); kind != nil {
		t.Errorf("got kind %+v for a topic without a coordinator", kind)
	}

	h := w.createNamed("legacy", 1, 0)
	awaitActive(h)
	if code := (<-heartbeat(h)).(*kmsg.HeartbeatResponse).ErrorCode; code != 0 {
		t.Errorf("heartbeat failed with %v", kafka.ErrorCode(code))
	}
	kind := h.coord.kind
	if kind.LoadBytes != 4096 || kind.CommitTimeout != time.Hour || kind.Codec != batch.CodecGzip {
		t.Errorf("got kind %+v, want the values of the deprecated fields", kind)
	}
	resp := kind.Refuse(kmsg.NewPtrHeartbeatRequest(), kafka.ErrNotCoordinator)
	if code := kafka.ErrorCode(resp.(*kmsg.HeartbeatResponse).ErrorCode); code != kafka.ErrNotCoordinator {
		t.Errorf("got %v, want %v", code, kafka.ErrNotCoordinator)
	}
}
