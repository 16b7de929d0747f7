package sequences

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/internal/simhook/tune"
	"github.com/moldau/moldau/net/transport"
)

// tuning makes a few records fill segments, objects and pages.
var tuning = tune.Params{
	SegmentBytesMax: 1500, DeadBytesMin: 1, JournalBytes: 1 << 20, JournalBlockBytes: 256 << 10, BackupObjectBytes: 4 << 10,
	Tier: tune.Tier{
		ChunkBytes: 600, PageLen: 3, Interval: 200 * time.Millisecond, BackoffMax: 2 * time.Second,
		DeleteDelay: 100 * time.Millisecond, SweepInterval: 5 * time.Second, TombstoneTime: 5 * time.Second,
	},
}

// nodeConfig returns the configuration of a node, without its network, store and keys. Each property
// has the form name=value, and replaces earlier ones.
func nodeConfig(id int32, disk *memfs.FS, events event.Sink, properties ...string) (broker.Config, error) {
	var list []config.Property
	for _, pair := range append([]string{
		fmt.Sprint("node.id=", id), fmt.Sprintf("listeners=PLAINTEXT://n%d:9092,CONTROLLER://n%d:9093", id, id), "log.dirs=data", "moldau.store.url=file:///store",
		"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1", "auto.create.topics.enable=false",
		"log.retention.ms=-1", "log.retention.check.interval.ms=500", "log.cleaner.backoff.ms=1000", "log.cleaner.dedupe.buffer.size=2097152",
	}, properties...) {
		name, value, _ := strings.Cut(pair, "=")
		list = slices.DeleteFunc(list, func(p config.Property) bool { return p.Name == name })
		list = append(list, config.Property{Name: name, Value: value})
	}
	clock := sysclock.New()
	time.Sleep(time.Microsecond) // a node takes the reading 0 for "never", and a real clock has always passed it
	disk.SetClock(clock)
	settings, _, err := broker.LoadSettings(disk, clock, list)
	return broker.Config{Settings: settings, FS: disk, Clock: clock, Entropy: sysclock.Entropy{}, Events: events, Shards: 1, Tuning: tuning}, err
}

// process is one run of a node.
type process struct {
	broker *broker.Broker
	cancel context.CancelFunc
	done   chan struct{} // closed when err is set
	err    error
}

func launch(running *sync.WaitGroup, cfg broker.Config) (*process, error) {
	b, err := broker.New(cfg)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	p := &process{broker: b, cancel: cancel, done: make(chan struct{})}
	running.Go(func() {
		defer close(p.done)
		p.err = b.Run(ctx)
	})
	return p, nil
}

func (p *process) awaitReady() error {
	select {
	case <-p.broker.Ready():
		return nil
	case <-p.done:
		return fmt.Errorf("the node has exited: %w", p.err)
	case <-time.After(3 * patience):
		return errors.New("the node is not ready")
	}
}

// cable is one process's access to the network. A process without it affects nobody.
type cable struct {
	transport.Network
	mu   sync.Mutex
	cut  bool
	open []io.Closer
}

func (c *cable) isCut() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cut
}

func (c *cable) unplug() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cut = true
	for _, x := range c.open {
		_ = x.Close() // it may be closed
	}
	c.open = nil
}

// track registers the result of a call that opens a listener or a connection.
func (c *cable) track(x io.Closer, err error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err != nil:
		return err
	case c.cut:
		return errors.Join(transport.ErrClosed, x.Close())
	}
	c.open = append(c.open, x)
	return nil
}

func (c *cable) Dial(address string, timeout time.Duration, stop <-chan struct{}) (transport.Conn, error) {
	if c.isCut() {
		return nil, transport.ErrRefused
	}
	conn, err := c.Network.Dial(address, timeout, stop)
	return conn, c.track(conn, err)
}

func (c *cable) Listen(address string) (transport.Listener, error) {
	l, err := c.Network.Listen(address)
	return cabledListener{l, c}, c.track(l, err)
}

type cabledListener struct {
	transport.Listener
	cable *cable
}

func (l cabledListener) Accept() (transport.Conn, error) {
	conn, err := l.Listener.Accept()
	return conn, l.cable.track(conn, err)
}

// journal collects the steps and the nodes' warnings, for the report of a failure.
type journal struct {
	mu    sync.Mutex
	lines []string
}

func (j *journal) printf(format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines = append(j.lines, time.Now().UTC().Format("04:05.000 ")+fmt.Sprintf(format, args...))
}

func (j *journal) String() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return strings.Join(j.lines, "\n")
}

// sink writes the warnings of a process to a journal, until its cable is cut.
type sink struct {
	journal *journal
	name    string
	cable   *cable
}

func (s sink) Emit(e event.Event) {
	if e.Level() >= slog.LevelWarn && !s.cable.isCut() {
		s.journal.printf("    %s: %s %v", s.name, e.Kind(), e.Attrs())
	}
}

// masterKey has the versions from oldest to newest. Earlier versions are destroyed.
type masterKey struct {
	mu             sync.Mutex
	oldest, newest byte
}

// clone returns nil for nil.
func (k *masterKey) clone() *masterKey {
	if k == nil {
		return nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return &masterKey{oldest: k.oldest, newest: k.newest}
}

func (k *masterKey) addVersion() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.newest++
}

func (k *masterKey) destroyRetired() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.oldest = k.newest
}

// orNone returns a nil interface for nil.
func (k *masterKey) orNone() broker.MasterKey {
	if k == nil {
		return nil
	}
	return k
}

func (k *masterKey) Wrap(ctx context.Context, key []byte) ([]byte, string, error) {
	id := fmt.Sprint("test:", k.clone().newest)
	wrapped, err := k.Unwrap(ctx, key, id)
	return wrapped, id, err
}

func (k *masterKey) Unwrap(_ context.Context, wrapped []byte, id string) ([]byte, error) {
	var version byte
	_, err := fmt.Sscanf(id, "test:%d", &version)
	if err != nil || version < k.clone().oldest {
		return nil, fmt.Errorf("master key %s is destroyed", id)
	}
	key := slices.Clone(wrapped)
	for i := range key {
		key[i] ^= version + 1
	}
	return key, nil
}
