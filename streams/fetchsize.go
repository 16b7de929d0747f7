package streams

import (
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/base/budget"
)

const (
	// fetchBytesMin is the smallest limit of a fetch. A broker returns at least one batch anyway.
	fetchBytesMin = 16 << 10
	// fetchedRecordBytes is the memory for a fetched record and its Message, excluding their bytes.
	fetchedRecordBytes = 320
	// expansionInitial is the memory that is assumed for each fetched byte until a batch has been read.
	expansionInitial = 16
)

// fetchSizer keeps the fetches of a client within the budget. A fetch is limited by its compressed bytes, so the
// sizer measures how much memory they turn into. It implements kgo.HookFetchBatchRead.
type fetchSizer struct {
	account           *budget.Account
	fetched, expanded atomic.Int64 // the sums for the batches since the last resize

	bytesMax, partitionBytesMax int32 // as the client was configured
	expansion                   float64
}

func newFetchSizer(m *Memory) *fetchSizer {
	return &fetchSizer{account: m.Open(budget.Buffers), expansion: expansionInitial}
}

func (f *fetchSizer) OnFetchBatchRead(_ kgo.BrokerMetadata, _ string, _ int32, batch kgo.FetchBatchMetrics) {
	f.fetched.Add(int64(batch.CompressedBytes))
	f.expanded.Add(int64(batch.UncompressedBytes + batch.NumRecords*fetchedRecordBytes))
}

// resize sets the limits of the client's next fetches. The client buffers one response of each broker.
func (f *fetchSizer) resize(cl *kgo.Client) {
	if f.bytesMax == 0 {
		f.bytesMax, _ = cl.OptValue(kgo.FetchMaxBytes).(int32)
		f.partitionBytesMax, _ = cl.OptValue(kgo.FetchMaxPartitionBytes).(int32)
	}
	fetched, expanded := f.fetched.Swap(0), f.expanded.Swap(0)
	if fetched > 0 {
		f.expansion = max(1, float64(expanded)/float64(fetched), f.expansion/2) // it falls slowly
	}
	buffered := cl.BufferedFetchBytes() + cl.BufferedFetchRecords()*fetchedRecordBytes
	brokers := max(1, len(cl.DiscoveredBrokers()))
	granted := f.account.Fit(int(max(buffered, expanded)) * brokers)
	// Records that were polled are still in memory when the next response arrives.
	bytes := max(fetchBytesMin, float64(granted/brokers/2)/f.expansion)
	limit := int32(min(bytes, float64(f.bytesMax)))
	cl.UpdateFetchMaxBytes(limit, f.partitionBytesMax)
}
