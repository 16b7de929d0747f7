package halfbroken

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	probeTopic = "probe"
	// probePartitions gives each node two leaderships.
	probePartitions = 6
	// probeInterval separates two records of a probe to one partition.
	probeInterval = 100 * time.Millisecond
)

// sample is one record of a probe.
type sample struct {
	partition int32
	sent      time.Time
	waited    time.Duration
}

// probe sends records to each partition at a fixed rate, and times their acknowledgements. It does not wait for them, so
// a stall delays all records that are due during it.
type probe struct {
	name string
	// stop ends the sending.
	stop func()

	mu           sync.Mutex
	pending      map[string]sample // by value
	acknowledged map[string]sample
	errors       []error
}

// sender passes a record to a client, which later calls complete.
type sender func(partition int32, value string)

func newProbe(name string) *probe {
	return &probe{name: name, pending: map[string]sample{}, acknowledged: map[string]sample{}}
}

// start starts a probe, and waits until its client has connected and has no backlog.
func (s *site) start(p *probe, send sender) *probe {
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() { p.run(ctx, send) })
	p.stop = func() {
		cancel()
		running.Wait()
	}
	s.probes = append(s.probes, p)
	wait.For(s.t, siteTimeout, func() error {
		p.mu.Lock()
		defer p.mu.Unlock()
		ready := len(p.acknowledged) >= 3*probePartitions && len(p.pending) == 0
		return wait.Expect(ready, "%s has %d pending records; errors: %v", p.name, len(p.pending), p.errors)
	})
	return p
}

func (p *probe) run(ctx context.Context, send sender) {
	ticker := time.NewTicker(probeInterval)
	defer ticker.Stop()
	for round := 0; ctx.Err() == nil; round++ {
		for partition := range int32(probePartitions) {
			value := fmt.Sprint(p.name, "/", partition, "/", round)
			p.mu.Lock()
			p.pending[value] = sample{partition: partition, sent: time.Now()}
			p.mu.Unlock()
			send(partition, value)
		}
		<-ticker.C
	}
}

func (p *probe) complete(value string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s, known := p.pending[value]
	delete(p.pending, value)
	if err != nil || !known {
		p.errors = append(p.errors, fmt.Errorf("%s: %v", value, err))
		return
	}
	s.waited = time.Since(s.sent)
	p.acknowledged[value] = s
}

// finish stops the probe and waits for its pending records. It returns the first error of the client.
func (p *probe) finish() error {
	p.stop()
	return wait.Every(siteTimeout, probeInterval, func() error {
		p.mu.Lock()
		defer p.mu.Unlock()
		if len(p.errors) > 0 {
			return wait.Abort(fmt.Errorf("%d records failed, first %w", len(p.errors), p.errors[0]))
		}
		return wait.Expect(len(p.pending) == 0, "%d records of %s have no response", len(p.pending), p.name)
	})
}

// samples holds acknowledged records, in the order of their waits.
type samples []sample

// between returns the acknowledged records that were sent in a period.
func (p *probe) between(from, to time.Time) (list samples) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.acknowledged {
		if !s.sent.Before(from) && s.sent.Before(to) {
			list = append(list, s)
		}
	}
	slices.SortFunc(list, func(a, b sample) int { return int(a.waited - b.waited) })
	return list
}

func (list samples) percentile(percent int) sample {
	if len(list) == 0 {
		return sample{}
	}
	return list[(len(list)-1)*percent/100]
}

func (list samples) longest() sample { return list.percentile(100) }

// startImpatient starts producers that abandon a request after a second, and so show when the cluster could serve them.
// Each partition has its own producer, so that a stalled partition does not delay the others.
func (s *site) startImpatient(faults pattern) *probe {
	options := []kgo.Opt{
		kgo.ProduceRequestTimeout(time.Second),
		kgo.RequestTimeoutOverhead(300 * time.Millisecond),
		kgo.DialTimeout(300 * time.Millisecond),
		kgo.MetadataMaxAge(time.Second),
		kgo.MetadataMinAge(100 * time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }),
		kgo.ProducerLinger(0),
	}
	if faults == unanswered {
		// franz-go dials once for each request that it has queued for a broker. A metadata request behind five produce
		// requests waits for all those timeouts, and no broker sees it. Without idempotence, one request is in flight.
		options = append(options, kgo.DisableIdempotentWrite())
	}
	var clients []*kgo.Client
	for range probePartitions {
		clients = append(clients, s.newClient(options...))
	}
	return s.startFranz("impatient", clients...)
}

// startFranz starts a probe whose partitions are distributed over the clients.
func (s *site) startFranz(name string, clients ...*kgo.Client) *probe {
	p := newProbe(name)
	return s.start(p, func(partition int32, value string) {
		record := s.record(partition, value)
		clients[int(partition)%len(clients)].Produce(s.t.Context(), record, func(_ *kgo.Record, err error) { p.complete(value, err) })
	})
}

func (s *site) record(partition int32, value string) *kgo.Record {
	return &kgo.Record{Topic: probeTopic, Partition: partition, Key: s.padding, Value: []byte(value)}
}

// startProgram starts a probe whose client is a program in testdata.
func (s *site) startProgram(name string, cmd *exec.Cmd) *probe {
	p := newProbe(name)
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	s.must(err)
	out, err := cmd.StdoutPipe()
	s.must(err)
	s.spawn(cmd)
	go func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			var err error
			value, message, failed := strings.Cut(lines.Text(), " ")
			if failed {
				err = errors.New(message)
			}
			p.complete(value, err)
		}
	}()
	return s.start(p, func(partition int32, value string) {
		_, err := fmt.Fprintln(in, probeTopic, partition, value)
		if err != nil {
			p.complete(value, err)
		}
	})
}
