package admin

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/moldau/moldau/internal/security/tlshost"
)

// tracker records which brokers are unreachable and which do not respond. After the first response,
// clients connect to the addresses that the cluster advertises. The user may not know these
// addresses, so errors must name them.
type tracker struct {
	mu      sync.Mutex
	seeds   []string                  // the addresses that the user provided
	failed  map[string]failedDial     // the last dial of each address, if it failed or is in progress
	conns   map[*trackedConn]struct{} // open connections
	silent  map[string]pendingRequest // the request that was pending when an address's last connection closed
	tls     *tls.Config               // nil for plaintext
	unacked bool                      // Produce requests get no response (acks=0)

	produced ProduceObserver // receives Produce responses before the client library; may be nil
}

type failedDial struct {
	*dialError
	since time.Time
}

// dialError is a failure to connect to an address.
type dialError struct {
	address    string
	advertised bool
	cause      error
}

func (e *dialError) Error() string {
	return fmt.Sprintf("cannot connect to %s: %v", describeAddress(e.address, e.advertised), Cause(e.cause))
}

func (e *dialError) Unwrap() error { return e.cause }

// Explained implements ExplainedError.
func (*dialError) Explained() {}

// describeAddress returns the address, and its origin if the user did not provide it.
func describeAddress(address string, advertised bool) string {
	if advertised {
		return address + " (advertised by the cluster)"
	}
	return address
}

func newTracker(seeds []string) *tracker {
	return &tracker{seeds: seeds, failed: map[string]failedDial{}, conns: map[*trackedConn]struct{}{}, silent: map[string]pendingRequest{}}
}

func (d *tracker) advertised(address string) bool { return !slices.Contains(d.seeds, address) }

// dial is the dialer for the client library.
func (d *tracker) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if err := ctx.Err(); err != nil { // the caller is no longer waiting
		return nil, err
	}
	d.recordFailure(address, ErrTimeout) // stands until the dial completes
	conn, err := (&net.Dialer{Timeout: DialTimeout}).DialContext(ctx, network, address)
	if err == nil && d.tls != nil {
		conn, err = handshake(ctx, conn, d.tls, address)
	}
	switch {
	case err == nil:
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.failed, address)
		t := &trackedConn{Conn: conn, tracker: d, address: address}
		d.conns[t] = struct{}{}
		return t, nil
	case ctx.Err() != nil: // the dial timed out or was canceled
		return nil, cmp.Or(d.recordFailure(address, ErrTimeout), ctx.Err())
	}
	return nil, d.recordFailure(address, err)
}

// recordFailure records and returns the reason why there is no connection to an address. It ignores
// a timeout, and returns nil, if the address's last connection already closed with a request
// pending.
func (d *tracker) recordFailure(address string, cause error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, silent := d.silent[address]; silent && errors.Is(cause, ErrTimeout) {
		return nil
	}
	since := time.Now()
	if before, again := d.failed[address]; again {
		since = before.since
		if errors.Is(cause, ErrTimeout) && !errors.Is(before.cause, ErrTimeout) {
			return before.dialError // the result of a completed dial is more informative
		}
	}
	why := &dialError{address: address, advertised: d.advertised(address), cause: cause}
	d.failed[address] = failedDial{why, since}
	return why
}

// handshake performs the TLS handshake with the broker at an address.
func handshake(ctx context.Context, conn net.Conn, config *tls.Config, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, DialTimeout)
	defer cancel()
	host, _, _ := net.SplitHostPort(address)
	secured := tls.Client(conn, tlshost.For(config, host))
	if err := secured.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("TLS: %w", err)
	}
	return secured, nil
}

// oldestPending returns the oldest pending request for each address.
func (d *tracker) oldestPending() map[string]pendingRequest {
	d.mu.Lock()
	defer d.mu.Unlock()
	out := maps.Clone(d.silent)
	for t := range d.conns { //det:ok selects the oldest request for each address
		if len(t.pending) == 0 {
			continue
		}
		if before, ok := out[t.address]; !ok || t.pending[0].since.Before(before.since) {
			out[t.address] = t.pending[0]
		}
	}
	return out
}

// stalled describes the addresses that have been unreachable or unresponsive for at least the given
// duration. It omits addresses that already appear in text.
func (d *tracker) stalled(atLeast time.Duration, text string) (out []string) {
	oldestPending := d.oldestPending()
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, address := range slices.Sorted(maps.Keys(d.failed)) {
		if f := d.failed[address]; time.Since(f.since) >= atLeast && !strings.Contains(text, address) {
			out = append(out, f.Error())
		}
	}
	for _, address := range slices.Sorted(maps.Keys(oldestPending)) {
		if pending := oldestPending[address]; time.Since(pending.since) >= atLeast && !strings.Contains(text, address) {
			out = append(out, pending.describe(describeAddress(address, d.advertised(address))))
		}
	}
	return out
}
