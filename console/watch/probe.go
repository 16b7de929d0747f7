package watch

import (
	"context"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// probeInterval is the pause between two probes of a broker.
	probeInterval = 2 * time.Second
	// silenceMax is how long a broker may take to respond before it counts as down. The probe continues, so a
	// slow broker counts as up again with its response.
	silenceMax = 3 * time.Second
)

// Probes finds the brokers that do not respond. Metadata cannot reveal them: without a quorum, no controller
// fences a dead broker.
type Probes struct {
	Gate *Gate
	// Connect returns a client whose only seed is an address, and the function that closes it.
	Connect func(address string) (*kgo.Client, func(), error)

	running map[string]context.CancelFunc // by address
	all     sync.WaitGroup
}

// SetProbes makes the Watcher probe each broker. Call it before Run.
func (w *Watcher) SetProbes(p *Probes) { w.probes = p }

// Address returns the host and the port.
func (n *Node) Address() string { return net.JoinHostPort(n.Host, strconv.Itoa(int(n.Port))) }

// probeAll starts the probes of new brokers, and stops those of removed ones.
func (w *Watcher) probeAll(ctx context.Context, nodes []Node) {
	p := w.probes
	if p == nil {
		return
	}
	before := p.running
	p.running = map[string]context.CancelFunc{}
	for _, n := range nodes {
		address := n.Address()
		stop := before[address]
		if stop == nil && p.running[address] == nil {
			var probing context.Context
			probing, stop = context.WithCancel(context.WithValue(ctx, probeKey{}, true))
			p.all.Go(func() { w.probe(probing, address) })
		}
		if stop != nil {
			p.running[address] = stop
		}
		delete(before, address)
	}
	for stop := range maps.Values(before) { //det:ok the probes are independent
		stop()
	}
}

// probe sends requests to an address until ctx is done.
func (w *Watcher) probe(ctx context.Context, address string) {
	client, closeClient, err := w.probes.Connect(address)
	if err != nil {
		w.log.Debug("cannot probe a broker", "address", address, "error", err)
		return
	}
	defer closeClient()
	defer w.setResponds(address, true)
	defer w.probes.Gate.unblock(address)
	ping := func() error {
		req := kmsg.NewPtrApiVersionsRequest()
		req.ClientSoftwareName, req.ClientSoftwareVersion = "moldau", "1"
		_, err := req.RequestWith(ctx, client.SeedBrokers()[0])
		return err
	}
	for ctx.Err() == nil {
		done := make(chan struct{})
		go func() {
			defer close(done)
			err = ping()
			if err != nil { // the broker may have closed an idle connection
				err = ping()
			}
		}()
		silent := w.clock.Sleep(silenceMax, done)
		if silent {
			w.setResponds(address, false)
			p := w.Picture()
			if len(p.Down()) < len(p.Nodes) { // without another broker, requests can only wait
				w.probes.Gate.block(address)
			}
		}
		<-done
		if err == nil || !silent { // a refused connection delays nobody
			w.probes.Gate.unblock(address)
		}
		if ctx.Err() == nil {
			w.setResponds(address, err == nil)
		}
		w.clock.Sleep(probeInterval, ctx.Done())
	}
}

// setResponds publishes a change at once, because the current poll may be waiting for that broker.
func (w *Watcher) setResponds(address string, responds bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.unreachable[address] == !responds {
		return
	}
	w.unreachable[address] = true
	if responds {
		delete(w.unreachable, address)
	}
	p := *w.snapshot
	p.Nodes = slices.Clone(p.Nodes)
	w.markDown(p.Nodes)
	w.snapshot = &p
}

// markDown sets Node.Down. The caller holds the lock.
func (w *Watcher) markDown(nodes []Node) {
	for i := range nodes {
		switch n := &nodes[i]; {
		case w.unreachable[n.Address()]:
			n.Down = "does not respond"
		case n.fenced:
			n.Down = "is fenced"
		default:
			n.Down = ""
		}
	}
}
