// Package link connects a MirrorMaker to one cluster. It applies the cluster's security settings
// and its bandwidth limit, and sends the requests that work on whole batches.
package link

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/client/kafkaclient/wake"
	"github.com/moldau/moldau/internal/secure/client"
	"github.com/moldau/moldau/internal/security/tlshost"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/mirror/internal/mm2/config"
	"github.com/moldau/moldau/secure"
)

const (
	// requestTimeout limits the transfer of a request or a response without a bandwidth limit.
	requestTimeout = 10 * time.Second
	// retryTimeout limits how long the Kafka client repeats a failed request.
	retryTimeout = 5 * time.Second
	// transferBytes is the amount of data for which a limited link extends its timeouts.
	transferBytes = 2 << 20
)

// Link creates the clients of one cluster. They share its bandwidth.
type Link struct {
	Alias string
	// Transfer is the additional time that a large request needs because of the bandwidth limit.
	Transfer time.Duration

	host    *service.Host
	options []kgo.Opt
	tls     *tls.Config
	in, out *limiter
}

// New checks the settings of a cluster. It does not connect.
func New(h *service.Host, c *config.Cluster) (*Link, error) {
	get := func(name string) (string, bool) {
		for _, p := range slices.Backward(c.Security) {
			if p.Name == name {
				return strings.TrimSpace(p.Value), true
			}
		}
		return "", false
	}
	security, err := client.New(secure.Source{Get: get, Read: h.ReadFile})
	if err != nil {
		return nil, fmt.Errorf("cluster %s: %w", c.Alias, err)
	}
	l := &Link{Alias: c.Alias, host: h, tls: security.TLS}
	if c.Bandwidth > 0 {
		l.in, l.out = &limiter{clock: h.Clock, rate: c.Bandwidth}, &limiter{clock: h.Clock, rate: c.Bandwidth}
		l.Transfer = transferBytes * time.Second / time.Duration(c.Bandwidth)
	}
	var seeds []string
	for _, address := range c.Brokers {
		if protocol, rest, ok := strings.Cut(address, "://"); ok {
			if address = rest; strings.HasSuffix(strings.ToUpper(protocol), "SSL") && l.tls == nil {
				return nil, fmt.Errorf("%s.bootstrap.servers lists a TLS listener: set %[1]s.security.protocol to SSL or SASL_SSL", c.Alias)
			}
		}
		seeds = append(seeds, address)
	}
	// These versions select the transaction protocol that all brokers since Kafka 0.11 support.
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(int16(kmsg.Produce), 11)
	versions.SetMaxKeyVersion(int16(kmsg.AddPartitionsToTxn), 3)
	versions.SetMaxKeyVersion(int16(kmsg.EndTxn), 4)
	l.options = []kgo.Opt{
		kgo.SeedBrokers(seeds...), kgo.ClientID("moldau-mirrormaker"), kgo.WithContext(h.Life), kgo.Dialer(l.dial), kgo.MaxVersions(versions), kgo.DisableClientMetrics(),
		kgo.MetadataMinAge(100 * time.Millisecond), kgo.RetryTimeout(retryTimeout), kgo.RequestTimeoutOverhead(requestTimeout + l.Transfer), kgo.ConnIdleTimeout(5 * time.Minute),
		wake.Option(),
	}
	if security.Login != nil {
		l.options = append(l.options, kgo.SASL(security.Login))
	}
	if err := kgo.ValidateOpts(l.options...); err != nil {
		return nil, fmt.Errorf("cluster %s: %w", c.Alias, err)
	}
	return l, nil
}

func (l *Link) dial(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		l.host.Clock.Sleep(requestTimeout, ctx.Done())
		cancel()
	}()
	conn, err := l.host.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	if l.out != nil {
		conn = &limitedConn{Conn: conn, in: l.in, out: l.out, closed: make(chan struct{})}
	}
	if l.tls == nil {
		return conn, nil
	}
	host, _, _ := net.SplitHostPort(address) // the dial has accepted the address
	secured := tls.Client(conn, tlshost.For(l.tls, host))
	if err := secured.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return secured, nil
}

// Client is a client of one cluster. Its methods may be called concurrently.
type Client struct {
	*kgo.Client
	Admin *kadm.Client
	Alias string
	Clock clock.Clock

	mu     sync.Mutex
	topics map[string]Topic // the latest metadata
}

// Client returns a new client, which the caller must close.
func (l *Link) Client() *Client {
	raw, _ := kgo.NewClient(l.options...) // New has validated the options
	return &Client{Client: raw, Admin: kadm.NewClient(raw), Alias: l.Alias, Clock: l.host.Clock, topics: map[string]Topic{}}
}
