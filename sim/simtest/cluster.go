package simtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/net/simnet"
)

const (
	// brokerCount is the number of brokers. Their IDs start at 1.
	brokerCount = 3
	// settleDefault is the default of Config.Settle.
	settleDefault = 5 * time.Second
	// stepTimeout limits each wait for the cluster, such as the start of a broker.
	stepTimeout = 2 * time.Minute
	// pollMax is the longest interval at which a wait checks its condition.
	pollMax = 50 * time.Millisecond
	// logLinesMax is the maximum number of lines in Verdict.Log.
	logLinesMax = 1000
)

// errClosed ends the waits of a closed cluster.
var errClosed = errors.New("the cluster was closed")

// Config configures a Cluster. The zero value is valid.
type Config struct {
	// Seed determines the plans of the incidents. See the package documentation.
	Seed uint64
	// Topics lists the topics to create, with their numbers of partitions. Broker p%3+1 is the first
	// leader of partition p. Clients can create further topics.
	Topics map[string]int
	// Properties holds broker properties, such as group.initial.rebalance.delay.ms.
	Properties map[string]string
	// Groups holds the properties of groups by their IDs, such as moldau.share.order.
	Groups map[string]map[string]string
	// Registry starts a Schema Registry. See [Cluster.RegistryURL]. With Listen, it uses the port after
	// those of the brokers.
	Registry bool
	// Settle is the time without new effects that a verdict waits for, so that it includes late
	// duplicates. Zero means five seconds.
	Settle time.Duration
	// Listen, if set, makes the brokers accept TCP connections, for clients without a dialer option.
	// It has the form host:port. The brokers use three consecutive ports, or free ports if the port
	// is 0. Do not set Listen inside a synctest bubble.
	Listen string
	// AdvertisedHost is the host name that TCP clients connect to. The default is the host of Listen.
	AdvertisedHost string
	// Logf, if not nil, receives the lines of Verdict.Log as they occur. It may be called
	// concurrently.
	Logf func(format string, args ...any)
}

// TB is the part of [testing.TB] that New uses.
type TB interface {
	Helper()
	Cleanup(func())
	Logf(format string, args ...any)
	Errorf(format string, args ...any)
	Fatalf(format string, args ...any)
}

// Cluster is a running cluster. Its methods may be called concurrently.
type Cluster struct {
	cfg     Config
	began   time.Time
	streams simcore.Streams
	fabric  *simnet.Fabric
	network *simnet.View // carries the connections of clients and of the incidents

	controller *node
	brokers    []*node
	listeners  []net.Listener // one for each broker, if Config.Listen is set

	registry      *service.Background // nil unless Config.Registry is set
	registryPipes *pipeListener       // nil unless the registry runs without a socket

	ctx    context.Context // canceled by Close
	cancel context.CancelFunc
	wg     sync.WaitGroup
	closed chan struct{} // closed when Close has completed

	mu        sync.Mutex
	closing   bool
	log       []string
	failures  []error // of the cluster itself
	incidents []*incident
	members   map[string]member // by client ID
	clients   map[string]bool   // the first client IDs
	pause     *pause
	ledger    ledger
	judged    int // the number of incidents that a verdict has covered
}

// New starts a cluster that is closed when the test ends. The cluster logs to t unless cfg.Logf is
// set. The test fails if the cluster cannot start or fails later. If the test never calls
// [Cluster.Verdict], it also fails if an injected incident did not start.
func New(t TB, cfg Config) *Cluster {
	t.Helper()
	if cfg.Logf == nil {
		cfg.Logf = t.Logf
	}
	c, err := Start(cfg)
	if err != nil {
		t.Fatalf("simtest: %v", err)
		return nil
	}
	t.Cleanup(func() {
		if err := errors.Join(c.Close(), c.Unchecked()); err != nil {
			t.Errorf("simtest: %v", err)
		}
	})
	return c
}

