package service

import (
	"context"
	"errors"
	"net"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Brokers keep authenticated connections open after a password has changed, and a client notices the
// removal of its user only with its next request. A service therefore repeats the
// authentication of a cached caller on a new connection.
const (
	recheckInterval = 5 * time.Second
	// sessionRecheckInterval applies to a service with browser sessions, which has few callers. Such
	// a service also repeats the authentication before each change.
	sessionRecheckInterval = time.Second
)

// recheck repeats the authentication of a caller that the cluster verifies, if that is due. If the
// cluster is unreachable, the previous result stands until the caller expires.
func (c *callers) recheck(caller *Caller, creds credentials, r *http.Request) {
	interval := recheckInterval
	if c.sessions != nil {
		if interval = sessionRecheckInterval; r.Method != http.MethodGet {
			interval = 0
		}
	}
	arrived := c.host.Clock.Mono()
	caller.rechecking.Lock()
	defer caller.rechecking.Unlock()
	if arrived.Sub(caller.checked) < interval || caller.valid.Err() != nil {
		return
	}
	caller.checked = c.host.Clock.Mono()
	client, err := c.host.client(creds.as, append(c.clientOpts(), kgo.WithHooks(revoker{caller})))
	if err != nil {
		return
	}
	defer c.host.CloseClient(client)
	// The check outlives a canceled request, because the next requests rely on it.
	if c.host.ping(c.host.Life, client) != nil {
		caller.checked = caller.checked.Add(callerTTL)
	}
}

// WatchCaller repeats the authentication of a caller until ctx ends, for work that continues without requests. A
// failure ends the contexts of Caller.Retain. The Caller may be nil.
func (h *Host) WatchCaller(ctx context.Context, caller *Caller) {
	for caller != nil && h.Clock.Sleep(sessionRecheckInterval, ctx.Done()) {
		if caller.isAdmitted != nil {
			if !caller.isAdmitted() {
				caller.revoke()
			}
			continue
		}
		client, err := h.client(caller.as, []kgo.Opt{kgo.WithHooks(revoker{caller})})
		if err == nil {
			_ = h.ping(ctx, client) // the hook handles a rejection
			h.CloseClient(client)
		}
	}
}

// revoker is a client hook that revokes a caller when a broker rejects its credentials. The client
// would otherwise retry a write indefinitely.
type revoker struct{ caller *Caller }

func (h revoker) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if errors.Is(err, kerr.SaslAuthenticationFailed) {
		h.caller.revoke()
	}
}

// revocableWriter replaces an error response with status 401 if the caller has been revoked.
type revocableWriter struct {
	http.ResponseWriter
	caller   *Caller
	reject   func()
	replaced bool
}

func (w *revocableWriter) WriteHeader(status int) {
	if w.replaced = status >= http.StatusBadRequest && w.caller.valid.Err() != nil; w.replaced {
		w.Header().Del("Content-Length")
		w.reject()
		return
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w *revocableWriter) Write(b []byte) (int, error) {
	if w.replaced {
		return len(b), nil
	}
	return w.ResponseWriter.Write(b)
}

// Unwrap supports http.ResponseController.
func (w *revocableWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
