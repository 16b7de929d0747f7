package main

import (
	"bufio"
	"context"
	crand "crypto/rand"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/moldau/moldau/internal/simhook/simcore"
)

// Size of the churn.
const (
	churners   = 24
	churnSteps = 1500 // per churner; enough to trigger a garbage collection
)

// churning is the state that the churners share. It includes every source of nondeterminism in the
// runtime.
type churning struct {
	clock simcore.ProcessTime
	begin time.Time
	out   *bufio.Writer

	mu        sync.Mutex
	rw        sync.RWMutex
	more      *sync.Cond
	messages  chan int
	byName    map[string]int
	byAddress map[*int]int
	pool      sync.Pool
	synced    sync.Map
	freed     int
	tokens    int

	steps       int      // per churner
	noAddresses bool     // no maps whose keys are addresses
	ballast     [][]byte // shifts the addresses of all other allocations
}

// churn keeps many goroutines busy with locks, channels, timers, maps, pools, contexts, finalizers
// and randomness, and prints what they observe.
func churn() {
	c := &churning{
		steps: churnSteps, out: bufio.NewWriterSize(os.Stdout, 1<<16), messages: make(chan int, 4),
		byName: map[string]int{}, byAddress: map[*int]int{},
	}
	c.begin = c.clock.Now()
	c.read(os.Getenv("SIM_OPTIONS"))
	c.more = sync.NewCond(&c.mu)
	c.pool.New = func() any { return new([64]byte) }
	var all sync.WaitGroup
	for id := range churners {
		all.Go(func() {
			for step := range c.steps {
				c.step(id, step)
			}
		})
	}
	all.Wait()
	c.log("end", runtime.NumGoroutine(), c.freed, rand.Uint64())
	if err := c.out.Flush(); err != nil {
		panic(err)
	}
}

// read parses the options steps=N, ballast=N and places=off.
func (c *churning) read(options string) {
	for option := range strings.FieldsSeq(options) {
		name, value, _ := strings.Cut(option, "=")
		n, err := strconv.Atoi(value)
		switch {
		case option == "places=off":
			c.noAddresses = true
		case name == "steps" && err == nil:
			c.steps = n
		case name == "ballast" && err == nil:
			for i := range 7 * n {
				c.ballast = append(c.ballast, make([]byte, 1+(531*i+97*n)%3000))
			}
		default:
			panic("unknown option " + option)
		}
	}
}

// log prints one line with a timestamp.
func (c *churning) log(what ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	fmt.Fprintln(c.out, append([]any{c.clock.Now().Sub(c.begin).Nanoseconds()}, what...)...)
}

func (c *churning) step(id, step int) {
	switch rand.IntN(8) {
	case 0:
		c.sleep(time.Duration(rand.IntN(3000)) * time.Microsecond)
	case 1:
		select {
		case c.messages <- id:
		case letter := <-c.messages:
			c.log(id, "letter of", letter)
		case <-c.after(time.Millisecond):
			c.log(id, "no letter")
		}
	case 2:
		c.names(id, step)
	case 3:
		c.contexts(id)
	case 4:
		b := c.pool.Get().(*[64]byte)
		b[0]++
		c.log(id, "pool", b[0])
		c.pool.Put(b)
	case 5:
		c.garbage(id)
	case 6:
		c.token(id)
	case 7:
		var b [8]byte
		if _, err := crand.Read(b[:]); err != nil {
			panic(err)
		}
		c.log(id, fmt.Sprintf("random %x", b))
	}
}

// after returns a channel that is closed after d.
func (c *churning) after(d time.Duration) <-chan struct{} {
	done := make(chan struct{})
	c.clock.AfterFunc(d, func() { close(done) })
	return done
}

func (c *churning) sleep(d time.Duration) { <-c.after(d) }

// names exposes the iteration order of maps with string keys and with pointer keys.
func (c *churning) names(id, step int) {
	c.rw.Lock()
	defer c.rw.Unlock()
	c.byName[fmt.Sprint("n", id, step%7)] = step
	if !c.noAddresses {
		c.byAddress[new(int)] = id
	}
	c.synced.Store(fmt.Sprint(step%5), id)
	order := ""
	for name := range c.byName {
		order += name
		if len(order) > 20 {
			break
		}
	}
	for place, owner := range c.byAddress {
		order += fmt.Sprint(" ", owner)
		if len(c.byAddress) > 40 {
			delete(c.byAddress, place)
		}
		if len(order) > 60 {
			break
		}
	}
	c.synced.Range(func(key, value any) bool { order += fmt.Sprint(" ", key, value); return true })
	c.log(id, order)
}

// contexts cancels a tree of contexts, whose children are canceled in map order.
func (c *churning) contexts(id int) {
	root, cancel := context.WithCancel(context.Background())
	var all sync.WaitGroup
	for child := range 5 {
		ctx, stop := context.WithCancel(root)
		all.Go(func() {
			defer stop()
			<-ctx.Done()
			c.log(id, "told", child)
		})
	}
	c.sleep(time.Microsecond)
	cancel()
	all.Wait()
}

// garbage allocates objects of many sizes, with finalizers.
func (c *churning) garbage(id int) {
	kept := make([][]byte, 0, 10)
	for range cap(kept) {
		kept = append(kept, make([]byte, rand.IntN(4<<10)))
	}
	end := &struct{ b []byte }{kept[0]}
	runtime.SetFinalizer(end, func(any) {
		c.mu.Lock()
		c.freed++
		c.mu.Unlock()
	})
	c.log(id, "garbage", len(kept[7]))
}

// token waits on a condition.
func (c *churning) token(id int) {
	c.mu.Lock()
	if id%2 == 0 {
		c.tokens++
		c.more.Signal()
		c.mu.Unlock()
		return
	}
	for tries := 0; c.tokens == 0 && tries < 1; tries++ {
		c.clock.AfterFunc(time.Millisecond, c.more.Broadcast)
		c.more.Wait()
	}
	c.tokens = max(0, c.tokens-1)
	c.mu.Unlock()
	c.log(id, "token")
}
