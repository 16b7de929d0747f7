package admin

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/base/budget"
	"github.com/moldau/moldau/internal/base/sleep"
	"github.com/moldau/moldau/internal/base/waits"
	"github.com/moldau/moldau/internal/client/kafkaclient/fetchlimit"
	"github.com/moldau/moldau/internal/client/kafkaclient/wake"
	"github.com/moldau/moldau/internal/secure/client"
	"github.com/moldau/moldau/internal/security/mskiam"
	"github.com/moldau/moldau/secure"
)

// DialTimeout limits opening a TCP connection, and separately the TLS handshake.
const DialTimeout = 5 * time.Second

// SeedError describes an invalid seed broker address.
type SeedError struct {
	Value  string
	Reason string
}

func (e *SeedError) Error() string {
	return fmt.Sprintf("invalid broker address %q: %s", e.Value, e.Reason)
}

// ParseSeeds parses a comma-separated list of host:port addresses. The default
// port is 9092. Empty elements are skipped. An error is a *SeedError.
func ParseSeeds(list string) ([]string, error) {
	var seeds []string
	for s := range strings.SplitSeq(list, ",") {
		if s = strings.TrimSpace(s); s == "" {
			continue
		}
		if listener, _, found := strings.Cut(s, "://"); found {
			return nil, &SeedError{s, "must be host:port, without " + listener + "://"}
		}
		_, port, err := net.SplitHostPort(s)
		if err != nil && (!strings.Contains(s, ":") || net.ParseIP(s) != nil) {
			s, port, err = net.JoinHostPort(s, "9092"), "9092", nil
		}
		if n, portErr := strconv.ParseUint(port, 10, 16); err != nil || portErr != nil || n == 0 {
			return nil, &SeedError{s, "must be host:port, with an IPv6 host in brackets"}
		}
		seeds = append(seeds, s)
	}
	return seeds, nil
}

// Config configures a Connector.
type Config struct {
	// Seeds are the host:port addresses of the bootstrap brokers.
	Seeds []string
	// Timeout limits connecting and each operation, including retries. It must be positive.
	Timeout time.Duration
	// Properties are Kafka client properties: security.protocol, ssl.* and sasl.*.
	// Other properties are ignored.
	Properties map[string]string
}

// Connector creates clients for one cluster. It tracks the connections of all
// its clients, so that it can report which broker caused a timeout.
type Connector struct {
	seeds   []string
	timeout time.Duration
	sasl    []kgo.Opt
	tracker *tracker

	principal string // see Principal
	usesIAM   bool
}

// NewConnector loads the certificates and credentials that cfg names. It does not connect.
func NewConnector(cfg Config) (*Connector, error) {
	if len(cfg.Seeds) == 0 {
		return nil, errors.New("no seed brokers are configured")
	}
	get := func(name string) (string, bool) { value, ok := cfg.Properties[name]; return value, ok }
	security, err := client.New(secure.Source{Get: get, Read: os.ReadFile, Post: postForm, Now: time.Now})
	if err != nil {
		return nil, err
	}
	c := &Connector{seeds: cfg.Seeds, timeout: cfg.Timeout, tracker: newTracker(cfg.Seeds)}
	c.tracker.tls, c.principal = security.TLS, principalOf(security)
	c.usesIAM = security.Mechanism == mskiam.Mechanism
	if security.Login != nil {
		c.sasl = append(c.sasl, kgo.SASL(security.Login))
	}
	return c, nil
}

// Connect returns an administrative client. The caller must close it.
func (c *Connector) Connect(ctx context.Context) (*Client, error) {
	raw, err := c.Dial(ctx)
	if err != nil {
		return nil, err
	}
	return NewClient(raw, c.timeout), nil
}

// ControllerListenerError is returned when a seed address is a controller
// listener, which does not serve client requests.
type ControllerListenerError struct{ Address string }

func (e *ControllerListenerError) Error() string { return e.Address + " is a controller listener" }

// Dial returns a franz-go client with the given additional options. It sends a
// first request, so that an unreachable cluster is reported immediately. The
// caller must close the client.
func (c *Connector) Dial(ctx context.Context, opts ...kgo.Opt) (*kgo.Client, error) {
	seeds := responsiveFirst(ctx, c.seeds, c.tracker.tls)
	raw, err := c.Open(seeds, opts...)
	if err != nil {
		return nil, err
	}
	ping, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	if err := awaitLogin(ping, raw.Ping); err != nil {
		defer raw.Close()
		var dialErr *dialError
		switch {
		case errors.As(err, &dialErr) && dialErr.advertised:
		case dialErr != nil: // the message below already names the address
			err = dialErr.cause
		case mskiam.Throttled(err):
			err = fmt.Errorf("%w; the broker limits the rate of logins, so try again later", err)
		case c.usesIAM && errors.Is(err, kerr.SaslAuthenticationFailed):
			err = fmt.Errorf("%w; %s", err, mskiam.Remedy)
		case errors.Is(err, kerr.SaslAuthenticationFailed):
			return nil, c.loginError(seeds, err)
		default:
			if controller := findController(ping, raw, seeds); controller != "" {
				return nil, &ControllerListenerError{controller}
			}
		}
		return nil, fmt.Errorf("cannot reach %s: %w", strings.Join(seeds, ","), Cause(err))
	}
	return raw, nil
}

// loginError explains that a broker has rejected the credentials.
func (c *Connector) loginError(seeds []string, err error) error {
	user, hasPassword := strings.CutPrefix(c.principal, "User:")
	if !hasPassword {
		return fmt.Errorf("cannot sign in to %s: %w", strings.Join(seeds, ","), Cause(err))
	}
	return fmt.Errorf("cannot sign in to %s as %s: check the user, the password and the SASL mechanism: %w", strings.Join(seeds, ","), user, Cause(err))
}

