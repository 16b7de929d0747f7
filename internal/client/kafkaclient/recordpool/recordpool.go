// Package recordpool reuses the kgo.Record values of a consumer, which are most of its garbage. It never reuses
// keys, values or headers.
package recordpool

import (
	"math/bits"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Option returns the client option for a new pool.
func Option() kgo.Opt { return kgo.WithPools(&pool{}) }

// pool provides the records of fetched batches. It implements kgo.PoolRecords. The capacities are powers of two,
// and each has its own pool, so that small batches do not occupy large slices.
type pool struct{ byCapacity [32]sync.Pool } // of *[]kgo.Record

func (p *pool) GetRecords(n int) []kgo.Record {
	class := bits.Len(uint(max(1, n) - 1))
	if records, ok := p.byCapacity[class].Get().(*[]kgo.Record); ok {
		return *records
	}
	return make([]kgo.Record, 1<<class)
}

func (p *pool) PutRecords(records []kgo.Record) {
	p.byCapacity[bits.Len(uint(cap(records)))-1].Put(&records)
}

// Recycle releases polled records. The caller must not use them afterwards.
func Recycle(fetches kgo.Fetches) {
	fetches.EachRecord((*kgo.Record).Recycle)
}
