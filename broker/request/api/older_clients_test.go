package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/request/internal/fetchsession"
)

// Older clients get error codes that they know and retry on.
func TestCodesForOlderClients(t *testing.T) {
	for _, c := range []struct {
		version int16
		want    kafka.ErrorCode
	}{{4, kafka.ErrLeaderNotAvailable}, {5, kafka.ErrOffsetNotAvailable}} {
		var out kmsg.ListOffsetsResponseTopicPartition
		fillListedOffset(replica.ListOffsetAnswer{Code: kafka.ErrOffsetNotAvailable}, &out, c.version)
		if got := kafka.ErrorCode(out.ErrorCode); got != c.want {
			t.Errorf("ListOffsets v%d: %s, want %s", c.version, got, c.want)
		}
	}
	for _, c := range []struct {
		version int16
		want    kafka.ErrorCode
	}{{5, kafka.ErrNotLeaderOrFollower}, {6, kafka.ErrKafkaStorageError}} {
		var e fetchEncoder
		e.begin(&fetchRequest{Request: fetchsession.Request{Version: c.version}})
		e.partition(&fetchPartition{code: kafka.ErrKafkaStorageError})
		r := newReader(e.w.dst, false)
		r.Int32()
		if got := kafka.ErrorCode(r.Int16()); got != c.want {
			t.Errorf("Fetch v%d: %s, want %s", c.version, got, c.want)
		}
	}
}