// awaitLogin repeats ping while the broker limits the rate of logins.
func awaitLogin(ctx context.Context, ping func(context.Context) error) error {
	return retryPolicy().Retry(ctx, func() error {
		err := ping(ctx)
		if mskiam.Throttled(err) {
			return waits.For(waits.RateLimit, err)
		}
		return err
	})
}

// loginRepeater repeats a request until the broker admits the login, for at most timeout.
type loginRepeater struct {
	to      kmsg.Requestor
	timeout time.Duration
}

func (r loginRepeater) Request(ctx context.Context, req kmsg.Request) (resp kmsg.Response, err error) {
	waiting, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	err = awaitLogin(waiting, func(context.Context) error {
		resp, err = r.to.Request(ctx, req)
		return err
	})
	return resp, err
}

// Open returns a franz-go client for the given addresses without connecting. The
// caller must close the client.
func (c *Connector) Open(seeds []string, opts ...kgo.Opt) (*kgo.Client, error) {
	base := []kgo.Opt{
		kgo.SeedBrokers(seeds...), kgo.ClientID("moldau"), kgo.Dialer(c.tracker.dial), kgo.RequestTimeoutOverhead(BrokerTimeout(c.timeout)),
		kgo.RetryTimeout(c.timeout), kgo.MetadataMinAge(100 * time.Millisecond), wake.Option(),
	}
	all := slices.Concat(base, c.sasl, opts)
	if slices.ContainsFunc(opts, isBounded) {
		all = fetchlimit.Wrap(budget.New(), all)
	}
	return kgo.NewClient(all...)
}

// Bounded returns an option of Open and Dial for the only reader of a process. It keeps the fetched records within
// the memory budget. It does not suit a share consumer.
func Bounded() kgo.Opt { return bounded{kgo.WithHooks()} }

type bounded struct{ kgo.Opt }

func isBounded(opt kgo.Opt) bool {
	_, is := opt.(bounded)
	return is
}

// Stalled describes the brokers that have been unreachable, or have not
// responded to a request, for at least the given duration.
func (c *Connector) Stalled(atLeast time.Duration) []string { return c.tracker.stalled(atLeast, "") }

// ExplainTimeout appends the stalled brokers to an error message that reports a
// timeout. Other messages are returned unchanged.
func (c *Connector) ExplainTimeout(message string) string {
	if !strings.Contains(message, ErrTimeout.Error()) {
		return message
	}
	if why := c.tracker.stalled(0, message); len(why) > 0 {
		return message + " (" + strings.Join(why, "; ") + ")"
	}
	return message
}

// A ProduceObserver receives a raw Produce response, starting at the
// correlation ID, with the version of the request and the time it was sent.
type ProduceObserver func(sent time.Time, version int16, response []byte)

// ObserveProduce passes each Produce response to observe before the client
// library reads it. The acks argument must be false if the clients produce with
// acks=0, for which brokers send no response.
func (c *Connector) ObserveProduce(acks bool, observe ProduceObserver) {
	c.tracker.mu.Lock()
	defer c.tracker.mu.Unlock()
	c.tracker.unacked, c.tracker.produced = !acks, observe
}

// findController returns the first seed that is a controller listener, or "".
// Such a listener does not support Metadata requests.
func findController(ctx context.Context, raw *kgo.Client, seeds []string) string {
	for i, broker := range raw.SeedBrokers() {
		resp, err := apiVersionsRequest().RequestWith(ctx, broker)
		metadata := func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == int16(kmsg.Metadata) }
		if err == nil && resp.ErrorCode == 0 && !slices.ContainsFunc(resp.ApiKeys, metadata) {
			return seeds[i]
		}
	}
	return ""
}

// apiVersionsRequest returns a request with a client software name, which brokers require.
func apiVersionsRequest() *kmsg.ApiVersionsRequest {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "moldau", "1"
	return req
}

// tlsHeadStart is how long a seed may take to respond before the next seed is tried too. Brokers log the
// TLS handshakes that a faster seed interrupts.
const tlsHeadStart = 500 * time.Millisecond

// responsiveFirst moves the seed that responds first to the front. The client
// library tries seeds in order, and would wait for each seed that hangs.
func responsiveFirst(ctx context.Context, seeds []string, config *tls.Config) []string {
	if len(seeds) == 1 {
		return seeds
	}
	ctx, cancel := context.WithTimeout(ctx, DialTimeout)
	defer cancel()
	responded := make(chan int, len(seeds))
	var probes sync.WaitGroup
	for i, seed := range seeds {
		probes.Go(func() {
			if config != nil && sleep.For(ctx, time.Duration(i)*tlsHeadStart) != nil {
				return
			}
			if responds(ctx, seed, config) {
				responded <- i
				cancel()
			}
		})
	}
	probes.Wait()
	select {
	case first := <-responded:
		return slices.Concat(seeds[first:first+1], seeds[:first], seeds[first+1:])
	default:
		return seeds
	}
}

// responds reports whether a broker responds to an ApiVersions request before
// ctx is done. It bypasses the client library, whose first request would wait longer.
func responds(ctx context.Context, address string, config *tls.Config) bool {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err == nil && config != nil {
		conn, err = handshake(ctx, conn, config, address)
	}
	if err != nil {
		return false
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	defer conn.Close()
	if _, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, kmsg.NewPtrApiVersionsRequest(), 1)); err != nil {
		return false
	}
	_, err = io.ReadFull(conn, make([]byte, 4))
	return err == nil
}
