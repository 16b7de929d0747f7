package iceberg

import (
	"context"

	"github.com/moldau/moldau/internal/base/budget"
)

const (
	// commitFactor is the memory for each buffered byte. A commit holds the rows, their Parquet pages and the file.
	commitFactor = 3
	// bufferBytesMin is the size that a task may always buffer.
	bufferBytesMin = 1 << 20
)

// buffers is a task's share of the worker's memory. A worker may have many tables, so their tasks commit early if they
// would exceed it together.
type buffers struct {
	budget  *budget.Budget
	account *budget.Account
	limit   int64 // the result of the last fit
}

// openBuffers accepts nil, for a task that runs outside a worker.
func openBuffers(b *budget.Budget) buffers {
	if b == nil {
		b = budget.WithLimit(budget.NoLimit)
	}
	return buffers{budget: b, account: b.Open(budget.Buffers)}
}

// fit reports whether a task may buffer more than it does.
func (s *sink) fit() bool {
	share := int64(s.buffers.account.Fit(int(s.bytes*commitFactor))) / commitFactor
	s.buffers.limit = min(max(share, bufferBytesMin), s.Config.Number("iceberg.buffer.bytes"))
	return s.bytes < s.buffers.limit
}

// claim waits until the worker has the memory to write a file of a size in the background.
func (b buffers) claim(ctx context.Context, fileBytes int64) (release func(), err error) {
	c := b.budget.Claim(int(2*fileBytes), budget.Urgent)
	select {
	case <-c.Granted():
		return c.Release, nil
	case <-ctx.Done():
		c.Release()
		return nil, ctx.Err()
	}
}
