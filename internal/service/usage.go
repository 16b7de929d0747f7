package service

import (
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// counters counts the work of a service for its health reports. It is a hook of the service's Kafka clients.
type counters struct {
	bytesIn, bytesOut, recordsIn, recordsOut atomic.Uint64
	requests, requestNanos                   atomic.Uint64
}

// OnFetchBatchRead implements kgo.HookFetchBatchRead.
func (c *counters) OnFetchBatchRead(_ kgo.BrokerMetadata, _ string, _ int32, batch kgo.FetchBatchMetrics) {
	c.bytesIn.Add(uint64(batch.CompressedBytes))
	c.recordsIn.Add(uint64(batch.NumRecords))
}

// OnProduceBatchWritten implements kgo.HookProduceBatchWritten.
func (c *counters) OnProduceBatchWritten(_ kgo.BrokerMetadata, _ string, _ int32, batch kgo.ProduceBatchMetrics) {
	c.bytesOut.Add(uint64(batch.CompressedBytes))
	c.recordsOut.Add(uint64(batch.NumRecords))
}

// responseStarted counts an HTTP request. The time until its response ends would say nothing about a stream.
func (c *counters) responseStarted(after time.Duration) {
	c.requests.Add(1)
	c.requestNanos.Add(uint64(after))
}

func (c *counters) usage() *healthapi.Usage {
	return &healthapi.Usage{
		BytesIn: c.bytesIn.Load(), BytesOut: c.bytesOut.Load(), RecordsIn: c.recordsIn.Load(), RecordsOut: c.recordsOut.Load(),
		Requests: c.requests.Load(), RequestMs: float64(c.requestNanos.Load()) / float64(time.Millisecond),
	}
}
