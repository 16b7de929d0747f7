package topicrestore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

const (
	// lanes is the number of partitions that are copied concurrently.
	lanes = 4
	// appendBytes is the size from which an append takes no further batch. That many bytes have fewer
	// than mirrorapi.BatchesMax batches.
	appendBytes = 1 << 20
)

func (r *Restore) copyAll(ctx context.Context, progress func(bytes int)) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	calls := r.target.Calls(mirrorapi.OpEnd)
	var wg sync.WaitGroup
	for lane := range lanes {
		wg.Go(func() {
			for i := lane; i < len(calls) && ctx.Err() == nil; i += lanes {
				c := partitionCopy{Restore: r, plan: r.Partitions[i], call: calls[i], progress: progress}
				err := c.run(ctx)
				if err != nil {
					cancel(err)
				}
			}
		})
	}
	wg.Wait()
	return context.Cause(ctx)
}

// partitionCopy copies one partition. call has its leader, and the result of the last operation.
type partitionCopy struct {
	*Restore
	plan     backupapi.PlanPartition
	call     *mirroring.Call
	progress func(bytes int)
}

func (c *partitionCopy) run(ctx context.Context) error {
	err := c.apply(ctx, mirrorapi.OpEnd, 0, nil)
	for err == nil && c.call.End < c.plan.End+int64(len(c.plan.Markers)) {
		end := c.call.End
		err = c.copyFrom(ctx, end)
		// The retry of an append that has succeeded is out of range.
		if errors.Is(err, kerr.OffsetOutOfRange) && c.apply(ctx, mirrorapi.OpEnd, 0, nil) == nil && c.call.End != end {
			err = nil
		}
	}
	if err != nil || c.call.Start >= c.plan.Start {
		return err
	}
	return c.apply(ctx, mirrorapi.OpAppend, c.plan.Start, nil)
}

// copyFrom extends a log that ends at an offset.
func (c *partitionCopy) copyFrom(ctx context.Context, end int64) error {
	switch {
	case end >= c.plan.End:
		return c.apply(ctx, mirrorapi.OpAppend, 0, slices.Concat(c.plan.Markers[end-c.plan.End:]...))
	case c.plan.Start == c.plan.End:
		return c.apply(ctx, mirrorapi.OpSkip, c.plan.Start, nil)
	}
	data, err := c.read(ctx, max(end, c.plan.Start))
	if err != nil {
		return err
	}
	first, err := mirroring.ParseBatch(data)
	if err == nil && end < first.Base && end < c.plan.Start { // the first batch may begin below the log start offset
		err = c.apply(ctx, mirrorapi.OpSkip, first.Base, nil)
	}
	for err == nil && len(data) > 0 {
		var size int
		size, err = appendSize(data)
		if err == nil {
			err = c.apply(ctx, mirrorapi.OpAppend, 0, data[:size])
		}
		if err == nil {
			c.progress(size)
		}
		data = data[size:]
	}
	return err
}

// appendSize returns the size of the first batches that one append can have.
func appendSize(data []byte) (size int, err error) {
	first, _ := mirroring.ParseBatch(data) // the loop reports an error
	for size < min(len(data), appendBytes) {
		b, err := mirroring.ParseBatch(data[size:])
		if err != nil {
			return 0, fmt.Errorf("the backup has an invalid batch: %w", err)
		}
		if size > 0 && b.Last-first.Base >= mirrorapi.SpanMax {
			break
		}
		size += b.Size
	}
	return size, nil
}

// read asks the partition's leader, which spreads the reads over the brokers.
func (c *partitionCopy) read(ctx context.Context, offset int64) ([]byte, error) {
	var batches backupapi.Batches
	request := backupapi.Read{Point: c.Point, Topic: c.Topic, Partition: c.call.Partition, Offset: offset}
	err := c.cluster.Retry(ctx, []*mirroring.Call{c.call}, func([]*mirroring.Call) {
		c.call.Err = kerr.LeaderNotAvailable
		if c.call.Leader >= 0 {
			c.call.Err = send(ctx, c.cluster.Client.Broker(int(c.call.Leader)), backupapi.OpRead, request, &batches)
		}
	})
	var failure brokerError
	if errors.As(err, &failure) { // it names the partition in the backup
		return nil, failure
	}
	return batches.Data, err
}

// apply repeats an operation until it has succeeded and the log starts at start or later.
func (c *partitionCopy) apply(ctx context.Context, op mirrorapi.Op, start int64, records []byte) error {
	c.call.Op, c.call.Offset, c.call.Records = op, start, records
	return c.cluster.Retry(ctx, []*mirroring.Call{c.call}, func(calls []*mirroring.Call) {
		c.cluster.Apply(ctx, calls)
		if c.call.Err == nil && start > 0 && c.call.Start < start {
			c.call.Err = mirroring.ErrIncomplete
		}
	})
}
