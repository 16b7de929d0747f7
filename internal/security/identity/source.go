package identity

import (
	"context"
	"sync"
	"time"

	"github.com/moldau/moldau/internal/httpclient"
)

const (
	// fetchTimeout limits one fetch, which may run a program and send several requests.
	fetchTimeout = time.Minute
	// marginMax limits the last tenth of a credential's life, in which it is not used. The margin covers
	// slow requests and clocks that differ.
	marginMax = 4 * time.Minute
	// retryPause is the time between failed renewals for which no caller waits.
	retryPause = 10 * time.Second
)

// Fetch obtains a credential. expires is zero if the credential does not expire. Together with an
// error, it extends the life of the previous credential. A Source runs one Fetch at a time.
type Fetch[T any] func(ctx context.Context) (credential T, expires time.Time, err error)

// Source caches a credential. After half of the credential's life, it renews the credential in the
// background, so callers do not notice a short outage. It is safe for concurrent use.
type Source[T any] struct {
	life     context.Context // is never canceled
	provider Provider
	fetch    Fetch[T]
	isVendor func(host string) bool

	mu         sync.Mutex
	credential T
	cached     bool
	// useUntil and renewAt are zero for "never".
	useUntil, renewAt time.Time
	running           *attempt[T]
}

// Tokens is a source of bearer tokens.
type Tokens = Source[string]

// attempt is one call of Fetch. Its results are set before done is closed.
type attempt[T any] struct {
	done       chan struct{}
	credential T
	err        error
}

// NewSource returns a source that fetches on first use. It reports to the owner in ctx, and ignores
// the cancellation of ctx.
func NewSource[T any](ctx context.Context, provider Provider, fetch Fetch[T]) *Source[T] {
	return &Source[T]{life: context.WithoutCancel(ctx), provider: provider, fetch: fetch}
}

// For names the hosts of the service that accepts the credential, and returns s. Call it before s is shared.
func (s *Source[T]) For(isVendor func(host string) bool) *Source[T] {
	s.isVendor = isVendor
	return s
}

// Recipients returns the servers that may receive the credential. A caller whose endpoint does not
// come from the operator of the process must send its requests through their guard. anyHost is the
// operator's permission to use other hosts than those of For.
func (s *Source[T]) Recipients(anyHost bool) httpclient.Recipients {
	return httpclient.Recipients{IsVendor: s.isVendor, Any: anyHost}
}

// Get returns a valid credential. Its error is an *Error or the error of ctx.
func (s *Source[T]) Get(ctx context.Context) (T, error) {
	var none T
	if ctx.Err() != nil {
		return none, ctx.Err()
	}
	credential, pending := s.lookup()
	if pending == nil {
		return credential, nil
	}
	select {
	case <-pending.done:
		return pending.credential, pending.err
	case <-ctx.Done():
		return none, ctx.Err()
	}
}

// Expire discards the credential, because a server has rejected it.
func (s *Source[T]) Expire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cached = false
}

// lookup returns the cached credential, or the attempt for which the caller must wait.
func (s *Source[T]) lookup() (T, *attempt[T]) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.cached || passed(s.useUntil) {
		s.start()
		return s.credential, s.running
	}
	if passed(s.renewAt) {
		s.start()
	}
	return s.credential, nil
}

// poll starts a renewal that is due. It keeps the reported state of an idle source current.
func (s *Source[T]) poll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if passed(s.renewAt) {
		s.start()
	}
}

// passed uses the wall clock, because the monotonic clock stops while a host is suspended.
func passed(t time.Time) bool { return !t.IsZero() && !time.Now().Round(0).Before(t) }

// start starts an attempt unless one is running. The caller holds mu.
func (s *Source[T]) start() {
	if s.running == nil {
		s.running = &attempt[T]{done: make(chan struct{})}
		go s.run(s.running)
	}
}

func (s *Source[T]) run(a *attempt[T]) {
	defer close(a.done)
	ctx, cancel := context.WithTimeout(s.life, fetchTimeout)
	defer cancel()
	credential, expires, err := s.fetch(ctx)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.running = nil
	a.credential, a.err = credential, err
	current := state{err: err, poll: s.poll}
	if err == nil {
		s.credential, s.cached = credential, true
		s.renewAt, s.useUntil = schedule(time.Now(), expires)
	} else {
		if s.cached && expires.After(s.useUntil) {
			s.useUntil = expires
			a.credential, a.err = s.credential, nil
		}
		s.renewAt = time.Now().Add(retryPause)
		current.expires = s.useUntil
	}
	report(s.life, string(s.provider), current)
}

// schedule returns when to renew a new credential, and when to stop using it.
func schedule(now, expires time.Time) (renewAt, useUntil time.Time) {
	if expires.IsZero() {
		return expires, expires
	}
	lifetime := expires.Sub(now)
	return now.Add(lifetime / 2), expires.Add(-min(lifetime/10, marginMax))
}
