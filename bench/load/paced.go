package load

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/bench/stats"
)

// pacedWarm is the warm-up time. Warm-up uses at most a tenth of the records.
const pacedWarm = 2 * time.Second

// schedule defines when records are due: record i at began plus i/perSecond. Latencies are measured
// from that time, so they include any delay in the driver or the server.
type schedule struct {
	began     time.Time
	perSecond int64
}

func (d schedule) at(i int64) time.Time {
	if d.perSecond == 0 {
		return d.began
	}
	return d.began.Add(time.Duration(i) * time.Second / time.Duration(d.perSecond))
}

// await sleeps until record i is due. A schedule without a rate never sleeps.
func (d schedule) await(i int64) {
	if d.perSecond > 0 {
		time.Sleep(time.Until(d.at(i))) // paces the load
	}
}

// paced sends s.PerSecond records per second without waiting for responses. The producers take turns, and each
// sends to the partitions in turn. The consumers tail all partitions.
func paced(ctx context.Context, t Target, s Scenario, topic string, measure Measure) (Result, error) {
	p := pacer{topic: topic, s: s}
	for range s.producers() {
		cl, err := producer(t, s, s.Linger)
		if err != nil {
			return Result{}, err
		}
		defer cl.Close()
		p.producers = append(p.producers, cl)
	}
	for range max(1, s.Consumers) {
		cl, err := consumer(t, topic, s.Partitions)
		if err != nil {
			return Result{}, err
		}
		defer cl.Close()
		p.tails = append(p.tails, tail{Client: cl, next: make([]int64, s.Partitions)})
	}
	// A partition's first record creates files and state, which a steady load does not do.
	first := int64(s.Partitions)
	if _, err := p.run(ctx, first, 0); err != nil {
		return Result{}, err
	}
	warm := min(s.Records/10, int64(pacedWarm.Seconds())*int64(s.PerSecond))
	if _, err := p.run(ctx, warm, s.PerSecond); err != nil {
		return Result{}, err
	}
	var r Result
	err := measure(func() (err error) {
		r, err = p.run(ctx, s.Records-warm, s.PerSecond)
		return err
	})
	r.Lead = first + warm
	return r, err
}

// pacer holds the producers and the consumers of a topic.
type pacer struct {
	producers []*kgo.Client
	tails     []tail
	topic     string
	s         Scenario
	sent      int64
}

// tail is a consumer of all partitions.
type tail struct {
	*kgo.Client
	next []int64 // next expected offset, by partition
}

// ack is the outcome of producing one record.
type ack struct {
	after time.Duration
	err   error
}

// run sends n records and returns when each is acknowledged and consumed. A rate of 0 has no limit.
func (p *pacer) run(ctx context.Context, n int64, perSecond int) (Result, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	r := Result{Records: n, Ack: &stats.Histogram{}, EndToEnd: &stats.Histogram{}}
	plan := schedule{time.Now(), int64(perSecond)}
	acks := make(chan ack, n) // large enough that no callback blocks
	var mu sync.Mutex
	var running sync.WaitGroup
	running.Go(func() { p.send(ctx, plan, n, acks) })
	for _, t := range p.tails {
		running.Go(func() {
			err := p.read(ctx, t, plan, n, func(latency time.Duration) {
				mu.Lock()
				defer mu.Unlock()
				r.EndToEnd.Add(latency)
			})
			if err != nil {
				cancel(err)
			}
		})
	}
	running.Wait()
	r.Wall = time.Since(plan.began)
	for range n {
		select {
		case a := <-acks:
			if a.err != nil {
				return r, fmt.Errorf("produce to %s: %w", p.topic, cmp.Or(context.Cause(ctx), a.err))
			}
			r.Ack.Add(a.after)
		case <-ctx.Done():
			return r, context.Cause(ctx)
		case <-time.After(stallTimeout):
			return r, fmt.Errorf("produce to %s: no response for %s", p.topic, stallTimeout)
		}
	}
	return r, context.Cause(ctx)
}

func (p *pacer) send(ctx context.Context, plan schedule, n int64, acks chan<- ack) {
	random := values(p.s.RecordBytes)[0]
	producers, partitions := int64(len(p.producers)), int64(p.s.Partitions)
	for i := int64(0); i < n && ctx.Err() == nil; i++ {
		plan.await(i)
		when := plan.at(i)
		value := slices.Clone(random)
		binary.BigEndian.PutUint64(value, uint64(i))
		// The producers start at evenly spaced partitions, so the first records reach all partitions.
		producer, turn := p.sent%producers, p.sent/producers
		partition := (producer*partitions/producers + turn) % partitions
		p.sent++
		record := &kgo.Record{Topic: p.topic, Partition: int32(partition), Value: value}
		done := func(_ *kgo.Record, err error) { acks <- ack{time.Since(when), err} }
		p.producers[producer].Produce(ctx, record, done)
	}
}

// read consumes n records and checks that each partition is in order and has no gaps.
func (p *pacer) read(ctx context.Context, t tail, plan schedule, n int64, add func(time.Duration)) error {
	for seen := int64(0); seen < n; {
		poll, cancel := context.WithTimeout(ctx, stallTimeout)
		fetched := t.PollFetches(poll)
		cancel()
		now := time.Now()
		if err := fetched.Err(); err != nil {
			return fmt.Errorf("consume after %d of %d records of %s: %w", seen, n, p.topic, err)
		}
		for r := range fetched.RecordsAll() {
			if r.Offset != t.next[r.Partition] || len(r.Value) != p.s.RecordBytes {
				return fmt.Errorf("partition %d of %s: got offset %d with %d bytes, want offset %d",
					r.Partition, p.topic, r.Offset, len(r.Value), t.next[r.Partition])
			}
			t.next[r.Partition]++
			seen++
			add(now.Sub(plan.at(int64(binary.BigEndian.Uint64(r.Value)))))
		}
	}
	return nil
}
