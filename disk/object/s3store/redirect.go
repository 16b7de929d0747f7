package s3store

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/moldau/moldau/internal/httpclient"
)

// redirectsMax is the number of redirects after which a request is signed again.
const redirectsMax = 3

// isAmazon reports whether a URL is an HTTPS endpoint of AWS.
func isAmazon(u *url.URL) bool {
	host := strings.TrimSuffix(u.Hostname(), ".cn")
	return u.Scheme == "https" && (strings.HasSuffix(host, ".amazonaws.com") || strings.HasSuffix(host, ".amazonaws.eu"))
}

// signedRedirect returns the URL at which a request must be signed again, or nil. Amazon S3 redirects
// to another of its hosts while the name of a new bucket propagates.
func (c *client) signedRedirect(resp *http.Response) *url.URL {
	to, err := resp.Location()
	if err != nil || resp.StatusCode != http.StatusTemporaryRedirect && resp.StatusCode != http.StatusPermanentRedirect {
		return nil
	}
	trusted := func(u *url.URL) bool {
		return httpclient.SameServer(&c.bucket, u) || isAmazon(&c.bucket) && isAmazon(u)
	}
	if !trusted(resp.Request.URL) || !trusted(to) {
		return nil
	}
	return to
}

// checkRedirect lets the HTTP client follow only the redirects that need no signature.
func (c *client) checkRedirect(next *http.Request, via []*http.Request) error {
	if c.signedRedirect(next.Response) != nil {
		return http.ErrUseLastResponse
	}
	return httpclient.FollowRepeats(next, via)
}
