// Package adminclient sends administrative requests with the semantics of Kafka's Java Admin client.
//
// Package admin offers operations with Moldau's own safety checks and messages. Kafka's command-line
// tools need other behavior: they wait for an unreachable cluster, they can connect to controllers,
// and they print each broker error with Kafka's wording. This package provides that behavior on the
// connections of an [admin.Connector].
package adminclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/client/admin"
)

// The delay before a retry doubles from backoffMin to backoffMax.
const (
	backoffMin = 20 * time.Millisecond
	backoffMax = 500 * time.Millisecond
)

// Config configures a Client.
type Config struct {
	Connector *admin.Connector
	// Seeds are the bootstrap addresses. They belong to controllers if Controllers is true.
	Seeds       []string
	Controllers bool
	ClientID    string
	// Timeout limits an operation, including its retries. RequestTimeout limits one attempt.
	Timeout, RequestTimeout time.Duration
	// Waiting is called for the first connection failure that the client retries. It may be nil.
	Waiting func(error)
}

// Client routes and retries requests. It is not safe for concurrent use.
type Client struct {
	cfg          Config
	connections  map[string]*connection // by address
	seed         int                    // the index of the seed that responded last
	cluster      *Cluster               // nil until it is needed, and after a routing error
	coordinators map[Target]Node
	waited       bool // Waiting has been called
	failFast     bool
}

// connection is a franz-go client that only sends requests to one address.
type connection struct {
	client   *kgo.Client
	versions *kmsg.ApiVersionsResponse
}

// New returns a Client. It does not connect.
func New(cfg Config) *Client {
	return &Client{cfg: cfg, connections: map[string]*connection{}, coordinators: map[Target]Node{}}
}

// SetTimeout replaces the timeout of each operation.
func (c *Client) SetTimeout(timeout time.Duration) { c.cfg.Timeout = timeout }

// FailFast makes operations fail at the first connection failure, instead of retrying.
func (c *Client) FailFast() { c.failFast = true }

// Close closes all connections.
func (c *Client) Close() {
	for _, conn := range c.connections { //det:ok closes all of them
		conn.client.Close()
	}
}

// versioned is a request that is limited to a range of versions.
type versioned struct {
	kmsg.Request
	oldest, newest int16
}

func (v versioned) MaxVersion() int16 { return min(v.newest, v.Request.MaxVersion()) }

// AtLeast returns a request that fails with UNSUPPORTED_VERSION instead of being sent in an older
// version, in which the node would not see some of its fields.
func AtLeast(version int16, req kmsg.Request) kmsg.Request {
	return versioned{req, version, math.MaxInt16}
}

// AtLeastIf is like AtLeast if needed is true, and returns req otherwise.
func AtLeastIf(needed bool, version int16, req kmsg.Request) kmsg.Request {
	if !needed {
		return req
	}
	return AtLeast(version, req)
}

// Send sends a request and returns the response, whose type is R. It retries after connection
// failures and while a controller or coordinator moves. It does not report other error codes.
func Send[R kmsg.Response](c *Client, to Target, req kmsg.Request) (resp R, err error) {
	err = c.retry(func(ctx context.Context) error {
		address, err := c.locate(ctx, to)
		if err != nil {
			return err
		}
		if resp, err = exchange[R](ctx, c, address, req); err != nil || to.kind == anyNode {
			return err
		}
		if err := FirstError(resp); isMoving(err) {
			return retriable{err}
		}
		return nil
	})
	return resp, err
}

// Do is like Send, but also fails if the response contains any error code.
func Do[R kmsg.Response](c *Client, to Target, req kmsg.Request) (R, error) {
	resp, err := Send[R](c, to, req)
	if err != nil {
		return resp, err
	}
	return resp, FirstError(resp)
}

// Change is like Do for a request whose response contains only error codes.
func (c *Client) Change(to Target, req kmsg.Request) error {
	_, err := Do[kmsg.Response](c, to, req)
	return err
}

// retriable marks an error from a broker after which an attempt is repeated.
type retriable struct{ error }

func isMoving(err error) bool {
	return Is(err, kerr.NotController, kerr.NotCoordinator, kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress, kerr.ConcurrentTransactions)
}

