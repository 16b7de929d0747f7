package workload_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/clock/simclock"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/linearizability"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/net/memnet"
	"github.com/moldau/moldau/net/transport"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/workload"
)

// harness is a run in a synctest bubble. It has a node or a proxy on an in-memory network, and the
// actors.
type harness struct {
	t        *testing.T
	net      transport.Network
	clock    clock.Clock
	streams  simcore.Streams
	out      bytes.Buffer
	recorder *actor.Recorder
	fs       vfs.FS
	addr     string
	calm     chan struct{}
	stop     chan struct{}
	names    []string
	actors   sync.WaitGroup
	cancel   context.CancelFunc
	ended    chan error
	settling time.Duration // after the heal
	starts   int
	sink     event.Sink
}

// inBubble runs f in a bubble of virtual time.
func inBubble(t *testing.T, seed uint64, f func(b *harness)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		clk := simclock.New(simcore.ProcessTime{}, nil).Boot(nil)
		b := &harness{
			t: t, clock: clk, net: memnet.New(clk), streams: simcore.NewStreams(seed), fs: memfs.New(),
			calm: make(chan struct{}), stop: make(chan struct{}), settling: settlingMax, sink: event.Discard{},
		}
		b.recorder = newRecorder(t, &b.out, history.Header{Seed: seed, Scenario: t.Name(), EpochMs: simcore.ProcessTime{}.Now().UnixMilli()})
		f(b)
	})
}

// start runs a node.
func (b *harness) start(properties ...config.Property) {
	b.t.Helper()
	settings, _, err := config.Load(append([]config.Property{
		{Name: "log.dirs", Value: "data"}, {Name: "offsets.topic.num.partitions", Value: "3"}, {Name: "group.initial.rebalance.delay.ms", Value: "500"},
	}, properties...))
	if err != nil {
		b.t.Fatal(err)
	}
	b.starts++ // each process has its own identity
	node, err := broker.New(broker.Config{
		Settings: settings, FS: b.fs, Network: b.net, Clock: b.clock, Entropy: simclock.NewEntropy(nil, b.streams.Stream(fmt.Sprint("entropy", b.starts))),
		Events: b.sink, Shards: 2,
	})
	if err != nil {
		b.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	b.cancel, b.ended = cancel, ended
	go func() { ended <- node.Run(ctx) }()
	select {
	case <-node.Ready():
	case err := <-ended:
		b.t.Fatalf("the node did not start: %v", err)
	}
	b.addr = node.Addr()
}

// shut stops the node.
func (b *harness) shut() {
	b.t.Helper()
	b.cancel()
	if err := <-b.ended; err != nil {
		b.t.Fatalf("the node did not stop cleanly: %v", err)
	}
}

func (b *harness) env(name string) *actor.Env {
	return &actor.Env{
		Network: b.net, Clock: b.clock, Rand: b.streams.Stream(name), Recorder: b.recorder, Bootstrap: []string{b.addr}, Name: name, Calm: b.calm, Stop: b.stop,
	}
}

// topics creates topics.
func (b *harness) topics(specs ...actor.TopicSpec) []*actor.Topic {
	b.t.Helper()
	topics, err := workload.CreateTopics(b.env("maker"), specs, time.Minute)
	if err != nil {
		b.t.Fatal(err)
	}
	return topics
}

// keeps returns the spec of a topic with unlimited retention.
func keeps(name string, partitions int32) actor.TopicSpec {
	return actor.TopicSpec{Name: name, Partitions: partitions, Durability: history.DurabilitySync, RetentionMs: -1, RetentionBytes: -1}
}

// run starts an actor.
func (b *harness) run(name string, a actor.Actor) {
	b.names = append(b.names, name)
	env := b.env(name)
	b.actors.Go(func() { a.Run(env) })
}

const (
	settlingMax = 12 * time.Second // after the heal, for groups
	quiet       = 5 * time.Second  // between the last responses and the final reads
)

// sleep lets virtual time pass.
func (b *harness) sleep(d time.Duration) { b.clock.Sleep(d, nil) }

// finish heals, waits for progress, stops the actors, reads all data and returns the report.
func (b *harness) finish() (*history.History, linearizability.Report) {
	b.t.Helper()
	healed := b.recorder.Now()
	b.settle()
	for _, name := range b.names {
		if !b.recorder.Progressed(name, healed) {
			b.t.Errorf("%s got nowhere", name)
		}
	}
	return b.verdict()
}

// settle records that all faults are healed and waits for the settling time.
func (b *harness) settle() {
	close(b.calm)
	b.recorder.Event(history.Event{Kind: history.EventHealed, Node: history.Unknown, Clients: b.names, DeadlineNs: int64(b.settling)})
	b.sleep(b.settling + time.Second)
}

// verdict stops the actors, reads all data and checks the history.
func (b *harness) verdict() (*history.History, linearizability.Report) {
	b.t.Helper()
	close(b.stop)
	b.actors.Wait()
	b.sleep(quiet)
	env := b.env("final")
	env.Stop = nil
	workload.FinalReads(env, nil, time.Minute, nil)
	h := loadHistory(b.t, b.recorder, &b.out)
	return h, linearizability.Check(h, linearizability.Options{})
}

// newRecorder returns a recorder that writes to out.
func newRecorder(t *testing.T, out io.Writer, header history.Header) *actor.Recorder {
	t.Helper()
	r, err := actor.NewRecorder(out, simcore.ProcessTime{}, header)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// loadHistory closes a recorder, and returns the history that it has written to out.
func loadHistory(t *testing.T, r *actor.Recorder, out *bytes.Buffer) *history.History {
	t.Helper()
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	h, err := history.Load(withoutTrace(out.Bytes()), history.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// withoutTrace extracts the history, as the simulator's host does.
func withoutTrace(text []byte) *bytes.Reader {
	var out []byte
	for line := range bytes.Lines(text) {
		if !bytes.HasPrefix(line, []byte(`{"trace":`)) {
			out = append(out, line...)
		}
	}
	return bytes.NewReader(out)
}

// pass finishes the run and stops the node. It asserts that the run has no violations and enough operations.
func (b *harness) pass(least map[history.Kind]int) *history.History {
	b.t.Helper()
	h, report := b.finish()
	b.shut()
	if v := report.Verdict(); v.Status != linearizability.StatusOK {
		b.t.Errorf("%s", report.String())
	}
	for _, failure := range b.recorder.Failures() {
		b.t.Errorf("failure: %s", failure)
	}
	good := map[history.Kind]int{}
	codes := map[string]int{}
	for i := range h.Ops {
		if h.Ops[i].OK() {
			good[h.Ops[i].Kind]++
		} else {
			codes[fmt.Sprintf("%s %s %d", h.Ops[i].Kind, h.Ops[i].Outcome, h.Ops[i].Code)]++
		}
	}
	for kind, n := range least {
		if good[kind] < n {
			b.t.Errorf("%d operations %s were ok, want %d", good[kind], kind, n)
		}
	}
	b.t.Logf("%d operations, ok: %v, not: %v, counts %+v", len(h.Ops), good, codes, b.recorder.Counts())
	if b.t.Failed() {
		for line := range strings.Lines(b.out.String()) {
			if strings.HasPrefix(line, `{"trace":`) {
				b.t.Log(strings.TrimSpace(line))
			}
		}
	}
	return h
}
