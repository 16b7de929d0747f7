package httpclient

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/security/redact"
)

const (
	// DocumentBytesMax is the maximum size of a response from an identity provider.
	DocumentBytesMax = 1 << 20
	// excerptBytesMax is the maximum length of a server's text in an error.
	excerptBytesMax = 1000
	// retryAfterMax limits the delay that a server can request.
	retryAfterMax = 10 * time.Minute
)

// TooLargeError reports that a response body exceeds its limit.
type TooLargeError struct{ BytesMax int64 }

func (e *TooLargeError) Error() string {
	return fmt.Sprintf("the response is larger than %d bytes", e.BytesMax)
}

// ReadBody reads a whole response body. It returns a *TooLargeError if the body exceeds bytesMax.
func ReadBody(body io.Reader, bytesMax int64) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(body, bytesMax+1))
	if int64(len(data)) > bytesMax {
		return nil, &TooLargeError{bytesMax}
	}
	return data, err
}

// GetDocument returns a small JSON document, such as the keys of an identity provider.
func GetDocument(ctx context.Context, client *http.Client, url string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Accept", "application/json, */*") // a key set has its own media type
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if remedy := ExplainRedirect(resp, "the URL in the configuration"); remedy != "" {
		return nil, fmt.Errorf("%s returned %s: %s", redact.URL(url), resp.Status, remedy)
	}
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s returned %s", redact.URL(url), resp.Status)
	}
	return ReadBody(resp.Body, DocumentBytesMax)
}

// Excerpt returns the start of a server's text, on one line.
func Excerpt(text string) string {
	return strings.Join(strings.Fields(strings.ToValidUTF8(text[:min(len(text), excerptBytesMax)], "")), " ")
}

// TemporaryStatus reports whether the same request may succeed after a response with a status.
func TemporaryStatus(status int) bool {
	switch status {
	case http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests:
		return true
	}
	return status >= 500 && status != http.StatusNotImplemented
}

// RetryAfter returns the delay that a response requests, in seconds or as a date, or zero.
func RetryAfter(header http.Header, now time.Time) time.Duration {
	value := strings.TrimSpace(header.Get("Retry-After"))
	if seconds, err := strconv.ParseUint(value, 10, 63); err == nil {
		return time.Duration(min(seconds, uint64(retryAfterMax/time.Second))) * time.Second
	}
	until, err := http.ParseTime(value)
	if err != nil {
		return 0
	}
	if sent, err := http.ParseTime(header.Get("Date")); err == nil { // the server's clock may differ
		now = sent
	}
	return min(max(until.Sub(now), 0), retryAfterMax)
}
