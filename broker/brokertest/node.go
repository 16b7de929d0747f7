package brokertest

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/internal/simhook/tune"
	"github.com/moldau/moldau/net/tcp"
)

// node is one running node.
type node struct {
	broker *broker.Broker
	stop   context.CancelFunc
	exited chan struct{}
	err    error // valid after exited is closed
}

// addNode starts the next node, and waits until it is ready.
func (b *Broker) addNode() error {
	id := len(b.nodes) + 1
	settings, err := b.settings(id)
	if err != nil {
		return err
	}
	clock, disk := sysclock.New(), memfs.New()
	disk.SetClock(clock)
	embedded, err := broker.New(broker.Config{
		Settings: settings, FS: disk, Network: tcp.New(), Clock: clock, Entropy: sysclock.Entropy{},
		Events: event.Thin(warnings{b, id}, clock), Shards: 1,
		Tuning: tune.Params{JournalBytes: 8 << 20, JournalBlockBytes: 256 << 10}, // the journal is in memory
	})
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(context.Background())
	n := &node{broker: embedded, stop: stop, exited: make(chan struct{})}
	b.nodes = append(b.nodes, n)
	go func() {
		defer close(n.exited)
		if err := embedded.Run(ctx); err != nil {
			n.err = fmt.Errorf("node %d failed: %w", id, err)
			b.warn("%v", n.err)
		}
	}()
	select {
	case <-embedded.Ready():
		return nil
	case <-n.exited:
		return n.err
	case <-time.After(startTimeout):
		return fmt.Errorf("node %d did not start within %v", id, startTimeout)
	}
}

// settings returns the configuration of a node. Node 1 must be ready before the others.
func (b *Broker) settings(id int) (*config.Broker, error) {
	all := b.defaults()
	maps.Copy(all, b.properties)
	all["node.id"] = strconv.Itoa(id)
	all["log.dirs"] = "data"
	all["listeners"] = "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0"
	if id > 1 {
		all["process.roles"] = "broker"
		all["listeners"] = "PLAINTEXT://127.0.0.1:0"
		all["controller.quorum.bootstrap.servers"] = b.nodes[0].broker.ControllerAddr()
	}
	var properties []config.Property
	for _, name := range slices.Sorted(maps.Keys(all)) {
		properties = append(properties, config.Property{Name: name, Value: all[name]})
	}
	settings, report, err := config.Load(properties)
	if err != nil {
		return nil, err
	}
	if len(report.Unknown) > 0 {
		return nil, fmt.Errorf("unknown broker property %s", report.Unknown[0])
	}
	if id == 1 {
		for _, name := range report.Ignored {
			b.warn("broker property %s has no effect", name)
		}
	}
	return settings, nil
}

// warnings is the event sink of a node.
type warnings struct {
	broker *Broker
	node   int
}

// Emit implements event.Sink.
func (w warnings) Emit(e event.Event) {
	if e.Level() < slog.LevelWarn {
		return
	}
	var attributes strings.Builder
	for _, a := range e.Attrs() {
		fmt.Fprintf(&attributes, " %s=%q", a.Key, a.Value.Resolve())
	}
	w.broker.warn("node %d: %s %s%s", w.node, e.Level(), e.Kind(), &attributes)
}
