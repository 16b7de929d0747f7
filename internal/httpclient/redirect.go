package httpclient

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"strings"
)

// redirectsMax is the maximum number of redirects for one request.
const redirectsMax = 10

// RedirectPolicy is a function for http.Client.CheckRedirect. The caller receives a redirect that is
// not followed as the response, and can report it with ExplainRedirect.
type RedirectPolicy = func(next *http.Request, via []*http.Request) error

// FollowNone is the policy that follows no redirects.
func FollowNone(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

// FollowWrites is the policy for requests that write data. It follows only 307 and 308 on the same
// server. After any other redirect the client would send a GET request without the data, and the
// response would confirm nothing.
func FollowWrites(next *http.Request, via []*http.Request) error {
	if !SameServer(via[0].URL, next.URL) {
		return http.ErrUseLastResponse
	}
	return FollowRepeats(next, via)
}

// FollowRepeats is like FollowReads, but follows only 307 and 308. It suits a client that cannot
// tell the requested data from a login page.
func FollowRepeats(next *http.Request, via []*http.Request) error {
	status := next.Response.StatusCode
	if status != http.StatusTemporaryRedirect && status != http.StatusPermanentRedirect {
		return http.ErrUseLastResponse
	}
	return FollowReads(next, via)
}

// FollowReads is the policy for requests that read data. It does not follow a redirect that leaves
// HTTPS, or that changes the method unless its status is 303. Another server receives only GET and
// HEAD requests, without a body and without any header that could hold a secret.
func FollowReads(next *http.Request, via []*http.Request) error {
	first, last := via[0], via[len(via)-1]
	switch {
	case len(via) > redirectsMax,
		last.URL.Scheme == "https" && next.URL.Scheme != "https",
		next.Method != last.Method && next.Response.StatusCode != http.StatusSeeOther:
		return http.ErrUseLastResponse
	case SameServer(first.URL, next.URL):
		return nil
	case next.Method != http.MethodGet && next.Method != http.MethodHead, next.ContentLength != 0:
		return http.ErrUseLastResponse
	}
	next.Header = http.Header{"Accept": first.Header["Accept"], "Range": first.Header["Range"]}
	return nil
}

// SameServer reports whether a request to from may continue at to with its credentials. The URLs
// must have the same origin, or to must be the HTTPS version of from on the default ports.
func SameServer(from, to *url.URL) bool {
	if !strings.EqualFold(from.Hostname(), to.Hostname()) {
		return false
	}
	return endpoint(from) == endpoint(to) || endpoint(from) == "http:80" && endpoint(to) == "https:443"
}

func endpoint(u *url.URL) string {
	return u.Scheme + ":" + cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
}

// ExplainRedirect returns the remedy for a redirect that was not followed, or "" for any other
// response. property is the name of the property that holds the URL.
func ExplainRedirect(resp *http.Response, property string) string {
	to, err := resp.Location()
	if resp.StatusCode/100 != 3 || err != nil {
		return ""
	}
	to.User, to.RawQuery = nil, "" // both may hold secrets
	return fmt.Sprintf("the redirect to %s cannot be followed safely; set %s to the final URL", to, property)
}
