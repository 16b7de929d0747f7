package declare

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/moldau/moldau/internal/admin"
)

// Service is the REST API of a Schema Registry or of a Connect worker.
type Service struct {
	URL  string // without credentials
	HTTP *http.Client
}

// responseBytesMax limits the size of a response from a service.
const responseBytesMax = 256 << 20

// serviceError is an error response from a service.
type serviceError struct {
	status  int
	Code    int    `json:"error_code"`
	Message string `json:"message"`
}

func (e *serviceError) Error() string { return e.Message }

// statusOf returns the HTTP status of an error response, and 0 for other errors.
func statusOf(err error) int {
	if failure := (*serviceError)(nil); errors.As(err, &failure) {
		return failure.status
	}
	return 0
}

// route joins the escaped elements of a path.
func route(elements ...string) (path string) {
	for _, element := range elements {
		path += "/" + url.PathEscape(element)
	}
	return strings.TrimSuffix(path, "/")
}

// call sends a request with an optional JSON body, and decodes the response into result, which may be nil.
func (s *Service) call(ctx context.Context, method, path string, body, result any) (err error) {
	var text []byte
	if body != nil {
		if text, err = json.Marshal(body); err != nil {
			return err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, s.URL+path, bytes.NewReader(text))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := s.HTTP.Do(req)
	if wrapped := (*url.Error)(nil); errors.As(err, &wrapped) {
		err = wrapped.Err
	}
	if err == nil {
		defer resp.Body.Close()
		text, err = io.ReadAll(io.LimitReader(resp.Body, responseBytesMax))
	}
	if err != nil {
		return fmt.Errorf("request to %s failed: %w", s.URL, admin.Cause(err))
	}
	failure := &serviceError{status: resp.StatusCode}
	switch failed := resp.StatusCode >= http.StatusMultipleChoices; {
	case failed && json.Unmarshal(text, failure) == nil && failure.Message != "":
		return failure
	case failed:
		return fmt.Errorf("%s returned %s: is the address correct?", s.URL, resp.Status)
	case result != nil && json.Unmarshal(text, result) != nil:
		return fmt.Errorf("%s returned an unexpected response: is the address correct?", s.URL)
	}
	return nil
}
