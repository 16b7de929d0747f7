package server

import (
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/net/memnet"
	"github.com/moldau/moldau/net/transport"
)

// The tests of this file run on the virtual time of package synctest.

// contend runs a test against a server with the given memory for requests, and as much for records.
func contend(t *testing.T, bytes int64, handler Handler, test func(*testing.T, *rig)) {
	synctest.Test(t, func(t *testing.T) {
		clk := sysclock.New()
		r := &rig{net: memnet.New(clk), srv: New(Config{
			Clock: clk, Events: event.Discard{}, Budget: NewBudget(clk, bytes), MaxFrameBytes: 100 << 20,
			RecordBytes: bytes,
		})}
		ln, err := r.net.Listen("broker:1")
		if err != nil {
			t.Fatal(err)
		}
		r.srv.Serve("PLAINTEXT", ln, handler, nil)
		defer func() {
			if err := r.srv.Close(); err != nil {
				t.Error(err)
			}
		}()
		test(t, r)
	})
}

// acknowledger responds with an empty body.
type acknowledger struct{ echo }

func (*acknowledger) Serve(*Request) (Body, bool, error) { return raw{}, false, nil }

// sendSteadily sends a request in pieces, one every 100 ms, and reads the response.
func sendSteadily(c transport.Conn, request []byte, pieceBytes int) error {
	for piece := range slices.Chunk(request, pieceBytes) {
		if _, err := c.Write(piece); err != nil {
			return err
		}
		time.Sleep(100 * time.Millisecond)
	}
	_, err := io.ReadFull(c, make([]byte, 8))
	return err
}

func TestSendingClientsAreNeverEvicted(t *testing.T) {
	const budget = 4 << 20
	for name, c := range map[string]struct {
		sizes   []int
		peakMax int64 // one small and one large frame may exceed their shares
	}{
		"small frames":                 {slices.Repeat([]int{1 << 20}, 20), budget},
		"large frames":                 {slices.Repeat([]int{2<<20 + 1}, 8), budget},
		"mixed frames":                 {slices.Repeat([]int{100, 100 << 10, 1 << 20, 2<<20 + 1}, 6), budget + 1<<20},
		"frames that exceed the limit": {[]int{5 << 20, 5 << 20, 5 << 20, 100, 100 << 10}, 6<<20 + budget/2},
	} {
		t.Run(name, func(t *testing.T) {
			contend(t, budget, &acknowledger{}, func(t *testing.T, r *rig) {
				var clients sync.WaitGroup
				for _, size := range c.sizes {
					conn, request := r.dial(t), frame(keyFetch, 4, 1, strings.Repeat("x", size))
					clients.Go(func() {
						for range 2 { // the second request has a size that the server knows
							if err := sendSteadily(conn, request, 64<<10); err != nil {
								t.Errorf("a request of %d bytes: %v", size, err)
							}
							if used := r.srv.budget.Used(); used > c.peakMax {
								t.Errorf("%d bytes are used", used)
							}
						}
					})
				}
				clients.Wait()
				synctest.Wait()
				if used := r.srv.budget.Used(); used != 0 {
					t.Errorf("%d bytes are still charged", used)
				}
			})
		})
	}
}

