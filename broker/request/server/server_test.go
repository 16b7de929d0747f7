package server

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/net/memnet"
	"github.com/moldau/moldau/net/transport"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// echo responds to every request with its body. It responds to Produce only on command.
type echo struct {
	mu    sync.Mutex
	slots []*Slot
	seen  chan int16
}

type raw []byte

func (b raw) AppendTo(dst []byte) []byte { return append(dst, b...) }

func (e *echo) Serve(r *Request) (Body, bool, error) {
	body := raw(bytes.Clone(r.Body))
	if e.seen != nil {
		e.seen <- r.Key
	}
	if r.Key == keyProduce {
		s := r.Slot()
		e.mu.Lock()
		e.slots = append(e.slots, s)
		e.mu.Unlock()
		return nil, true, nil
	}
	return body, false, nil
}

func (e *echo) LimitsConcurrency(key int16) bool { return key == keyMetadata }
func (e *echo) Gone(*Conn)                       {}

func frame(key, version int16, correlation int32, body string) []byte {
	b := binary.BigEndian.AppendUint16(make([]byte, 4), uint16(key))
	b = binary.BigEndian.AppendUint16(b, uint16(version))
	b = binary.BigEndian.AppendUint32(b, uint32(correlation))
	b = binary.BigEndian.AppendUint16(b, 0xffff)
	b = append(b, body...)
	binary.BigEndian.PutUint32(b, uint32(len(b)-4))
	return b
}

func readResponse(t *testing.T, c transport.Conn) (int32, string) {
	t.Helper()
	var size [4]byte
	if _, err := io.ReadFull(c, size[:]); err != nil {
		t.Fatalf("read response: %v", err)
	}
	b := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(c, b); err != nil {
		t.Fatalf("read response: %v", err)
	}
	return int32(binary.BigEndian.Uint32(b)), string(b[4:])
}

type rig struct {
	srv    *Server
	net    *memnet.Network
	echo   *echo
	writes atomic.Int64 // by the server, on all connections
}

// counted counts the writes on the connections that it accepts.
type counted struct {
	transport.Listener
	writes *atomic.Int64
}

type countedConn struct {
	transport.Conn
	writes *atomic.Int64
}

func (l counted) Accept() (transport.Conn, error) {
	c, err := l.Listener.Accept()
	return countedConn{c, l.writes}, err
}

func (c countedConn) Write(p []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(p)
}

func newRig(t *testing.T, budget int64) *rig {
	t.Helper()
	clk := sysclock.New()
	r := &rig{net: memnet.New(clk), echo: &echo{seen: make(chan int16, 64)}}
	r.srv = New(Config{Clock: clk, Events: event.Discard{}, Budget: NewBudget(clk, budget), MaxFrameBytes: 100 << 20})
	ln, err := r.net.Listen("broker:1")
	if err != nil {
		t.Fatal(err)
	}
	r.srv.Serve("PLAINTEXT", counted{ln, &r.writes}, r.echo, nil)
	t.Cleanup(func() {
		if err := r.srv.Close(); err != nil {
			t.Error(err)
		}
	})
	return r
}

func (r *rig) dial(t *testing.T) transport.Conn {
	t.Helper()
	c, err := r.net.Dial("broker:1", time.Second, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func (e *echo) slot(i int) *Slot {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.slots[i]
}

// Responses are sent in request order regardless of the order in which slots complete, and in one
// write if they are ready together. A request other than Produce waits for earlier requests.
func TestResponsesKeepRequestOrder(t *testing.T) {
	r := newRig(t, 64<<20)
	c := r.dial(t)
	var all []byte
	for i := range int32(3) {
		all = append(all, frame(keyProduce, 3, i, "p")...)
	}
	all = append(all, frame(3, 1, 9, "metadata")...)
	if _, err := c.Write(all); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		<-r.echo.seen
	}
	for _, i := range []int{2, 1, 0} {
		r.echo.slot(i).Complete(raw("answer"))
	}
	for want := range int32(3) {
		if got, body := readResponse(t, c); got != want || body != "answer" {
			t.Fatalf("response %d %q, want %d", got, body, want)
		}
	}
	if key := <-r.echo.seen; key != 3 {
		t.Fatalf("key %d served", key)
	}
	if got, body := readResponse(t, c); got != 9 || body != "metadata" {
		t.Fatalf("response %d %q after the produces", got, body)
	}
	if n := r.writes.Load(); n != 2 {
		t.Errorf("the three and the last one left in %d writes", n)
	}
}

// A request sent byte by byte is read completely, and so is a request larger than its first chunk.
func TestFramesInPieces(t *testing.T) {
	r := newRig(t, 64<<20)
	c := r.dial(t)
	big := string(bytes.Repeat([]byte("x"), 3*frameChunkBytes))
	go func() {
		for _, b := range frame(3, 1, 1, "small") {
			if _, err := c.Write([]byte{b}); err != nil {
				return
			}
		}
		_, _ = c.Write(frame(3, 1, 2, big))
	}()
	if id, body := readResponse(t, c); id != 1 || body != "small" {
		t.Fatalf("response %d %q", id, body)
	}
	if id, body := readResponse(t, c); id != 2 || body != big {
		t.Fatalf("response %d of %d bytes", id, len(body))
	}
}

// Invalid lengths and unknown API keys close only the offending connection.
func TestBadFramesCloseTheConnection(t *testing.T) {
	r := newRig(t, 64<<20)
	for name, b := range map[string][]byte{
		"negative length": {0xff, 0xff, 0xff, 0xff},
		"too long":        {0x7f, 0xff, 0xff, 0xff},
		"no header":       {0, 0, 0, 2, 1, 1},
		"unknown key":     frame(999, 0, 1, ""),
		"client id":       append([]byte{0, 0, 0, 12}, 0, 3, 0, 1, 0, 0, 0, 1, 0x7f, 0xff, 'a', 'b'),
	} {
		c := r.dial(t)
		if _, err := c.Write(b); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("%s: read after it: %v, want EOF", name, err)
		}
	}
	c := r.dial(t)
	if _, err := c.Write(frame(3, 1, 5, "fine")); err != nil {
		t.Fatal(err)
	}
	if id, _ := readResponse(t, c); id != 5 {
		t.Fatal("a valid connection does not get its response")
	}
}

