package failover

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/bench/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	sendEvery = 20 * time.Millisecond
	// calmFor is the shortest time between the cluster's recovery and the next fault. Even so,
	// franz-go may have refreshed its metadata less than its minimum age of 5 s before a fault.
	calmFor = 5500 * time.Millisecond
)

// Producer is a client that sends a record to each partition every 20 ms.
type Producer struct {
	Library  string
	Settings []string // as name=value
	// Command runs one of the programs in the directory programs. If it is nil, the producer is
	// franz-go with Options, and Settings only describes the options.
	Command []string
	Options []kgo.Opt
}

func (p Producer) String() string {
	return strings.Join(append([]string{p.Library}, p.Settings...), " ")
}

// Stall is the effect of one failure on one producer.
type Stall struct {
	Producer string `json:"producer"`
	How      string `json:"how"`
	Round    int    `json:"round"`
	// Ms is the longest latency in the partition of the failed node, and OthersMs in the other
	// partitions.
	Ms       float64 `json:"ms"`
	OthersMs float64 `json:"others_ms"`
}

// RunProducers fails the nodes in turn while the producers run, and returns the producers' stalls.
// how is Kill or Pause.
func RunProducers(ctx context.Context, cluster *peer.Cluster, producers []Producer, how string, rounds int) (stalls []Stall, err error) {
	r := &run{Config: Config{Cluster: cluster}}
	if r.admin, err = r.client(); err != nil {
		return nil, err
	}
	defer r.admin.Close()
	if err := r.create(ctx); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel(nil)
	logs := make([]*ackLog, len(producers))
	for i, p := range producers {
		logs[i] = newAckLog(len(cluster.Nodes))
		wg.Go(func() { cancel(fmt.Errorf("%s: %w", p, r.produce(ctx, p, logs[i]))) })
	}
	for n := range rounds {
		victim := n % len(cluster.Nodes)
		// The fraction spreads the faults over the period of librdkafka's one-second timer.
		time.Sleep(calmFor + time.Duration(n)*time.Second/time.Duration(rounds))
		if err := r.failUnder(ctx, logs, int32(victim+1), how); err != nil {
			return stalls, fmt.Errorf("%s node %d: %w", how, victim+1, errors.Join(err, context.Cause(ctx)))
		}
		for i, l := range logs {
			s := Stall{Producer: producers[i].String(), How: how, Round: n}
			s.Ms, s.OthersMs = l.longest(victim)
			stalls = append(stalls, s)
		}
		if err := r.heal(int32(victim+1), how); err != nil {
			return stalls, err
		}
		if err := r.settle(ctx); err != nil {
			return stalls, err
		}
	}
	return stalls, nil
}

// failUnder injects a fault, and waits until all producers have recovered.
func (r *run) failUnder(ctx context.Context, logs []*ackLog, victim int32, how string) error {
	if err := awaitAcks(ctx, logs); err != nil {
		return err
	}
	for _, l := range logs {
		l.reset()
	}
	if err := r.injectFault(victim, how); err != nil {
		return err
	}
	time.Sleep(sendEvery) // a record that is sent during the injection may still succeed
	return awaitAcks(ctx, logs)
}

// awaitAcks waits until every partition has acknowledged a new record of every producer.
func awaitAcks(ctx context.Context, logs []*ackLog) error {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	since := time.Now().UnixMilli()
	return wait.Until(ctx, func() error {
		stalled := slices.ContainsFunc(logs, func(l *ackLog) bool { return !l.ackedSince(since) })
		return wait.Expect(!stalled, "a producer did not recover")
	})
}

// produce runs a producer until ctx ends or a send fails.
func (r *run) produce(ctx context.Context, p Producer, log *ackLog) error {
	if p.Command == nil {
		return r.produceInProcess(ctx, p.Options, log)
	}
	args := slices.Concat(p.Command[1:], []string{strings.Join(r.Cluster.Addrs(), ","), topicName, fmt.Sprint(len(r.Cluster.Nodes))}, p.Settings)
	cmd := exec.CommandContext(ctx, p.Command[0], args...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return err
	}
	err = log.read(out)
	_, _ = cmd.Process.Kill(), cmd.Wait() // the status is that of the signal
	return fmt.Errorf("%w\n%s", err, stderr.String())
}

func (r *run) produceInProcess(ctx context.Context, options []kgo.Opt, log *ackLog) error {
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(r.Cluster.Addrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner())}, options...)...)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	for ; ctx.Err() == nil; time.Sleep(sendEvery) {
		for p := range r.Cluster.Nodes {
			sent := time.Now()
			client.Produce(ctx, &kgo.Record{Topic: topicName, Partition: int32(p), Value: []byte("failover")}, func(_ *kgo.Record, err error) {
				if err != nil {
					fail(err)
					return
				}
				log.add(p, sent.UnixMilli(), float64(time.Since(sent).Milliseconds()))
			})
		}
	}
	return context.Cause(ctx)
}

// ackLog summarizes the acknowledgements of one producer, by partition.
type ackLog struct {
	mu        sync.Mutex
	sentMs    []int64 // when the latest acknowledged record was sent
	longestMs []float64
}

func newAckLog(partitions int) *ackLog {
	return &ackLog{sentMs: make([]int64, partitions), longestMs: make([]float64, partitions)}
}

// read adds the output of a program. Any other line than an acknowledgement is an error.
func (l *ackLog) read(out io.Reader) error {
	for lines := bufio.NewScanner(out); lines.Scan(); {
		partition, sentMs, tookMs := 0, int64(0), 0.0
		if _, err := fmt.Sscan(lines.Text(), &partition, &sentMs, &tookMs); err != nil {
			return fmt.Errorf("a send failed: %s", lines.Text())
		}
		l.add(partition, sentMs, tookMs)
	}
	return errors.New("the program exited")
}

func (l *ackLog) add(partition int, sentMs int64, tookMs float64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sentMs[partition], l.longestMs[partition] = max(l.sentMs[partition], sentMs), max(l.longestMs[partition], tookMs)
}

func (l *ackLog) reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.longestMs)
}

func (l *ackLog) ackedSince(ms int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Min(l.sentMs) > ms
}

// longest returns the longest latency since reset in one partition, and in the other partitions.
func (l *ackLog) longest(partition int) (ms, othersMs float64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.longestMs[partition], slices.Max(slices.Delete(slices.Clone(l.longestMs), partition, partition+1))
}

// PrintStalls prints the distribution of each producer's stalls, which must have one kind of fault.
func PrintStalls(to io.Writer, producers []Producer, stalls []Stall) error {
	w := tabwriter.NewWriter(to, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "fault\trounds\tmin ms\tp50\tmax\t≤ 500 ms\tother partitions, max\tproducer")
	for _, p := range producers {
		var ms []float64
		others := 0.0
		for _, s := range stalls {
			if s.Producer == p.String() {
				ms, others = append(ms, s.Ms), max(others, s.OthersMs)
			}
		}
		if slices.Sort(ms); len(ms) > 0 {
			fmt.Fprintf(w, "%s\t%d\t%.0f\t%.0f\t%.0f\t%d\t%.0f\t%s\n", stalls[0].How, len(ms), ms[0], quantile(ms, 0.5), ms[len(ms)-1], within(ms, mostMs), others, p)
		}
	}
	return w.Flush()
}
