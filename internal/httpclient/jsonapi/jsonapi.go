package jsonapi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/moldau/moldau/internal/httpclient"
)

const defaultBytesMax = 256 << 20

// Endpoint is the REST API of one service.
type Endpoint struct {
	Name string // identifies the service in errors, such as "the registry at http://localhost:8081"
	URL  string // without a final slash
	HTTP *http.Client
	// BytesMax limits the size of a response. The default is 256 MiB.
	BytesMax int64
	// Unreachable, if set, returns the error for a request that received no response.
	Unreachable func(cause error) error
}

// Error is an error response of a service.
type Error struct {
	Status  int    `json:"-"`
	Code    int    `json:"error_code"` // Connect repeats the status; the registry has codes such as 40401
	Message string `json:"message"`
}

func (e *Error) Error() string {
	if e.Code == 0 || e.Code == e.Status {
		return e.Message
	}
	return fmt.Sprintf("schema registry: %s (%d)", e.Message, e.Code)
}

// StatusOf returns the HTTP status of an *Error, and 0 for other errors.
func StatusOf(err error) int {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Status
	}
	return 0
}

// CodeOf returns the error code of an *Error, and 0 for other errors.
func CodeOf(err error) int {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return 0
}

// UnlessAbsent returns nil if the service reported that a resource does not exist, and err otherwise.
func UnlessAbsent(err error) error {
	if StatusOf(err) == http.StatusNotFound {
		return nil
	}
	return err
}

// Path joins the escaped elements of a path.
func Path(elements ...string) (path string) {
	for _, element := range elements {
		escaped := url.PathEscape(element)
		if element == "." || element == ".." { // a server would resolve these to another resource
			escaped = strings.ReplaceAll(element, ".", "%2E")
		}
		path += "/" + escaped
	}
	return path
}

// Call sends a request and decodes the response into result. Both body and result may be nil.
func (e Endpoint) Call(ctx context.Context, method, path string, body, result any) (err error) {
	var text []byte
	if body != nil {
		text, err = json.Marshal(body)
		if err != nil {
			return err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, e.URL+path, bytes.NewReader(text))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := e.HTTP.Do(req)
	if err != nil {
		return e.unreachable(err)
	}
	defer resp.Body.Close()
	text, err = httpclient.ReadBody(resp.Body, cmp.Or(e.BytesMax, defaultBytesMax))
	switch {
	case err != nil:
		return fmt.Errorf("cannot read the response of %s: %w", e.Name, err)
	case resp.StatusCode >= http.StatusMultipleChoices:
		return e.failure(resp, text)
	case result == nil:
		return nil
	}
	if err := json.Unmarshal(text, result); err != nil {
		return fmt.Errorf("%s returned an unexpected response (%w): is the address correct?", e.Name, err)
	}
	return nil
}

func (e Endpoint) unreachable(err error) error {
	if wrapped, ok := errors.AsType[*url.Error](err); ok {
		err = wrapped.Err
	}
	if e.Unreachable != nil {
		return e.Unreachable(err)
	}
	return fmt.Errorf("cannot reach %s: %w", e.Name, err)
}

// failure converts an error response. A response in another format is not an *Error, because the
// status 404 of an unrelated server does not prove that a resource is absent. A denial is the
// exception, because an authenticating proxy may send it.
func (e Endpoint) failure(resp *http.Response, body []byte) error {
	failure := &Error{Status: resp.StatusCode}
	switch {
	case json.Unmarshal(body, failure) == nil && failure.Message != "":
		return failure
	case resp.StatusCode == http.StatusUnauthorized, resp.StatusCode == http.StatusForbidden:
		return &Error{Status: resp.StatusCode, Message: e.Name + " returned " + resp.Status}
	}
	return fmt.Errorf("%s returned %s: is the address correct?", e.Name, resp.Status)
}
