package sites

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/java/regex"
)

// The topics and the group of the writers.
const (
	eventsTopic, eventsPartitions = "events", 2
	tableTopic                    = "table" // compacted
	group                         = "readers"
	// abortedPrefix starts the values of the transactions that their writers abort.
	abortedPrefix = "aborted"
)

// writers writes to one site until stop is called.
type writers struct {
	stop func()

	mu sync.Mutex
	// acked holds the records of eventsTopic that were acknowledged and committed.
	acked []*kgo.Record
}

func (w *writers) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.acked)
}

// startWriters starts two transactional writers, whose transactions overlap, and an idempotent writer.
func (o *Operator) startWriters(s *site, round int) *writers {
	ctx, cancel := context.WithCancel(context.Background())
	var all sync.WaitGroup
	w := &writers{stop: func() { cancel(); all.Wait() }}
	for i := range 3 {
		draw, name := rand.New(rand.NewPCG(o.Rand.Uint64(), 0)), fmt.Sprintf("r%dw%d", round, i)
		var opts []kgo.Opt
		if i > 0 {
			opts = []kgo.Opt{kgo.TransactionalID(fmt.Sprint("w", i)), kgo.TransactionTimeout(4 * time.Second)}
		}
		all.Go(func() {
			for n := 0; o.Clock.Sleep(retryPause, ctx.Done()); {
				client := o.client(s, opts...)
				closeClient := sync.OnceFunc(client.Close)
				forget := context.AfterFunc(ctx, closeClient)
				for n++; o.write(ctx, w, client, draw, fmt.Sprint(name, "-", n), i > 0) == nil; {
					n++
				}
				forget()
				closeClient()
			}
		})
	}
	return w
}

// write writes a few batches, in one transaction if the client has a transactional ID.
func (o *Operator) write(ctx context.Context, w *writers, client *kgo.Client, draw *rand.Rand, value string, transactional bool) error {
	commit := !transactional || draw.IntN(3) > 0
	if !commit {
		value = abortedPrefix + value
	}
	if transactional {
		if err := client.BeginTransaction(); err != nil {
			return err
		}
	}
	var written []*kgo.Record
	for i := range 1 + draw.IntN(3) {
		event := &kgo.Record{Topic: eventsTopic, Partition: draw.Int32N(eventsPartitions), Value: fmt.Append(nil, value, "/", i)}
		records := []*kgo.Record{event}
		if draw.IntN(2) == 0 {
			row := &kgo.Record{Topic: tableTopic, Key: fmt.Append(nil, draw.IntN(6)), Value: event.Value}
			if records = append(records, row); commit && draw.IntN(5) == 0 {
				row.Value = nil
			}
		}
		if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
			return err
		}
		if written = append(written, event); !o.Clock.Sleep(time.Duration(draw.IntN(400))*time.Millisecond, ctx.Done()) {
			return ctx.Err()
		}
	}
	if transactional {
		if err := client.EndTransaction(ctx, kgo.TransactionEndTry(commit)); err != nil || !commit {
			return err
		}
	}
	w.mu.Lock()
	w.acked = append(w.acked, written...)
	w.mu.Unlock()
	return nil
}

// maintain commits the group's offsets at the source's ends, and sometimes deletes old records that the
// target already has. It ignores errors.
func (o *Operator) maintain(from, to *site, draw *rand.Rand) {
	ctx := context.Background()
	ends := func(s *site, at mirroring.Position) (offsets kadm.Offsets) {
		catalog, _ := s.Describe(ctx, regex.All)
		if t := catalog.Topic(eventsTopic); t != nil {
			calls := t.Calls(0)
			s.List(ctx, calls, at)
			for _, call := range calls {
				if call.Err == nil {
					offsets.AddOffset(eventsTopic, call.Partition, call.End, -1)
				}
			}
		}
		return offsets
	}
	_ = from.Commit(ctx, mirroring.Group{Name: group}, ends(from, mirroring.LastStable()).Sorted())
	if draw.IntN(6) > 0 {
		return
	}
	var starts kadm.Offsets
	ends(to, mirroring.LastStable()).Each(func(end kadm.Offset) {
		name, start := partitionName(eventsTopic, end.Partition), draw.Int64N(end.At/2+1)
		starts.AddOffset(eventsTopic, end.Partition, start, -1)
		o.deleted[name] = max(o.deleted[name], start)
	})
	_, _ = from.Admin().DeleteRecords(ctx, starts)
}
