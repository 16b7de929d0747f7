package mirror

import (
	"crypto/rand"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// wan is a proxy that delays traffic without limiting its rate, or drops it silently.
type wan struct {
	delay atomic.Int64 // in each direction
	// outages is odd while the link is down. A connection that has seen an outage stays silent.
	outages atomic.Int64
	buffers sync.Pool
}

// startRemote starts a node that is reachable directly and through a wan.
func startRemote(t *testing.T, properties ...string) (direct *cluster, remote string, w *wan) {
	t.Helper()
	front, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { _ = front.Close() })
	near, far := ports.Address(t), ports.Address(t)
	o := options(t, "", near, append(properties, "listeners=PLAINTEXT://"+near+",FAR://"+far+",CONTROLLER://"+ports.Address(t),
		"advertised.listeners=PLAINTEXT://"+near+",FAR://"+front.Addr().String(), "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,FAR:PLAINTEXT,CONTROLLER:PLAINTEXT"))
	o.Flags = o.Flags[4:] // without the listeners' flags
	node.Start(t, o)
	w = &wan{buffers: sync.Pool{New: func() any { return new([256 << 10]byte) }}}
	go func() {
		for {
			in, err := front.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", far)
			if err != nil {
				_ = in.Close()
				continue
			}
			era := w.outages.Load() &^ 1
			go w.forward(in, out, era)
			go w.forward(out, in, era)
		}
	}()
	return connect(t, near), front.Addr().String(), w
}

func (w *wan) forward(in, out net.Conn, era int64) {
	type chunk struct {
		buffer *[256 << 10]byte
		n      int
		due    time.Time
	}
	chunks := make(chan chunk, 1024)
	defer close(chunks)
	go func() {
		defer out.Close()
		for c := range chunks {
			time.Sleep(time.Until(c.due)) // the delay of the link
			if w.outages.Load() == era {
				_, _ = out.Write(c.buffer[:c.n]) // the reader of out notices a failure
			}
			w.buffers.Put(c.buffer)
		}
	}()
	for {
		buffer := w.buffers.Get().(*[256 << 10]byte)
		n, err := in.Read(buffer[:])
		if err != nil {
			return
		}
		chunks <- chunk{buffer, n, time.Now().Add(time.Duration(w.delay.Load()))}
	}
}

// With a round trip of 100 ms, the mirror keeps at least half of its throughput.
func TestLongRoundTrip(t *testing.T) {
	peer.Heavy(t)
	const records, size = 100_000, 10_000
	for _, partitions := range []int32{1, 12} {
		t.Run(fmt.Sprint(partitions, " partitions"), func(t *testing.T) {
			from, remote, link := startRemote(t, "moldau.durability=os")
			from.create("bulk", partitions)
			producer, value := from.newClient(kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(20*time.Millisecond), kgo.MaxBufferedRecords(2000)), make([]byte, size)
			_, _ = rand.Read(value) // never fails
			for i := range int32(records) {
				producer.Produce(t.Context(), &kgo.Record{Topic: "bulk", Partition: i % partitions, Value: value}, nil)
			}
			must(t, producer.Flush(t.Context()))
			var rates [2]float64
			for i, delay := range []time.Duration{0, 50 * time.Millisecond} {
				t.Run(fmt.Sprint(2*delay), func(t *testing.T) {
					link.delay.Store(int64(delay))
					to := start(t, "moldau.durability=os")
					runMirror(t, &cluster{address: remote}, to, "sync.interval.ms=5000")
					copied := func(atLeast int64) (n int64, at time.Time) {
						wait.For(t, waitTimeout, func() error {
							n = 0
							for _, end := range to.ends("bulk") {
								n += max(end, 0)
							}
							return same(n >= atLeast, true)
						})
						return n, time.Now()
					}
					first, began := copied(1)
					_, ended := copied(records)
					rates[i] = float64(records-first) * size / 1e6 / ended.Sub(began).Seconds()
				})
			}
			if t.Logf("%.0f MB/s without delay, %.0f MB/s with a round trip of 100 ms", rates[0], rates[1]); rates[1] < rates[0]/2 {
				t.Error("the round trip costs more than half of the throughput")
			}
		})
	}
}

// After a link has dropped all traffic, 5,000 partitions catch up within 10 s.
func TestManyPartitionsRecover(t *testing.T) {
	peer.Heavy(t)
	const topics, partitions = 50, 100
	from, remote, link := startRemote(t, "moldau.durability=os")
	to := start(t, "moldau.durability=os")
	for i := range topics {
		from.create(fmt.Sprint("t", i), partitions)
	}
	writeAll := func() {
		var records []*kgo.Record
		for i := range int32(topics * partitions) {
			records = append(records, &kgo.Record{Topic: fmt.Sprint("t", i/partitions), Partition: i % partitions, Value: make([]byte, 100)})
		}
		must(t, from.client.ProduceSync(t.Context(), records...).FirstErr())
	}
	await := func(want func(mirrorinfo.PartitionStatus) bool) {
		wait.For(t, waitTimeout, func() error {
			time.Sleep(200 * time.Millisecond) // reading the status of all partitions is expensive
			n := 0
			for _, topic := range to.status().Topics {
				for _, p := range topic.Partitions {
					if want(p) {
						n++
					}
				}
			}
			return same(n, topics*partitions)
		})
	}
	link.delay.Store(int64(25 * time.Millisecond))
	writeAll()
	runMirror(t, &cluster{address: remote}, to, "sync.interval.ms=5000")
	await(func(p mirrorinfo.PartitionStatus) bool { return p.State == mirrorinfo.Following && p.TargetEnd == 1 })
	link.outages.Add(1)
	writeAll()
	await(func(p mirrorinfo.PartitionStatus) bool { return p.State == mirrorinfo.Retrying && p.Ms > 0 })
	link.outages.Add(1) // shortly after the mirror's next attempt has begun, which it must wait out
	healed := time.Now()
	await(func(p mirrorinfo.PartitionStatus) bool { return p.State == mirrorinfo.Following && p.TargetEnd == 2 })
	took := time.Since(healed)
	if t.Logf("the status showed no lag %s after the link had returned", took); took > 10*time.Second {
		t.Error("the recovery took more than 10 s")
	}
	contains(t, operate(t, "verify", from, to), "10000 records in 5000 partitions are equal")
	contains(t, moldau(t, "mirror", "promote", "--from", from.address, "--to", to.address), "promoted 50 topics")
}
