package clikit

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/internal/security/redact"
)

// probeDelay is the time that an instance has to respond before the next one is asked too.
const probeDelay = 250 * time.Millisecond

// parseList parses the URLs of a service's instances.
func (f ServiceFlag) parseList(list string) (all []*url.URL, err error) {
	separator := `\s*,\s*`
	if strings.Contains(list, "@") { // a password can have a comma
		separator += `(https?://)`
	}
	lines := regexp.MustCompile(separator).ReplaceAllString(list, "\n$1")
	for address := range strings.SplitSeq(strings.TrimSuffix(lines, "\n"), "\n") {
		u, err := f.parse(address)
		if err != nil {
			return nil, err
		}
		all = append(all, u)
		other := *u
		other.Host = all[0].Host
		if other.String() != all[0].String() {
			const format = "invalid value %q for --%s: the URLs of a list may differ only in the host and the port"
			return nil, Usagef(format, redact.URL(address), f.Name)
		}
	}
	return all, nil
}

// instances sends the requests for a service to one of its instances. It changes to another one only if it cannot
// connect, because a request that was sent may have taken effect.
type instances struct {
	next    http.RoundTripper
	urls    []*url.URL
	timeout time.Duration
	current atomic.Pointer[url.URL]
}

// choose selects the first instance that is ready, or else one that responds, or else the first one.
func (s *instances) choose(ctx context.Context) *url.URL {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	type result struct {
		at     *url.URL
		status int
	}
	results := make(chan result, len(s.urls))
	chosen, unasked := s.urls[0], slices.Clone(s.urls)
	for pending := len(s.urls); pending > 0; {
		if len(unasked) > 0 {
			at := unasked[0]
			unasked = unasked[1:]
			go func() { results <- result{at, s.probe(ctx, at)} }()
		}
		select {
		case r := <-results:
			pending--
			if r.status != 0 {
				chosen = r.at
			}
			if r.status != 0 && r.status < http.StatusInternalServerError { // other products have no such path
				pending = 0
			}
		case <-time.After(probeDelay):
		}
	}
	s.current.Store(chosen)
	return chosen
}

// probe returns the status of an instance's readiness check, or 0. It sends no credentials.
func (s *instances) probe(ctx context.Context, at *url.URL) int {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, at.Scheme+"://"+at.Host+at.EscapedPath()+"/readyz", nil)
	if err != nil {
		return 0
	}
	resp, err := s.next.RoundTrip(r)
	if err != nil {
		return 0
	}
	_ = resp.Body.Close()
	return resp.StatusCode
}

func (s *instances) RoundTrip(r *http.Request) (*http.Response, error) {
	send := func(at *url.URL) (*http.Response, error) {
		routed := r.Clone(r.Context())
		routed.URL.Host, routed.Host = at.Host, at.Host
		return s.next.RoundTrip(routed)
	}
	resp, err := send(s.current.Load())
	failed, isNetwork := errors.AsType[*net.OpError](err)
	if !isNetwork || failed.Op != "dial" {
		return resp, err
	}
	if r.Body != nil && r.Body != http.NoBody {
		if r.GetBody == nil {
			return nil, err
		}
		r = r.Clone(r.Context())
		if r.Body, err = r.GetBody(); err != nil {
			return nil, err
		}
	}
	return send(s.choose(r.Context()))
}