// The budget releases all memory, evicts stalled frames while others wait, and keeps its reserve
// for small frames.
func TestBudgetEvictsStalledFrames(t *testing.T) {
	clk := manual.New()
	b := NewBudget(clk, 8<<20)
	closed := make(chan struct{})
	stalled := &Conn{srv: &Server{budget: b, followers: b}, tc: closeOnly{closed}, closed: make(chan struct{})}
	stalled.drained.L = &stalled.mu
	a := &stalled.arr
	a.conn, a.declared = stalled, 90<<20
	b.begin(a)
	if b.buffer(a, 4<<20) == nil {
		t.Fatal("no memory in an empty budget")
	}
	small := &arrival{conn: stalled, declared: 1 << 10}
	if buf := b.buffer(small, 1<<10); buf == nil {
		t.Fatal("a small frame got nothing although the reserve is free")
	} else {
		b.TakeBack(buf)
	}
	done := make(chan []byte)
	large := &arrival{conn: &Conn{}, declared: 50 << 20}
	go func() { done <- b.buffer(large, 4<<20) }()
	for waits := false; !waits; {
		b.mu.Lock()
		waits = len(b.waiters) == 1
		b.mu.Unlock()
	}
	b.sweep()
	select {
	case <-closed:
		t.Fatal("evicted before it stalled")
	default:
	}
	clk.Advance(stalledAfter)
	b.sweep()
	<-closed
	b.giveBack(a, make([]byte, 4<<20))
	buf := <-done
	if len(buf) != 4<<20 {
		t.Fatalf("the waiter got %d bytes", len(buf))
	}
	b.TakeBack(buf)
	if b.Used() != 0 {
		t.Fatalf("%d bytes are still charged", b.Used())
	}
}

// A large frame gets its memory even though small frames hold more than their half and take all
// freed memory.
func TestSmallFramesLeaveRoomForALargeOne(t *testing.T) {
	for _, declared := range []int{3 << 20, 12 << 20} {
		b := NewBudget(manual.New(), 16<<20)
		ask := func(n int) func() {
			return func() { b.buffer(&arrival{conn: &Conn{}, declared: int64(n)}, n) }
		}
		waiting := func(kind int) int {
			b.mu.Lock()
			defer b.mu.Unlock()
			for ; b.waking; b.mu.Lock() { // a waiter was granted memory and has not run yet
				b.mu.Unlock()
				runtime.Gosched()
			}
			small, large := b.waiting()
			return len([]queue{small, large}[kind])
		}
		const held = 15
		for range held {
			ask(1 << 20)()
		}
		var all sync.WaitGroup
		all.Go(ask(declared))
		for waiting(1) == 0 {
			runtime.Gosched()
		}
		for range 2 * held {
			all.Go(ask(1 << 20))
		}
		for waiting(0) < 2*held {
			runtime.Gosched()
		}
		for waiting(1) == 1 {
			if waiting(0) == 0 {
				t.Fatalf("a frame of %d bytes came after every small one", declared)
			}
			b.TakeBack(make([]byte, 1<<20))
		}
		b.TakeBack(make([]byte, buffer.ClassSize(declared)))
		for waiting(0) > 0 {
			b.TakeBack(make([]byte, 1<<20))
		}
		all.Wait()
	}
}

