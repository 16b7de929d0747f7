package load

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	// inFlightMax is the number of unacknowledged requests per connection of an idempotent producer.
	inFlightMax = 5
	// requestBatchesMax is the maximum number of partitions in a request.
	requestBatchesMax = 10
	// produceVersion is the version of the replayed requests.
	produceVersion = 11
	// responseBytesMax limits the size of a Produce response.
	responseBytesMax = 1 << 20
)

// passes returns the number of batches that each Replay producer sends to each partition.
func (s Scenario) passes() int64 { return max(1, s.Records/s.recordsPerPass()) }

func (s Scenario) recordsPerPass() int64 {
	return int64(s.recordsPerBatch() * s.Partitions * s.producers())
}

// replay sends prepared batches as idempotent producers with acks=all do. Each producer has one
// connection to each leader, and a request holds one batch for each of its partitions.
func replay(ctx context.Context, t Target, s Scenario, topic string, measure Measure) (Result, error) {
	batches, err := s.Batches()
	if err != nil {
		return Result{}, err
	}
	streams, err := openStreams(ctx, t, s, topic)
	closeAll := func() {
		for _, st := range streams {
			_ = st.conn.Close() // every response has been read, or the run has failed
		}
	}
	defer closeAll()
	if err != nil {
		return Result{}, err
	}
	defer context.AfterFunc(ctx, closeAll)()
	consumers := make([]*kgo.Client, s.Consumers)
	for i := range consumers {
		if consumers[i], err = consumer(t, topic, s.Partitions); err != nil {
			return Result{}, err
		}
		defer consumers[i].Close()
	}
	lead := int64(s.Lead.Seconds()*float64(s.PerSecond)) / s.recordsPerPass()
	if err := concurrently(len(streams), func(i int) error { return streams[i].run(s, batches, 0, lead) }); err != nil {
		return Result{}, err
	}
	r, err := timed(s, measure, func() error {
		return concurrently(len(streams)+len(consumers), func(i int) error {
			if i < len(streams) {
				return streams[i].run(s, batches, lead, s.passes())
			}
			return readAll(ctx, consumers[i-len(streams)], s)
		})
	})
	r.Lead = lead * s.recordsPerPass()
	return r, err
}

// timed measures send, which produces all records of a scenario.
func timed(s Scenario, measure Measure, send func() error) (Result, error) {
	r := Result{Records: s.Records}
	err := measure(func() error {
		began := time.Now()
		defer func() { r.Wall = time.Since(began) }()
		return send()
	})
	return r, err
}

// concurrently calls f for 0 to n-1, waits for all calls, and returns one of their errors.
func concurrently(n int, f func(i int) error) error {
	errs := make([]error, n)
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() { errs[i] = f(i) })
	}
	wg.Wait()
	return cmp.Or(errs...)
}

// stream is the connection of one producer to one leader.
type stream struct {
	conn     net.Conn
	topic    string
	producer identity
	requests [][]int32 // the partitions of each request of a pass
}

// openStreams connects all producers. The caller must close the streams, even after an error.
func openStreams(ctx context.Context, t Target, s Scenario, topic string) (streams []*stream, err error) {
	if t.Client != nil {
		return nil, errors.New("the replay driver supports only plaintext listeners")
	}
	cl, err := t.client()
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	led, err := leaders(ctx, cl, topic, s.Partitions)
	if err != nil {
		return nil, err
	}
	for i := range s.producers() {
		producer, err := newIdentity(ctx, cl)
		if err != nil {
			return streams, err
		}
		for addr, partitions := range led {
			conn, err := net.DialTimeout("tcp", addr, stallTimeout)
			if err != nil {
				return streams, err
			}
			// Independent producers do not write to the same partitions at the same time.
			first := i * len(partitions) / s.producers()
			rotated := slices.Concat(partitions[first:], partitions[:first])
			streams = append(streams, &stream{conn, topic, producer, slices.Collect(slices.Chunk(rotated, requestBatchesMax))})
		}
	}
	return streams, nil
}

