package service

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/wake"
)

// leaveTime is how long a client may take to leave its group. franz-go waits for an answer
// to a join that is under way, for up to the rebalance timeout.
const leaveTime = 5 * time.Second

// clients are those that a service has made, each with what ends its context.
type clients struct {
	secured security
	mu      sync.Mutex
	open    map[*kgo.Client]context.CancelFunc
	closed  bool // no other one is opened
	closing sync.WaitGroup
}

// Client makes a client of the cluster, with the security settings and the edges of this
// process. It is closed when the service has ended, or earlier by CloseClient.
func (h *Host) Client(opts ...kgo.Opt) (*kgo.Client, error) {
	return h.client(h.clients.secured.own, opts)
}

// Login is the service's own user and password, for other services beside the same node; empty
// where it has none.
func (h *Host) Login() (user, password string) {
	return h.clients.secured.user, h.clients.secured.secret
}

func (h *Host) client(as []kgo.Opt, opts []kgo.Opt) (*kgo.Client, error) {
	life, end := context.WithCancel(h.Life)
	base := []kgo.Opt{
		kgo.SeedBrokers(h.Brokers...), kgo.ClientID("moldau-" + h.def.Name), kgo.WithContext(life),
		kgo.Dialer(h.clients.secured.dialer(h.Dial)), kgo.MetadataMinAge(250 * time.Millisecond), kgo.WithLogger(clientLog{h.Logger}),
		wake.Fetches(),
	}
	client, err := kgo.NewClient(append(append(base, as...), opts...)...)
	if err != nil {
		end()
		return nil, err
	}
	if !h.clients.add(client, end) { // somebody asked while the service ended
		closeWithin(h.Clock, client, end)
		return nil, context.Canceled
	}
	// What a client has to write still it gives up reliably only when it is closed, not when its
	// context ends, and somebody may wait for that.
	context.AfterFunc(life, func() { h.CloseClient(client) })
	return client, nil
}

// add keeps a client, unless all were closed already.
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

// CloseClient closes a client of this host; its groups are left.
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

// close closes all that are open, side by side, and waits for those that others close.
func (c *clients) close(on clock.Clock) {
	c.mu.Lock()
	open := c.open
	c.open, c.closed = nil, true
	c.mu.Unlock()
	var all sync.WaitGroup
	for client, end := range open { //det:ok they end side by side
		all.Go(func() { closeWithin(on, client, end) })
	}
	all.Wait()
	c.closing.Wait()
}

// closeWithin closes a client, and ends its context when that takes too long.
func closeWithin(on clock.Clock, client *kgo.Client, end context.CancelFunc) {
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		client.CloseAllowingRebalance()
	}()
	if on.Sleep(leaveTime, closed) {
		end()
		<-closed
	}
	end()
}

// clientLog passes on what franz-go finds worth a warning.
type clientLog struct{ to *slog.Logger }

func (clientLog) Level() kgo.LogLevel { return kgo.LogLevelWarn }

func (l clientLog) Log(level kgo.LogLevel, msg string, keyvals ...any) {
	if level == kgo.LogLevelError {
		l.to.Error("kafka client: "+msg, keyvals...)
		return
	}
	l.to.Warn("kafka client: "+msg, keyvals...)
}
