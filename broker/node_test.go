package broker_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/goleak"

	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/tune"
	"github.com/moldau/moldau/net/memnet"
	"github.com/moldau/moldau/net/transport"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// node is a Broker that runs entirely in memory.
type node struct {
	t      *testing.T
	net    *memnet.Network
	fs     vfs.FS
	broker *broker.Broker
	events *testLog
	cancel context.CancelFunc
	ended  chan error
}

type testLog struct {
	t     testing.TB
	mu    sync.Mutex
	lines []string
	over  bool // the test has ended
}

// newTestLog returns an event log for one test. Raft goroutines may emit events while they close
// connections after the test has ended, and the test must not log those.
func newTestLog(t testing.TB) *testLog {
	l := &testLog{t: t}
	t.Cleanup(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.over = true
	})
	return l
}

// has reports whether an event was emitted whose text contains s.
func (l *testLog) has(s string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.lines, func(line string) bool { return strings.Contains(line, s) })
}

// count returns the number of emitted events whose text contains s.
func (l *testLog) count(s string) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, line := range l.lines {
		if strings.Contains(line, s) {
			n++
		}
	}
	return n
}

func (l *testLog) Emit(e event.Event) {
	var b strings.Builder
	for _, a := range e.Attrs() {
		fmt.Fprintf(&b, " %s=%v", a.Key, a.Value)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, e.Kind()+b.String())
	if e.Level() >= slog.LevelWarn && !l.over {
		l.t.Logf("%s %s%s", e.Level(), e.Kind(), b.String())
	}
}

// startNode runs a node with the properties on fsys until stop.
func startNode(t *testing.T, fsys vfs.FS, properties ...config.Property) *node {
	t.Helper()
	return startIncarnation(t, fsys, 7, properties...)
}

// startIncarnation starts a node with a given random seed. Each restart on the same files needs a
// new seed, so that it does not generate the same IDs again.
func startIncarnation(t *testing.T, fsys vfs.FS, seed uint64, properties ...config.Property) *node {
	t.Helper()
	return startTuned(t, fsys, seed, tune.Params{}, properties...)
}

func startTuned(t *testing.T, fsys vfs.FS, seed uint64, tuning tune.Params, properties ...config.Property) *node {
	t.Helper()
	return startSettings(t, fsys, seed, tuning, nodeSettings(t, properties...), nil)
}

func startSettings(t *testing.T, fsys vfs.FS, seed uint64, tuning tune.Params, settings *config.Broker, notice func(audit.Entry)) *node {
	t.Helper()
	n := newNode(t, seed, broker.Config{Settings: settings, FS: fsys, Tuning: tuning, Notice: notice})
	n.begin()
	n.awaitReady()
	return n
}

// nodeSettings loads properties. The default log directory is "data".
func nodeSettings(t *testing.T, properties ...config.Property) *config.Broker {
	t.Helper()
	settings, _, err := config.Load(append([]config.Property{{Name: "log.dirs", Value: "data"}}, properties...))
	if err != nil {
		t.Fatal(err)
	}
	return settings
}

// newNode builds a node without starting it. By default, the node has the system clock, its own network, a
// testLog and two shards. A caller that sets cfg.Network also sets the net field, which clients use.
func newNode(t *testing.T, seed uint64, cfg broker.Config) *node {
	t.Helper()
	n := &node{t: t, fs: cfg.FS, ended: make(chan error, 1)}
	if cfg.Clock == nil {
		cfg.Clock = sysclock.New()
	}
	if cfg.Network == nil {
		n.net = memnet.New(cfg.Clock)
		cfg.Network = n.net
	}
	if cfg.Events == nil {
		n.events = newTestLog(t)
		cfg.Events = n.events
	}
	cfg.Entropy, cfg.Shards = manual.NewEntropy(seed), cmp.Or(cfg.Shards, 2)
	var err error
	n.broker, err = broker.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// begin runs the node without waiting for it.
func (n *node) begin() {
	ctx, cancel := context.WithCancel(context.Background())
	n.cancel = cancel
	go func() { n.ended <- n.broker.Run(ctx) }()
}

// started waits until the node is ready or has exited.
func (n *node) started() (ready bool, err error) {
	select {
	case <-n.broker.Ready():
		return true, nil
	case err := <-n.ended:
		n.cancel()
		return false, err
	}
}

func (n *node) awaitReady() {
	n.t.Helper()
	if ready, err := n.started(); !ready {
		n.t.Fatalf("the node did not start: %v", err)
	}
}

func (n *node) stop() {
	n.t.Helper()
	n.cancel()
	if err := <-n.ended; err != nil {
		n.t.Fatalf("the node did not stop cleanly: %v", err)
	}
}

// client sends requests to one listener, one at a time.
type client struct {
	t    testing.TB
	conn transport.Conn
	next int32
	id   string // the client ID; "test" if empty
	// again, if not nil, returns a new connection if the node has disconnected its clients, and nil
	// otherwise.
	again func() *client
}

func (n *node) client() *client { return n.clientAt(n.broker.Addr()) }

// clientAt connects to the listener at an address.
func (n *node) clientAt(addr string) *client {
	n.t.Helper()
	const sentAway = "clients-sent-away"
	before := 0
	if n.events != nil {
		before = n.events.count(sentAway)
	}
	c, err := n.net.Dial(addr, time.Second, nil)
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { _ = c.Close() })
	return &client{t: n.t, conn: c, again: func() *client {
		for i := 0; n.events != nil && i < 200; i++ { // the node emits the event after it has closed the connections
			if n.events.count(sentAway) > before {
				return n.clientAt(addr)
			}
			sysclock.New().Sleep(10*time.Millisecond, nil)
		}
		return nil
	}}
}

