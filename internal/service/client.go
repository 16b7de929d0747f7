package service

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/client/kafkaclient/fetchlimit"
	"github.com/moldau/moldau/internal/client/kafkaclient/wake"
)

// closeTimeout is how long a closing client may take to leave its group. Without a limit, franz-go
// waits up to the rebalance timeout for a pending JoinGroup response.
const closeTimeout = 5 * time.Second

// clients tracks the Kafka clients of a service and the cancel function of each client's context.
type clients struct {
	security security
	mu       sync.Mutex
	open     map[*kgo.Client]context.CancelFunc
	closed   bool // no more clients may be added
	closing  sync.WaitGroup
}

// Client creates a Kafka client with the service's security settings, dialer and memory budget. The client is
// closed when the service stops, or earlier by CloseClient.
func (h *Host) Client(opts ...kgo.Opt) (*kgo.Client, error) {
	return h.client(h.clients.security.own, opts)
}

// ClientWithPassword is like Client, but the client signs in as another user, with the service's SASL mechanism.
func (h *Host) ClientWithPassword(user, password string, opts ...kgo.Opt) (*kgo.Client, error) {
	mechanism, err := h.clients.security.password(user, password)
	if err != nil {
		return nil, err
	}
	return h.client([]kgo.Opt{kgo.SASL(mechanism)}, opts)
}

// Login returns the service's own user name and password, for calls to other services of the same
// node. Both are empty if the service has no password.
func (h *Host) Login() (user, password string) {
	return h.clients.security.user, h.clients.security.secret
}

// ClientOptions returns the service's security settings and dialer, for a library that creates and
// closes its own Kafka clients.
func (h *Host) ClientOptions() []kgo.Opt {
	return append(h.connectionOptions(h.Life), h.clients.security.own...)
}

func (h *Host) connectionOptions(life context.Context) []kgo.Opt {
	opts := []kgo.Opt{kgo.ClientID("moldau-" + h.def.Name), kgo.WithContext(life), kgo.Dialer(h.clients.security.dialer(h.Dial))}
	if h.edges.ReportToParent != nil || h.edges.ReportToCluster {
		opts = append(opts, kgo.WithHooks(h.counters))
	}
	return opts
}

func (h *Host) client(as []kgo.Opt, opts []kgo.Opt) (*kgo.Client, error) {
	life, end := context.WithCancel(h.Life)
	base := append(h.connectionOptions(life),
		kgo.SeedBrokers(h.Brokers...), kgo.MetadataMinAge(250*time.Millisecond), kgo.WithLogger(clientLog{h.Logger}), wake.Option())
	client, err := kgo.NewClient(fetchlimit.Wrap(h.Memory, slices.Concat(base, as, opts))...)
	if err != nil {
		end()
		return nil, err
	}
	if !h.clients.add(client, end) { // the service is shutting down
		closeWithin(h.Clock, client, end)
		return nil, context.Canceled
	}
	// A client reliably fails its pending writes only when it is closed, not when its context is
	// canceled. A goroutine may be waiting for those writes.
	context.AfterFunc(life, func() { h.CloseClient(client) })
	return client, nil
}

// add registers a client. It returns false if the clients have already been closed.
func (c *clients) add(client *kgo.Client, end context.CancelFunc) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return false
	}
	if c.open == nil {
		c.open = map[*kgo.Client]context.CancelFunc{}
	}
	c.open[client] = end
	return true
}

// CloseClient closes a client that Client created. The client leaves its groups.
func (h *Host) CloseClient(client *kgo.Client) {
	h.clients.mu.Lock()
	end := h.clients.open[client]
	delete(h.clients.open, client)
	if end != nil {
		h.clients.closing.Add(1)
	}
	h.clients.mu.Unlock()
	if end != nil {
		defer h.clients.closing.Done()
		closeWithin(h.Clock, client, end)
	}
}

// close closes all open clients concurrently, and waits for clients that other goroutines are
// closing.
func (c *clients) close(on clock.Clock) {
	c.mu.Lock()
	open := c.open
	c.open, c.closed = nil, true
	c.mu.Unlock()
	var all sync.WaitGroup
	for client, end := range open { //det:ok the clients close concurrently
		all.Go(func() { closeWithin(on, client, end) })
	}
	all.Wait()
	c.closing.Wait()
}

// closeWithin closes a client. It cancels the client's context if closing takes longer than
// closeTimeout.
func closeWithin(on clock.Clock, client *kgo.Client, end context.CancelFunc) {
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		client.CloseAllowingRebalance()
	}()
	if on.Sleep(closeTimeout, closed) {
		end()
		<-closed
	}
	end()
}

// clientLog forwards franz-go's warnings and errors to the service's log.
type clientLog struct{ to *slog.Logger }

func (clientLog) Level() kgo.LogLevel { return kgo.LogLevelWarn }

func (l clientLog) Log(level kgo.LogLevel, msg string, keyvals ...any) {
	if level == kgo.LogLevelError {
		l.to.Error("kafka client: "+msg, keyvals...)
		return
	}
	l.to.Warn("kafka client: "+msg, keyvals...)
}
