package pace

import (
	"fmt"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/coordinator/share/window"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock"
)

// job is a record on one broker.
type job struct {
	broker int
	offset int64
}

// worker behaves like franz-go. It buffers one fetch of each broker, and a poll takes all of them.
type worker struct {
	name     string
	pacers   []Pacer // by broker
	buffered [][]job // by broker
	polled   []job
	busyTill clock.Mono
}

// cluster has one partition with an endless backlog on each broker.
type cluster struct {
	rules   window.Rules
	windows []*window.Window
	now     window.Now
	runs    map[job]int
}

func (c *cluster) fetch(w *worker, broker int) {
	p, log := &w.pacers[broker], &window.Found{Batches: []window.Range{{Last: 1 << 40}}}
	if _, withheld := p.Withheld(c.now.Mono); withheld || len(w.buffered[broker]) > 0 {
		return
	}
	d := window.Demand{Member: w.name, MaxRecords: p.Limit(c.now.Mono), Exact: true, Doublings: p.Doublings()}
	acquired := c.windows[broker].Acquire(d, log, &c.rules, c.now)
	p.Delivered([]Delivery{{jobs, acquired}}, c.rules.Lock(d.Doublings), c.now.Mono)
	for _, a := range acquired {
		for offset := a.First; offset <= a.Last; offset++ {
			w.buffered[broker] = append(w.buffered[broker], job{broker, offset})
		}
	}
}

// work accepts the current job if it is done, and starts the next one. It reports whether a job was repeated.
func (c *cluster) work(w *worker, each time.Duration) (repeated bool) {
	if c.now.Mono < w.busyTill {
		return false
	}
	if len(w.polled) > 0 {
		j := w.polled[0]
		acks := []window.Ack{{Range: window.Range{First: j.offset, Last: j.offset}, Types: []int8{window.Accept}}}
		if code, _ := c.windows[j.broker].Acknowledge(w.name, acks, &c.rules, c.now); code == kafka.ErrNone {
			w.pacers[j.broker].Acknowledged(jobs, acks, lock, c.now.Mono)
		} else {
			w.pacers[j.broker].Failed(jobs, c.now.Mono)
		}
		c.runs[j]++
		repeated, w.polled = c.runs[j] > 1, w.polled[1:]
	}
	if len(w.polled) == 0 {
		for i := range w.buffered {
			w.polled, w.buffered[i] = append(w.polled, w.buffered[i]...), nil
		}
	}
	if len(w.polled) > 0 {
		w.busyTill = c.now.Mono.Add(each)
	}
	return repeated
}

// One job from each broker can outlast the lock. The repeats must end, and no job may fail.
func TestRepeatsEndWithManyBrokers(t *testing.T) {
	for _, brokers := range []int{1, 3, 6, 12} {
		for _, each := range []time.Duration{time.Second, 6 * time.Second, 12 * time.Second, 18 * time.Second} {
			c := cluster{runs: map[job]int{}, rules: window.Rules{
				LockDuration: lock, LockDoublingsMax: 4, DeliveryLimit: 5, LocksMax: 2000, DeadLetters: true,
			}}
			workers := make([]worker, 4)
			for i := range workers {
				workers[i].name = fmt.Sprint(i)
				workers[i].pacers, workers[i].buffered = make([]Pacer, brokers), make([][]job, brokers)
			}
			for range brokers {
				c.windows = append(c.windows, window.New(state.Snapshot{}, &c.rules, c.now))
			}
			var last time.Duration
			repeats := 0
			for at := time.Second; at < time.Hour; at += time.Second {
				c.now.Mono = clock.Mono(0).Add(at)
				for i := range workers {
					for broker, w := range c.windows {
						w.Tick(&c.rules, c.now)
						c.fetch(&workers[i], broker)
					}
					if c.work(&workers[i], each) {
						last, repeats = at, repeats+1
					}
				}
			}
			var failed int64
			for _, w := range c.windows {
				failed += w.TakeCounts().Exhausted
			}
			isEasy := brokers == 1 || (brokers == 3 && each <= lock/5)
			if failed > 0 || last > 20*time.Minute || (isEasy && repeats > 0) {
				t.Errorf("%d brokers, jobs of %v: %d jobs, %d failed, %d repeats until %v",
					brokers, each, len(c.runs), failed, repeats, last)
			}
		}
	}
}
