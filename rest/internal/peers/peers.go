package peers

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/security/redact"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/rest/internal/wire"
)

const (
	// forwardedHeader marks a request that must not be forwarded again.
	forwardedHeader = "X-Moldau-Forwarded"
	searchTimeout   = 2 * time.Second
	forwardTimeout  = 2 * time.Minute
	addressTTL      = time.Second
	copyBytes       = 32 << 10
)

// Peer is one address of a configured URL.
type Peer struct {
	url, address string
	client       *http.Client
}

// Set holds the other proxies. It is safe for concurrent use.
type Set struct {
	host *service.Host
	urls []*url.URL

	mu       sync.Mutex
	known    []*Peer
	resolved clock.Mono
}

// New returns the set of the proxies at the given URLs.
func New(h *service.Host, urls []string) (*Set, error) {
	s := &Set{host: h}
	for _, text := range urls {
		u, err := url.Parse(strings.TrimSuffix(text, "/"))
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Port() == "" || u.User != nil || u.Path != "" {
			return nil, fmt.Errorf("invalid value %q for setting moldau.rest.peers: must be http://host:port or https://host:port", redact.URL(text))
		}
		s.urls = append(s.urls, u)
	}
	return s, nil
}

// all returns a peer for each address of each URL.
func (s *Set) all(ctx context.Context) (all []*Peer) {
	now := s.host.Clock.Mono()
	s.mu.Lock()
	known, age := s.known, now.Sub(s.resolved)
	s.mu.Unlock()
	if known != nil && age < addressTTL {
		return known
	}
	for _, u := range s.urls {
		hosts, err := s.host.LookupHost(ctx, u.Hostname())
		if err != nil {
			s.host.Logger.Warn("cannot resolve a peer; using its previous addresses", "peer", u.Host, "error", err)
			all = append(all, slices.DeleteFunc(slices.Clone(known), func(p *Peer) bool { return p.url != u.String() })...)
		}
		for _, host := range hosts {
			all = append(all, s.peer(known, u.String(), net.JoinHostPort(host, u.Port())))
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.known, s.resolved = all, now
	return all
}

func (s *Set) peer(known []*Peer, base, address string) *Peer {
	if i := slices.IndexFunc(known, func(p *Peer) bool { return p.url == base && p.address == address }); i >= 0 {
		return known[i]
	}
	pinned := *s.host // TLS still verifies the name in the URL
	pinned.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return s.host.Dial(ctx, network, address)
	}
	return &Peer{base, address, pinned.Peers()}
}

// Find returns the peer that has the caller's instance at a path, or nil. The error explains why a peer could not be asked.
func (s *Set) Find(r *wire.Request, instancePath string) (found *Peer, failure error) {
	if len(s.urls) == 0 || r.Header.Get(forwardedHeader) != "" {
		return nil, nil
	}
	type result struct {
		holder *Peer
		err    error
	}
	// The other requests continue after a peer is found, because a cancellation would close their connections.
	ctx, cancel := timeout.Context(context.WithoutCancel(r.Context()), s.host.Clock, searchTimeout)
	all := s.all(ctx)
	results := make(chan result, len(all))
	var asking sync.WaitGroup
	for _, p := range all {
		asking.Go(func() {
			holder, err := p.ask(ctx, instancePath)
			results <- result{holder, err}
		})
	}
	go func() {
		asking.Wait()
		cancel()
	}()
	for range all {
		next := <-results
		if next.holder != nil {
			return next.holder, nil
		}
		failure = cmp.Or(failure, next.err)
	}
	return nil, failure
}

func (p *Peer) ask(ctx context.Context, instancePath string) (holder *Peer, err error) {
	resp, err := p.send(ctx, http.MethodHead, instancePath, http.Header{}, nil)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	switch resp.StatusCode {
	case http.StatusNoContent:
		return p, nil
	case http.StatusNotFound:
		return nil, nil
	}
	return nil, wire.Errorf(http.StatusServiceUnavailable, "Cannot ask the proxy at %s for the consumer instance: it returned %s.", p.address, resp.Status)
}

func (p *Peer) send(ctx context.Context, method, uri string, header http.Header, body []byte) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, p.url+uri, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if method == http.MethodGet { // the transport must not repeat a poll, whose first response may have advanced the positions
		req.Body, req.GetBody, req.ContentLength = io.NopCloser(bytes.NewReader(append(body, ' '))), nil, int64(len(body)+1)
	}
	req.Header = header
	header.Set(forwardedHeader, "true")
	if authorization := service.CallerOf(ctx).Authorization(); authorization != "" {
		header.Set("Authorization", authorization)
	}
	return p.client.Do(req)
}

// Forward passes a request to a peer, and its response to the caller.
func (s *Set) Forward(r *wire.Request, to *Peer) error {
	body, err := r.ReadBody()
	if err != nil {
		return err
	}
	ctx, cancel := timeout.Context(r.Context(), s.host.Clock, forwardTimeout)
	defer cancel()
	resp, err := to.send(ctx, r.Method, r.URL.RequestURI(), http.Header{"Accept": r.Header["Accept"], "Content-Type": r.Header["Content-Type"]}, body)
	if err != nil {
		return wire.Errorf(http.StatusBadGateway, "The proxy at %s has the consumer instance, but did not respond: %v", to.address, err)
	}
	defer resp.Body.Close()
	r.MediaType = resp.Header.Get("Content-Type")
	for _, name := range []string{"Content-Length", "Retry-After"} { // the length lets the caller detect a truncated response
		if value := resp.Header.Get(name); value != "" {
			r.SetHeader(name, value)
		}
	}
	buffer := make([]byte, copyBytes)
	for {
		n, readErr := resp.Body.Read(buffer)
		if err := r.SendPart(resp.StatusCode, buffer[:n]); err != nil || readErr != nil {
			return err
		}
	}
}
