package validation

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
)

// world is a service with one connection, and a registry whose IDs up to highest are registered.
type world struct {
	*testing.T
	clock   *manual.Clock
	service *Service
	conn    Connection
	batch   Batch

	mu      sync.Mutex
	highest int32
	delay   time.Duration
	failure error
	lookups int
	results []string
	// started counts the payload checks that wait, or have waited, for a value from finish.
	started int
	finish  chan struct{}
}

func run(t *testing.T, name string, test func(w *world)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			policy := &schemaapi.Policy{Value: schemaapi.TopicName, Mode: schemaapi.Reject}
			w := &world{T: t, clock: manual.New(), highest: 3, finish: make(chan struct{})}
			w.batch = Batch{Policy: policy, Topic: "t", Partition: kafka.TopicPartition{Topic: kafka.UUID{1}}, Acknowledged: true, Timeout: time.Minute}
			w.service = New(Config{
				Clock: w.clock, Events: event.Discard{}, Resolver: w, HeldBytesMax: 4 << 20 / 3, Policy: func(kafka.UUID) *schemaapi.Policy { return policy },
			})
			defer w.service.Close()
			defer close(w.finish)
			w.send("known", 1)
			w.expect(0, "known:ok")
			test(w)
		})
	})
}

func (w *world) Resolve(ctx context.Context, q schemaapi.Query) (*schemaapi.Schema, error) {
	w.mu.Lock()
	w.lookups++
	highest, delay, failure := w.highest, w.delay, w.failure
	w.mu.Unlock()
	w.clock.Sleep(delay, ctx.Done())
	switch {
	case failure != nil:
		return nil, failure
	case q.ID.Number > highest:
		return &schemaapi.Schema{Rejection: errors.New("unregistered")}, nil
	}
	return &schemaapi.Schema{Payload: w.payload(q.ID.Number)}, nil
}

func (w *world) set(highest int32, delay time.Duration, failure error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.highest, w.delay, w.failure = highest, delay, failure
}