type closeOnly struct{ ch chan struct{} }

func (c closeOnly) Close() error                                 { close(c.ch); return nil }
func (closeOnly) Read([]byte) (int, error)                       { return 0, io.EOF }
func (closeOnly) Write(p []byte) (int, error)                    { return len(p), nil }
func (closeOnly) WriteVec([][]byte) (int64, error)               { return 0, nil }
func (closeOnly) SendFile(vfs.File, int64, int64) (int64, error) { return 0, nil }
func (closeOnly) SetReadTimeout(time.Duration) error             { return nil }
func (closeOnly) SetWriteTimeout(time.Duration) error            { return nil }
func (closeOnly) LocalAddr() string                              { return "" }
func (closeOnly) RemoteAddr() string                             { return "" }

// A large frame reuses a cached buffer of up to twice its size and is charged for all of it. If
// that buffer does not fit the budget, the frame gets one of its own size.
func TestLargerMemoryIsReused(t *testing.T) {
	for name, c := range map[string]struct{ kept, used, want, charged int }{
		"its size":           {6 << 20, 0, 6 << 20, 6 << 20},
		"a little larger":    {7 << 20, 0, 6<<20 - 1, 7 << 20},
		"twice":              {8 << 20, 0, 4 << 20, 8 << 20},
		"more than twice":    {8 << 20, 0, 3 << 20, 3 << 20},
		"a chunk":            {80 << 10, 0, chunkBytesMax, chunkBytesMax},
		"does not fit":       {4 << 20, 29 << 20, 3 << 20, 3 << 20},
		"larger than kept":   {5 << 20, 0, 6 << 20, 6 << 20},
		"beyond the largest": {16 << 20, 0, 17 << 20, 17 << 20},
	} {
		b := NewBudget(manual.New(), 64<<20)
		kept := b.buffer(&arrival{declared: int64(c.kept)}, c.kept)
		b.TakeBack(kept)
		b.used, b.large = int64(c.used), int64(c.used)
		a := &arrival{declared: smallFrameBytesMax + 1}
		got := b.buffer(a, c.want)
		if len(got) != c.charged || cap(got) != c.charged || a.held != int64(c.charged) || b.used != int64(c.used+c.charged) {
			t.Errorf("%s: %d bytes for %d, %d charged, %d used", name, len(got), c.want, a.held, b.used)
		}
		if reused := &got[0] == &kept[0]; reused != (len(kept) == c.charged) {
			t.Errorf("%s: reused: %t", name, reused)
		}
		if left := int64(len(kept)); len(kept) != c.charged && b.cache.Size() != left || len(kept) == c.charged && b.cache.Size() != 0 {
			t.Errorf("%s: %d bytes are kept", name, b.cache.Size())
		}
	}
}

// Used and cached memory together never exceed the budget.
func TestPoolYieldsToUse(t *testing.T) {
	b := NewBudget(manual.New(), 16<<20)
	a := &arrival{declared: 13 << 20}
	first := b.buffer(a, 4<<20)
	b.TakeBack(first)
	if b.cache.Size() != 4<<20 {
		t.Fatalf("%d bytes are kept", b.cache.Size())
	}
	a.held = 0
	second := b.buffer(a, 13<<20)
	if b.used+b.cache.Size() > b.max {
		t.Fatalf("%d used and %d kept of a budget of %d", b.used, b.cache.Size(), b.max)
	}
	b.TakeBack(second)
}

// Slow senders are evicted only as far as they hold more than half of the memory for their kind.
func TestBudgetEvictsSlowSenders(t *testing.T) {
	for name, c := range map[string]struct {
		declared             int64
		count, slow, evicted int
	}{
		"all large frames are slow":  {3 << 20, 8, 8, 4},
		"some large frames are slow": {3 << 20, 8, 4, 0},
		"all small frames are slow":  {1 << 20, 15, 15, 7},
		"some small frames are slow": {1 << 20, 15, 8, 0},
	} {
		t.Run(name, func(t *testing.T) {
			clk := manual.New()
			b := NewBudget(clk, 16<<20)
			senders := crowd(t, b, c.count, c.declared, 1<<20)
			good := &arrival{conn: &Conn{}, declared: c.declared}
			got := more(b, []*arrival{good}, 1<<20)
			clk.Advance(stalledAfter)
			for i, a := range senders {
				a.received(1, clk.Mono())
				if i >= c.slow {
					a.received(chunkBytesMax, clk.Mono())
				}
			}
			victims := b.victims(clk.Mono())
			if len(victims) != c.evicted {
				t.Errorf("%d senders were evicted, want %d", len(victims), c.evicted)
			}
			for _, e := range victims {
				if e.why != errSlow {
					t.Errorf("evicted with the reason %q", e.why)
				}
			}
			b.giveBack(senders[0], make([]byte, 1<<20))
			if <-got == nil {
				t.Error("the waiting request got no memory")
			}
		})
	}
}

