package fetchlimit

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/base/budget"
)

// Decompressor decompresses batches up to the size that a budget allows for one. It is safe for concurrent use.
type Decompressor struct {
	budget *budget.Budget
	usual  func() kgo.Decompressor
}

// NewDecompressor returns a Decompressor, which reuses its state between batches.
func NewDecompressor(b *budget.Budget) *Decompressor {
	return &Decompressor{b, sync.OnceValue(func() kgo.Decompressor { return bounded(b.BytesMax(budget.Usual)) })}
}

// bounded returns franz-go's decompressor with a limit, which only a client can set.
func bounded(bytesMax int) kgo.Decompressor {
	offline := kgo.Dialer(func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed })
	limit := kgo.MaxDecompressBatchBytes(min(bytesMax, math.MaxInt32))
	return valueOf(kgo.WithDecompressor, limit, offline).(kgo.Decompressor)
}

// Decompress implements kgo.Decompressor. The error for a batch above the limit matches budget.ErrExhausted.
func (d *Decompressor) Decompress(src []byte, codec kgo.CompressionCodecType) (out []byte, err error) {
	usual := d.usual()
	d.budget.Expand(budget.Usual, func() { out, err = usual.Decompress(src, codec) })
	if err == nil {
		return out, nil
	}
	bytesMax := d.budget.BytesMax(budget.Large) // zstd has another error for a large window, so any error leads here
	large := bounded(bytesMax)
	d.budget.Expand(budget.Large, func() { out, err = large.Decompress(src, codec) })
	if errors.Is(err, kgo.ErrMaxDecompress) {
		return nil, fmt.Errorf("%w: one batch expands to more than %d MiB; %s",
			budget.ErrExhausted, bytesMax>>20, budget.Remedy)
	}
	return out, err
}

// expand is like Decompress, but also measures the records. It fails if they would endanger the process even alone.
func (d *Decompressor) expand(src []byte, codec kgo.CompressionCodecType) ([]byte, Size, error) {
	out, err := d.Decompress(src, codec)
	if err != nil {
		return nil, Size{}, err
	}
	size, memoryMax := sizeOf(out), 2*d.budget.BytesMax(budget.Large)
	if size.Memory() > memoryMax {
		return nil, Size{}, fmt.Errorf("%w: one batch with %d records and %d headers needs more than %d MiB; %s",
			budget.ErrExhausted, size.records, size.headers, memoryMax>>20, budget.Remedy)
	}
	return out, size, nil
}