// send submits a batch. Batches whose names have the same length are retries of each other.
func (w *world) send(name string, ids ...byte) {
	var b batch.Builder
	for _, id := range ids {
		if err := b.Append(batch.NewRecord{Timestamp: int64(len(name)), Value: []byte{0, 0, 0, 0, id}}); err != nil {
			w.Fatal(err)
		}
	}
	raw, err := b.Build(nil)
	if err != nil {
		w.Fatal(err)
	}
	w.conn.Arrive(w.batch.Partition.Topic)
	c := w.service.Begin(w.batch)
	_, err = batch.Validate(nil, raw, inspecting(c), 0)
	if err != nil {
		w.Error(err)
	}
	unpack := func(data []byte, use func([]byte)) { use(data[batch.HeaderSize:]) }
	w.conn.Submit(Submission{Check: c, Data: raw, Unpack: unpack, Forward: func(refusal *batch.Error, count bool) {
		result := "ok"
		if refusal != nil {
			result = map[kafka.ErrorCode]string{kafka.ErrInvalidRecord: "invalid", kafka.ErrNotEnoughReplicas: "retry"}[refusal.Code]
		}
		if count {
			c.Count()
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		w.results = append(w.results, name+":"+result)
	}})
	synctest.Wait()
}

func inspecting(c *Check) batch.Policy {
	return batch.Policy{MaxMessageBytes: math.MaxInt32, BeforeMaxMs: math.MaxInt64, AfterMaxMs: math.MaxInt64, Inspector: c}
}

// expect lets time pass, and compares the results since the previous call.
func (w *world) expect(after time.Duration, want string) {
	w.Helper()
	for synctest.Wait(); after > 0; after -= 10 * time.Millisecond {
		w.clock.Advance(10 * time.Millisecond)
		synctest.Wait()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if got := strings.Join(w.results, " "); got != want {
		w.Fatalf("got %q, want %q", got, want)
	}
	w.results = nil
}

func TestLookups(t *testing.T) {
	run(t, "an earlier lookup rejects nothing", func(w *world) {
		w.send("a", 4)
		w.set(3, 100*time.Millisecond, nil)
		w.send("b", 4)
		w.set(4, 0, nil)
		w.send("c", 4)
		w.expect(time.Second, "a:invalid b:invalid c:ok")
	})
	run(t, "a retry receives a slow rejection", func(w *world) {
		w.set(3, 3*time.Second, nil)
		w.send("a", 4)
		w.expect(3*time.Second, "a:retry")
		w.send("a", 4)
		w.expect(0, "a:invalid")
	})
	run(t, "known schemas outlast an outage, but not a deletion", func(w *world) {
		w.set(0, 0, errors.New("down"))
		w.expect(2*unusedTTL, "")
		w.send("a", 1)
		w.send("b", 2)
		w.expect(0, "a:ok b:retry")
		w.set(0, 0, nil)
		w.expect(2*refreshAge, "")
		w.send("c", 1)
		w.expect(0, "c:invalid")
	})
	run(t, "lookups are shared and limited", func(w *world) {
		for id := range byte(200) {
			w.send("a", 10+id%2)
		}
		w.expect(time.Second, strings.TrimSpace(strings.Repeat("a:invalid ", 200)))
		if w.lookups > 10 {
			w.Errorf("%d lookups", w.lookups)
		}
	})
}

func TestWaiting(t *testing.T) {
	run(t, "batches keep their order", func(w *world) {
		w.set(3, 500*time.Millisecond, nil)
		w.send("a", 2)
		w.send("b", 1)
		w.batch.Policy = nil
		w.send("c", 9)
		w.expect(490*time.Millisecond, "")
		w.expect(10*time.Millisecond, "a:ok b:ok c:ok")
	})
	run(t, "another topic ends the wait", func(w *world) {
		w.set(3, time.Hour, nil)
		w.send("a", 2)
		w.expect(2*waitShared, "")
		if w.conn.Arrive(kafka.UUID{2}) {
			w.Error("another topic is queued")
		}
		w.expect(0, "a:retry")
		w.send("b", 3)
		w.expect(0, "b:retry")
	})
	run(t, "acks=0 outlasts a short outage", func(w *world) {
		w.batch.Acknowledged = false
		w.set(3, 0, errors.New("down"))
		w.send("a", 2)
		w.conn.Hurry()
		w.expect(2*waitAlone, "")
		w.set(3, 0, nil)
		w.expect(failurePause, "a:ok")
	})
	run(t, "memory is limited", func(w *world) {
		w.batch.Acknowledged = false
		w.set(3, time.Hour, nil)
		w.send("a", 2)
		w.expect(time.Second, "")
		for range 1000 {
			w.send("a", 2)
		}
		if held := w.service.held.Used(); held > w.service.cfg.HeldBytesMax {
			w.Errorf("%d bytes are held", held)
		}
	})
	run(t, "counting never waits", func(w *world) {
		w.batch.Policy = &schemaapi.Policy{Value: schemaapi.TopicName, Mode: schemaapi.Count}
		w.set(3, time.Second, nil)
		w.send("a", 4, 2, 5)
		w.expect(0, "a:ok")
		w.expect(time.Second, "")
		if r := w.service.Reports()[0]; r.Accepted != 2 || r.Rejected+r.Unchecked != 0 {
			w.Errorf("%+v", r)
		}
	})
}

// The unchecked reader must agree with package batch on every record that it accepts.
func FuzzRecord(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x02k\x0a\x00\x00\x00\x00\x01\x00"))
	f.Add([]byte("\x00\x80\x01\x80\x00\x05\x02v\x04\x00\x01\x22__value_schema_id\x0a\x00\x00\x00\x00\x01"))
	f.Fuzz(func(t *testing.T, fields []byte) {
		body := append([]byte{byte(len(fields)<<1) | 0x80, byte(len(fields) >> 6)}, fields...)
		records := batch.Records(batch.Header{Count: 1}, body)
		r, _, err := records.Next()
		if err != nil || r.Size != len(body) {
			return
		}
		var header []byte
		headers := r.Headers()
		for h, ok := headers.Next(); ok; h, ok = headers.Next() {
			if string(h.Key) == valueHeader {
				header = h.Value
			}
		}
		c := Check{Batch: Batch{Policy: &schemaapi.Policy{Value: schemaapi.TopicName}}, s: &Service{}, topic: &topic{}}
		want := inspection{Check: new(c)}
		if r.Value != nil {
			want.check(&field{}, r.Value, header)
		}
		c.Inspect(batch.Header{}, body)
		if fmt.Sprint(c.findings) != fmt.Sprint(want.findings) {
			t.Errorf("got %v, want %v", c.findings, want.findings)
		}
	})
}