func TestStalledSendersDoNotBlockOthers(t *testing.T) {
	for name, sent := range map[string]int{"a length": 4, "a chunk": 20 << 10, "most of a frame": 900 << 10} {
		t.Run(name, func(t *testing.T) {
			contend(t, 4<<20, &acknowledger{}, func(t *testing.T, r *rig) {
				request := frame(keyFetch, 4, 1, strings.Repeat("x", 1<<20))
				for range 20 {
					conn := r.dial(t)
					go func() { _, _ = conn.Write(request[:sent]) }() // the server may close the connection
				}
				synctest.Wait()
				if used := r.srv.budget.Used(); sent == 4 && used != 0 {
					t.Errorf("length fields hold %d bytes", used)
				}
				if err := sendSteadily(r.dial(t), request, len(request)); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// fetcher responds with records in memory, for which it claims memory as a Fetch does.
type fetcher struct {
	echo
	records []byte
}

func (f *fetcher) Serve(r *Request) (Body, bool, error) {
	claim := r.Conn.Claim()
	if !claim.Hold(len(f.records)) && !claim.Await(len(f.records)) {
		return nil, false, transport.ErrClosed
	}
	return parts{{Bytes: f.records}}, false, nil
}

// receive sends a request, and reads its response with a pause after each 64 KiB.
func (f *fetcher) receive(c transport.Conn, pause time.Duration) error {
	if _, err := c.Write(frame(keyFetch, 4, 1, "")); err != nil {
		return err
	}
	for piece := range slices.Chunk(make([]byte, 8+len(f.records)), 64<<10) {
		if _, err := io.ReadFull(c, piece); err != nil {
			return err
		}
		time.Sleep(pause)
	}
	return nil
}

// stall connects clients that send requests and read nothing.
func (r *rig) stall(t *testing.T, clients int) {
	for range clients {
		if _, err := r.dial(t).Write(slices.Repeat(frame(keyFetch, 4, 1, ""), 3)); err != nil {
			t.Fatal(err)
		}
	}
	synctest.Wait()
}

func (m *claims) inUse() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.used
}

func TestActiveConsumerPassesStalledOnes(t *testing.T) {
	f := &fetcher{records: make([]byte, 1<<20)}
	contend(t, 4<<20, f, func(t *testing.T, r *rig) {
		r.stall(t, 100)
		if used := r.srv.claims.inUse(); used != 4<<20 {
			t.Errorf("stalled consumers hold %d bytes", used)
		}
		if err := f.receive(r.dial(t), 0); err != nil {
			t.Fatal(err)
		}
		if evicted := r.srv.Stats().Refused; evicted > 8 {
			t.Errorf("the consumer waited for the eviction of %d others", evicted)
		}
	})
}

func TestOnlyNeededMemoryIsEvicted(t *testing.T) {
	f := &fetcher{records: make([]byte, 1<<20)}
	contend(t, 4<<20, f, func(t *testing.T, r *rig) {
		r.stall(t, 4)
		time.Sleep(time.Minute)
		if evicted := r.srv.Stats().Refused; evicted != 0 {
			t.Errorf("%d consumers were evicted although no request waits", evicted)
		}
		if err := f.receive(r.dial(t), 0); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if evicted := r.srv.Stats().Refused; evicted != 1 {
			t.Errorf("%d consumers were evicted for one response", evicted)
		}
	})
}

func TestReadingConsumersAreNeverEvicted(t *testing.T) {
	for name, size := range map[string]int{"within the limit": 1 << 20, "above the limit": 3 << 20} {
		t.Run(name, func(t *testing.T) {
			f := &fetcher{records: make([]byte, size)}
			contend(t, 2<<20, f, func(t *testing.T, r *rig) {
				var clients sync.WaitGroup
				for range 6 {
					conn := r.dial(t)
					clients.Go(func() {
						if err := f.receive(conn, 150*time.Millisecond); err != nil {
							t.Error(err)
						}
					})
				}
				clients.Wait()
				if used := r.srv.claims.inUse(); used != 0 {
					t.Errorf("%d bytes are still claimed", used)
				}
			})
		})
	}
}

func TestAllowanceShrinksWithTheFreeMemory(t *testing.T) {
	srv := &Server{claims: newClaims(RecordBytesDefault)}
	holder, next := &Claim{conn: &Conn{srv: srv}}, &Claim{conn: &Conn{srv: srv}}
	for held, want := range map[int]int{0: 8 << 20, 120 << 20: 1 << 20, 128 << 20: 64 << 10} {
		if !holder.Hold(held) || next.Allowance() != want {
			t.Errorf("with %d bytes in use, the allowance is %d, want %d", held, next.Allowance(), want)
		}
	}
}

// A frame that is too large for the cache arrives intact, however much of it was read before it had a buffer.
func TestOversizedFrameArrivesIntact(t *testing.T) {
	body := strings.Repeat("0123456789a", 17<<20/11)
	for _, budget := range []int64{1 << 20, 64 << 20} {
		contend(t, budget, &echo{}, func(t *testing.T, r *rig) {
			request := frame(keyFetch, 4, 1, body)
			quitter := r.dial(t)
			if _, err := quitter.Write(request[:provenBytes-1]); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			_ = quitter.Close() // closing a memnet connection cannot fail
			conn := r.dial(t)
			if _, err := conn.Write(request); err != nil {
				t.Fatal(err)
			}
			if _, got := readResponse(t, conn); got != body {
				t.Errorf("with a budget of %d bytes, the request has changed", budget)
			}
			synctest.Wait()
			if used := r.srv.budget.Used(); used != 0 {
				t.Errorf("%d bytes are still charged", used)
			}
		})
	}
}

// producer responds through slots, as for Produce. One response fills the buffers of a connection.
type producer struct {
	echo
	response raw
}

func (p *producer) Serve(r *Request) (Body, bool, error) {
	r.Slot().Complete(p.response)
	return nil, true, nil
}

func TestProducerThatReadsNothingHoldsNoMemory(t *testing.T) {
	for name, last := range map[string]int16{"a Produce request": keyProduce, "another request": keyMetadata} {
		t.Run(name, func(t *testing.T) {
			p := &producer{response: make(raw, 1<<20)}
			contend(t, 4<<20, p, func(t *testing.T, r *rig) {
				requests := slices.Repeat(frame(keyProduce, 3, 1, ""), pipelineLenMax)
				requests = append(requests, frame(last, 3, 2, strings.Repeat("x", 1<<20))...)
				conn := r.dial(t)
				go func() { _, _ = conn.Write(requests) }() // a failure shows in the responses
				time.Sleep(time.Minute)
				if used := r.srv.budget.Used(); used != 0 {
					t.Errorf("the waiting request holds %d bytes", used)
				}
				_, err := io.CopyN(io.Discard, conn, (pipelineLenMax+1)*int64(8+len(p.response)))
				if err != nil {
					t.Errorf("after the pause: %v", err)
				}
			})
		})
	}
}