// leaders returns the n partitions of a topic by the address of their leader.
func leaders(ctx context.Context, cl *kgo.Client, topic string, n int) (led map[string][]int32, err error) {
	err = wait.Every(topicTimeout, replicaEvery, func() error {
		m, err := kadm.NewClient(cl).Metadata(ctx, topic)
		if err != nil {
			return err
		}
		led = map[string][]int32{}
		found := 0
		for _, b := range m.Brokers {
			addr := net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
			for _, p := range m.Topics[topic].Partitions.Sorted() {
				if p.Leader == b.NodeID {
					led[addr] = append(led[addr], p.Partition)
					found++
				}
			}
		}
		if found != n {
			return fmt.Errorf("%d of %d partitions of %s have a leader", found, n, topic)
		}
		return nil
	})
	return led, err
}

// newIdentity requests a producer ID. A new Kafka broker rejects the request until it has a block of
// IDs.
func newIdentity(ctx context.Context, cl *kgo.Client) (producer identity, err error) {
	err = wait.Every(topicTimeout, replicaEvery, func() error {
		resp, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, cl)
		if err != nil {
			return err
		}
		producer = identity{resp.ProducerID, resp.ProducerEpoch}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	return producer, err
}

// run sends n passes, starting with the pass first, and returns when the leader has acknowledged them.
func (st *stream) run(s Scenario, batches [][]byte, first, n int64) error {
	req := kmsg.NewPtrProduceRequest()
	req.Version, req.Acks, req.TimeoutMillis = produceVersion, -1, int32(stallTimeout.Milliseconds())
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: st.topic}}
	parts := make([]kmsg.ProduceRequestTopicPartition, requestBatchesMax)
	format, responses := kmsg.NewRequestFormatter(kmsg.FormatterClientID("bench")), bufio.NewReader(st.conn)
	var frame []byte
	inFlight := 0
	plan := schedule{time.Now(), int64(s.PerSecond)}
	for pass := first; pass < first+n; pass++ {
		for j, partitions := range st.requests {
			plan.await((pass-first)*s.recordsPerPass() + int64(j)*s.recordsPerPass()/int64(len(st.requests)))
			for i, p := range partitions {
				parts[i].Partition = p
				parts[i].Records = append(parts[i].Records[:0], batches[(pass+int64(p))%int64(len(batches))]...)
				stamp(parts[i].Records, st.producer, int32(pass)*int32(s.recordsPerBatch()), time.Now().UnixMilli())
			}
			req.Topics[0].Partitions = parts[:len(partitions)]
			frame = format.AppendRequest(frame[:0], req, 0)
			if err := st.drain(responses, &inFlight, inFlightMax-1); err != nil {
				return err
			}
			if _, err := st.conn.Write(frame); err != nil {
				return fmt.Errorf("produce to %s: %w", st.topic, err)
			}
			inFlight++
		}
	}
	return st.drain(responses, &inFlight, 0)
}

// drain reads responses until at most keep requests are in flight.
func (st *stream) drain(r io.Reader, inFlight *int, keep int) error {
	if err := st.conn.SetDeadline(time.Now().Add(stallTimeout)); err != nil {
		return err
	}
	for ; *inFlight > keep; *inFlight-- {
		if err := readAck(r); err != nil {
			return fmt.Errorf("produce to %s: %w", st.topic, err)
		}
	}
	return nil
}

// readAck reads one Produce response and returns its first error.
func readAck(r io.Reader) error {
	const headerBytes = 5 // the correlation ID, and no tags
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return err
	}
	n := binary.BigEndian.Uint32(size[:])
	if n < headerBytes || n > responseBytesMax {
		return fmt.Errorf("response of %d bytes", n)
	}
	frame := make([]byte, n)
	if _, err := io.ReadFull(r, frame); err != nil {
		return err
	}
	resp := kmsg.ProduceResponse{Version: produceVersion}
	if err := resp.ReadFrom(frame[headerBytes:]); err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return fmt.Errorf("partition %d: %w", p.Partition, err)
			}
		}
	}
	return nil
}