// IsNetworkError reports whether err is a connection failure that may be temporary. Failures of TLS
// and of authentication are permanent.
func IsNetworkError(err error) bool {
	if op := (*net.OpError)(nil); errors.As(err, &op) {
		return op.Op != "remote error" // a TLS alert
	}
	if errors.As(err, new(*kerr.Error)) {
		return false
	}
	return errors.Is(err, admin.ErrTimeout) || errors.Is(admin.Cause(err), admin.ErrTimeout) || errors.Is(err, io.EOF) ||
		errors.Is(err, io.ErrUnexpectedEOF) || errors.As(err, new(*kgo.ErrFirstReadEOF)) || kgo.IsRetryableBrokerErr(err)
}

// retry calls attempt until it succeeds, fails permanently, or the operation times out.
func (c *Client) retry(attempt func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), c.cfg.Timeout)
	defer cancel()
	var reason error
	delays := retry.Between(backoffMin, backoffMax)
	for backoff := delays.Next(0); ; backoff = delays.Next(backoff) {
		err := attempt(ctx)
		var again retriable
		switch {
		case errors.As(err, &again):
			reason = again.error
		case err == nil || !IsNetworkError(err) || c.failFast && ctx.Err() == nil:
			return convert(err)
		case ctx.Err() != nil:
			reason = cmp.Or(reason, errors.New(c.cfg.Connector.ExplainTimeout(admin.ErrTimeout.Error())))
		default:
			reason = admin.Cause(err)
			if !c.waited && c.cfg.Waiting != nil {
				c.cfg.Waiting(reason)
			}
			c.waited = true
		}
		c.cluster = nil
		clear(c.coordinators)
		select {
		case <-ctx.Done():
			return &Error{kerr.RequestTimedOut, fmt.Sprintf("Timed out waiting for a node assignment: %v", reason)}
		case <-time.After(backoff):
		}
	}
}

// connect returns the connection to an address, with the versions that the node supports.
func (c *Client) connect(ctx context.Context, address string) (*connection, error) {
	conn := c.connections[address]
	if conn == nil {
		client, err := c.cfg.Connector.Open([]string{address}, kgo.ClientID(c.cfg.ClientID), kgo.MaxVersions(nil), kgo.DisableClientMetrics(),
			kgo.RequestTimeoutOverhead(min(max(c.cfg.RequestTimeout, time.Second), 15*time.Minute))) // the range that franz-go allows
		if err != nil {
			return nil, err
		}
		conn = &connection{client: client}
		c.connections[address] = conn
	}
	if conn.versions == nil {
		versions, err := VersionsRequest().RequestWith(ctx, conn.client.SeedBrokers()[0])
		if err != nil {
			return nil, err
		}
		if err := CodeError(versions.ErrorCode, nil); err != nil {
			return nil, err
		}
		conn.versions = versions
	}
	return conn, nil
}

// VersionsRequest returns an ApiVersions request with the client software name that brokers require.
func VersionsRequest() *kmsg.ApiVersionsRequest {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "moldau", "1"
	return req
}

// exchange sends a request to an address once.
func exchange[R kmsg.Response](ctx context.Context, c *Client, address string, req kmsg.Request) (none R, err error) {
	conn, err := c.connect(ctx, address)
	if err != nil {
		return none, err
	}
	limits, limited := req.(versioned)
	if !limited {
		limits.Request = req
	}
	i := slices.IndexFunc(conn.versions.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == req.Key() })
	if i < 0 {
		return none, &Error{kerr.UnsupportedVersion, "The node does not support " + constantName(req.Key())}
	}
	if newest := conn.versions.ApiKeys[i].MaxVersion; newest < limits.oldest {
		return none, &Error{kerr.UnsupportedVersion, fmt.Sprintf("The node supports %s up to version %d, but the options require version %d.", constantName(req.Key()), newest, limits.oldest)}
	}
	if timed, ok := limits.Request.(kmsg.SetTimeoutRequest); ok {
		timed.SetTimeout(int32(min(c.cfg.RequestTimeout, c.cfg.Timeout).Milliseconds()))
	}
	resp, err := conn.client.SeedBrokers()[0].Request(ctx, req)
	if err != nil {
		return none, err
	}
	return resp.(R), nil
}
