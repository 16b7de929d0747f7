package load

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/wait"
)

// Fill creates the scenario's topic, produces its records, and verifies them.
func Fill(ctx context.Context, t Target, s Scenario) (topic string, err error) {
	topic = filledTopic(t, s)
	return topic, fill(ctx, t, s, topic)
}

// Press is a producer that keeps a server busy until the server is killed.
type Press struct {
	cl     *kgo.Client
	cancel context.CancelFunc
	ended  chan struct{}

	mu     sync.Mutex
	ends   []int64 // by partition: one past the last acknowledged offset
	acks   int64
	first  error // first error before the kill
	killed bool
}

// Record size, linger and buffer limit of a Press. They result in small batches to many partitions.
const (
	pressBytes      = 1 << 10
	pressLinger     = 5 * time.Millisecond
	pressRecordsMax = 20_000
)

// PressSettings describes the producer configuration of a Press.
func PressSettings() string {
	return fmt.Sprintf("records of %d bytes, linger %s, at most %d unacknowledged records, otherwise defaults", pressBytes, pressLinger, pressRecordsMax)
}

// StartPress produces 1 KiB records to the partitions in turn until Stop is called.
func StartPress(t Target, topic string, partitions int) (*Press, error) {
	cl, err := kgo.NewClient(
		kgo.SeedBrokers(t.Addrs...),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerLinger(pressLinger),
		kgo.MaxBufferedRecords(pressRecordsMax),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
	)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	p := &Press{cl: cl, cancel: cancel, ended: make(chan struct{}), ends: make([]int64, partitions)}
	go func() {
		defer close(p.ended)
		payload := values(pressBytes)
		for i := 0; ctx.Err() == nil; i++ {
			cl.Produce(ctx, &kgo.Record{Topic: topic, Partition: int32(i % partitions), Value: payload[i%valuesCount]}, p.onAck)
		}
	}()
	return p, nil
}

func (p *Press) onAck(r *kgo.Record, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case err == nil:
		p.ends[r.Partition] = max(p.ends[r.Partition], r.Offset+1)
		p.acks++
	case !p.killed && p.first == nil:
		p.first = err
	}
}

// Await waits until n records are acknowledged. It fails on the first produce error or on timeout.
func (p *Press) Await(n int64) error {
	var first error
	return errors.Join(wait.Every(stallTimeout, pressEvery, func() error {
		p.mu.Lock()
		defer p.mu.Unlock()
		if first = p.first; first != nil || p.acks >= n {
			return nil
		}
		return fmt.Errorf("%d of %d records were acknowledged", p.acks, n)
	}), first)
}

// pressEvery is the polling interval of Await.
const pressEvery = 10 * time.Millisecond

// Stop calls kill, which must terminate the server, and stops the load. It returns the acknowledged
// end offset of each partition and the number of acknowledged records.
func (p *Press) Stop(kill func()) (ends []int64, acks int64, err error) {
	p.mu.Lock()
	p.killed = true
	p.mu.Unlock()
	kill()
	p.cancel()
	<-p.ended
	p.cl.Close()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.first == nil && p.acks == 0 {
		p.first = fmt.Errorf("nothing was acknowledged before the server was killed")
	}
	return p.ends, p.acks, p.first
}