// sendOnly sends req at its version. If the caller does not read the response, it must not use the
// client again.
func (c *client) sendOnly(req kmsg.Request) {
	c.t.Helper()
	if err := c.send(req); err != nil {
		c.t.Fatalf("%T: %v", req, err)
	}
}

func (c *client) send(req kmsg.Request) error {
	c.next++
	_, err := c.conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID(cmp.Or(c.id, "test"))).AppendRequest(nil, req, c.next))
	return err
}

// roundTrip sends req at its version and decodes the response.
func (c *client) roundTrip(req kmsg.Request) kmsg.Response {
	c.t.Helper()
	var size [4]byte
	err := c.send(req)
	if err == nil {
		_, err = io.ReadFull(c.conn, size[:])
	}
	// A node that has not reached a controller for several seconds closes its client connections,
	// and clients reconnect.
	if err != nil && c.again != nil {
		if next := c.again(); next != nil {
			c.conn, c.again = next.conn, next.again
			return c.roundTrip(req)
		}
	}
	if err != nil {
		c.t.Fatalf("%T: %v", req, err)
	}
	return c.receiveBody(req, size)
}

// receive decodes the response to a request that sendOnly has sent.
func (c *client) receive(req kmsg.Request) kmsg.Response {
	c.t.Helper()
	var size [4]byte
	if _, err := io.ReadFull(c.conn, size[:]); err != nil {
		c.t.Fatalf("%T: %v", req, err)
	}
	return c.receiveBody(req, size)
}

func (c *client) receiveBody(req kmsg.Request, size [4]byte) kmsg.Response {
	c.t.Helper()
	b := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(c.conn, b); err != nil {
		c.t.Fatalf("%T: %v", req, err)
	}
	if got := int32(binary.BigEndian.Uint32(b)); got != c.next {
		c.t.Fatalf("%T: response to %d, want %d", req, got, c.next)
	}
	b = b[4:]
	if req.IsFlexible() && req.Key() != 18 {
		b = b[1:]
	}
	resp := req.ResponseKind()
	resp.SetVersion(req.GetVersion())
	if err := resp.ReadFrom(b); err != nil {
		c.t.Fatalf("%T v%d: %v: %x", resp, resp.GetVersion(), err, b)
	}
	if again := resp.AppendTo(nil); !bytes.Equal(again, b) {
		c.t.Errorf("%T v%d is not encoded as it decodes:\n%x\n%x", resp, resp.GetVersion(), b, again)
	}
	return resp
}

func (c *client) createTopic(name string, partitions int32, configs ...string) kafka.UUID {
	c.t.Helper()
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version, req.TimeoutMillis = 7, 10_000
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, partitions, -1
	for _, kv := range configs {
		k, v, _ := strings.Cut(kv, "=")
		cfg := kmsg.NewCreateTopicsRequestTopicConfig()
		cfg.Name, cfg.Value = k, &v
		topic.Configs = append(topic.Configs, cfg)
	}
	req.Topics = append(req.Topics, topic)
	resp := c.roundTrip(req).(*kmsg.CreateTopicsResponse)
	if code := kafka.ErrorCode(resp.Topics[0].ErrorCode); code != kafka.ErrNone {
		c.t.Fatalf("create %s: %s", name, code)
	}
	return kafka.UUID(resp.Topics[0].TopicID)
}
