package brokertest

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// startTimeout limits each step of the start.
const startTimeout = 2 * time.Minute

// TB is the part of [testing.TB] that New uses.
type TB interface {
	Helper()
	Cleanup(func())
	Logf(format string, args ...any)
	Errorf(format string, args ...any)
	Fatalf(format string, args ...any)
}

// Broker is a running broker, or a cluster if it was started with [Nodes]. Its methods may be called
// concurrently.
type Broker struct {
	options
	nodes   []*node
	closing atomic.Bool
	close   func() error
}

// New starts a broker that stops when the test ends. Its warnings go to the test's log. The test fails
// if the broker cannot start or fails later.
func New(t TB, opts ...Option) *Broker {
	t.Helper()
	b, err := Start(append([]Option{Logf(t.Logf)}, opts...)...)
	if err != nil {
		t.Fatalf("brokertest: %v", err)
		return nil
	}
	t.Cleanup(func() {
		if err := b.Close(); err != nil {
			t.Errorf("brokertest: %v", err)
		}
	})
	return b
}

// Start starts a broker outside a test, such as in TestMain. It returns when clients can use the topics
// and consumer groups. The caller must call [Broker.Close].
func Start(opts ...Option) (*Broker, error) {
	b := &Broker{options: options{nodes: 1, topics: map[string]int{}, properties: map[string]string{}}}
	b.close = sync.OnceValue(b.stop)
	for _, apply := range opts {
		apply(&b.options)
	}
	if err := b.start(); err != nil {
		_ = b.Close() // err already names the cause
		return nil, err
	}
	return b, nil
}

func (b *Broker) start() error {
	if err := b.validate(); err != nil {
		return err
	}
	for range b.options.nodes {
		if err := b.addNode(); err != nil {
			return err
		}
	}
	return b.prepare()
}

// Addrs returns the address of each node as host:port, for bootstrap.servers.
func (b *Broker) Addrs() []string {
	addresses := make([]string, len(b.nodes))
	for i, n := range b.nodes {
		addresses[i] = n.broker.Addr()
	}
	return addresses
}

// Close stops the broker and discards its data. It returns an error if a node has failed. Close may be
// called more than once.
func (b *Broker) Close() error { return b.close() }

func (b *Broker) stop() (err error) {
	b.closing.Store(true)
	for _, n := range slices.Backward(b.nodes) { // the controller stops last
		n.stop()
		<-n.exited
		err = errors.Join(err, n.err)
	}
	return err
}

// warn logs a line, unless the broker is stopping. The nodes warn of each other's shutdown.
func (b *Broker) warn(format string, args ...any) {
	if b.logf != nil && !b.closing.Load() {
		b.logf(format, args...)
	}
}