// A tiny frame does not wait while larger frames hold all memory that they can get.
func TestTinyFramesHaveAReserve(t *testing.T) {
	b := NewBudget(manual.New(), 16<<20)
	crowd(t, b, 63, 256<<10, 256<<10)
	next := &arrival{conn: &Conn{}, declared: 256 << 10}
	got := more(b, []*arrival{next}, 256<<10)
	tiny := writer(99)
	tiny.gone.Store(true) // it fails instead of waiting
	if b.buffer(&arrival{conn: tiny, declared: 100}, 100) == nil {
		t.Error("the tiny frame had to wait")
	}
	b.abandon(next)
	<-got
}

// crowd registers count frames that each hold the given number of bytes.
func crowd(t *testing.T, b *Budget, count int, declared int64, bytes int) (all []*arrival) {
	t.Helper()
	for i := range count {
		c := writer(uint64(i))
		c.srv.budget = b
		c.arr.conn, c.arr.declared = c, declared
		b.begin(&c.arr)
		if b.buffer(&c.arr, bytes) == nil {
			t.Fatal("no memory")
		}
		all = append(all, &c.arr)
	}
	return all
}

// more requests memory for each frame and returns when all are waiting.
func more(b *Budget, all []*arrival, bytes int) <-chan *arrival {
	got := make(chan *arrival, len(all))
	for _, a := range all {
		go func() {
			if b.buffer(a, bytes) != nil {
				got <- a
			} else {
				got <- nil
			}
		}()
	}
	for waits := 0; waits < len(all); {
		b.mu.Lock()
		waits = len(b.waiters)
		b.mu.Unlock()
	}
	return got
}

// A frame whose connection closed during the read does not wait for more memory.
func TestClosedConnectionWaitsForNoMemory(t *testing.T) {
	b := NewBudget(manual.New(), 1<<20)
	a := crowd(t, b, 1, 1<<20, 1<<20)[0]
	a.conn.Close()
	if b.buffer(a, 64<<10) != nil {
		t.Fatal("memory where none is free")
	}
}

// Freeing memory for many large frames wakes one, which wakes the next.
func TestBudgetWakesOneAfterTheOther(t *testing.T) {
	b := NewBudget(manual.New(), 16<<20)
	fill := crowd(t, b, 2, 1<<20, 7<<20)
	b.mu.Lock()
	for range 3 {
		w := &waiter{arr: &arrival{declared: 90 << 20}, size: 90 << 20, n: 1 << 10, ready: make(chan bool, 1)}
		b.waiters.add(w)
	}
	waiters := slices.Clone(b.waiters)
	b.mu.Unlock()
	for _, a := range fill { // both free memory
		b.giveBack(a, make([]byte, 7<<20))
	}
	if len(waiters[0].ready) != 1 || len(waiters[1].ready) != 0 {
		t.Fatal("want the first waiter awake, and no other")
	}
	b.mu.Lock()
	b.waking = false
	b.grant()
	b.mu.Unlock()
	if len(waiters[1].ready) != 1 || len(waiters[2].ready) != 0 {
		t.Fatal("want the second waiter awake, and no other")
	}
}

// Small frames get free memory even if the frames that were woken before them have not run yet.
func TestBudgetWakesSmallFramesTogether(t *testing.T) {
	b := NewBudget(manual.New(), 16<<20)
	fill := crowd(t, b, 1, 1<<20, 16<<20)[0]
	for _, declared := range []int64{1, 100, 1 << 10, 90 << 20} {
		b.waiters.add(&waiter{arr: &arrival{declared: declared}, size: declared, n: 1 << 10, ready: make(chan bool, 1)})
	}
	b.giveBack(fill, make([]byte, 16<<20))
	if len(b.waiters) > 0 {
		t.Fatalf("%d frames wait although the budget is free", len(b.waiters))
	}
}

// A partial frame whose client disconnects releases all of its memory.
func TestHalfFrameGivesEverythingBack(t *testing.T) {
	r := newRig(t, 64<<20)
	c := r.dial(t)
	if _, err := c.Write(append([]byte{0, 0x20, 0, 0}, make([]byte, 500<<10)...)); err != nil {
		t.Fatal(err)
	}
	for r.srv.budget.Used() < 500<<10 {
		runtime.Gosched()
	}
	if used := r.srv.budget.Used(); used > 600<<10 {
		t.Errorf("%d bytes are charged for 500 KiB that arrived", used)
	}
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	for r.srv.budget.Used() > 0 {
		runtime.Gosched()
	}
}