// Start starts a cluster outside a test, and returns when the cluster is ready. The caller must
// call [Cluster.Close].
func Start(cfg Config) (*Cluster, error) {
	if cfg.Settle < 0 {
		return nil, fmt.Errorf("invalid settle time %v: must not be negative", cfg.Settle)
	}
	cfg.Settle = cmp.Or(cfg.Settle, settleDefault)
	c := &Cluster{cfg: cfg, began: time.Now(), streams: simcore.NewStreams(cfg.Seed), closed: make(chan struct{}), members: map[string]member{}}
	c.clients = map[string]bool{}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.fabric = simnet.New(simnet.Config{Timebase: simcore.ProcessTime{}, Streams: c.streams.Sub("net")})
	c.network = c.fabric.Join("client", nil)
	if err := c.start(); err != nil {
		_ = c.Close() // err already names the cause
		return nil, err
	}
	return c, nil
}

func (c *Cluster) start() error {
	addresses, err := c.listen()
	if err != nil {
		return err
	}
	if err := c.addNodes(addresses); err != nil {
		return err
	}
	// The brokers start after the controller, so that they need no retries.
	for _, nodes := range [][]*node{{c.controller}, c.brokers} {
		if err := c.startNodes(nodes...); err != nil {
			return err
		}
	}
	if err := c.createTopics(); err != nil {
		return err
	}
	if err := c.configureGroups(); err != nil {
		return err
	}
	if err := c.awaitHealthy(); err != nil {
		return err
	}
	if c.cfg.Registry {
		if err := c.startRegistry(); err != nil {
			return err
		}
	}
	for i, l := range c.listeners {
		c.spawn(func() { c.accept(l, c.brokers[i]) })
	}
	return nil
}

// Addrs returns the addresses of the brokers, for bootstrap.servers. They stay the same when a
// broker restarts. Unless Config.Listen is set, only the cluster's dialer can connect to them.
func (c *Cluster) Addrs() []string {
	addresses := make([]string, len(c.brokers))
	for i, n := range c.brokers {
		addresses[i] = n.advertised
	}
	return addresses
}

// Close ends a running incident, closes all connections and discards the data. It returns an error
// if a node has failed on its own. Close may be called more than once.
func (c *Cluster) Close() error {
	c.mu.Lock()
	first := !c.closing
	c.closing = true
	c.mu.Unlock()
	if first {
		c.cancel()
		if c.registry != nil {
			if err := c.registry.Close(); err != nil {
				c.fail(err)
			}
		}
		for _, l := range c.listeners {
			_ = l.Close() // this only ends Accept
		}
		c.wg.Wait()
		for _, n := range c.brokers {
			n.crash(simcore.Kill)
		}
		if c.controller != nil {
			c.controller.stop() // after a crash, Raft's goroutines would outlive Close
		}
		close(c.closed)
	}
	<-c.closed
	c.mu.Lock()
	defer c.mu.Unlock()
	return errors.Join(c.failures...)
}

// spawn runs f on a goroutine that Close waits for. It reports false if the cluster is closed.
func (c *Cluster) spawn(f func()) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.spawnLocked(f)
}

func (c *Cluster) spawnLocked(f func()) bool {
	if !c.closing {
		c.wg.Go(f)
	}
	return !c.closing
}

// fail records a failure of the cluster itself.
func (c *Cluster) fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failures = append(c.failures, err)
}

// logf adds a line to the log.
func (c *Cluster) logf(format string, args ...any) {
	line := fmt.Sprintf("%7.3fs ", time.Since(c.began).Seconds()) + fmt.Sprintf(format, args...)
	c.mu.Lock()
	if c.log = append(c.log, line); len(c.log) > logLinesMax {
		c.log = slices.Delete(c.log, 0, 1)
	}
	closing := c.closing
	c.mu.Unlock()
	if c.cfg.Logf != nil && !closing {
		c.cfg.Logf("%s", line)
	}
}

// sleep waits for d, unless the cluster is closed first.
func (c *Cluster) sleep(d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-c.ctx.Done():
		return errClosed
	}
}

// await polls until done returns true. The text what completes "waiting for" in the error.
func (c *Cluster) await(what string, timeout time.Duration, done func() bool) error {
	began := time.Now()
	for interval := 200 * time.Microsecond; !done(); interval = min(2*interval, pollMax) {
		if time.Since(began) > timeout {
			return fmt.Errorf("timed out after %v while waiting for %s", timeout, what)
		}
		if err := c.sleep(interval); err != nil {
			return err
		}
	}
	return nil
}
