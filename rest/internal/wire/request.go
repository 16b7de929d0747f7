package wire

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/service"
)

// Request is an HTTP request with its response. It is not safe for concurrent use.
type Request struct {
	*http.Request
	Caller    *service.Caller // nil without authentication
	Client    *kgo.Client     // acts as the caller
	MediaType string          // of the response

	server   *Server
	response http.ResponseWriter
	control  *http.ResponseController
	owner    string    // of the charged memory: the user, or without authentication the client's host
	body     io.Reader // the decoded Body; nil before the first read
	charged  int64
	started  bool // the status has been sent
}

// Admin returns an administrative client that acts as the caller.
func (r *Request) Admin() *admin.Client { return admin.NewClient(r.Client, OperationTimeout) }

// Bound limits the rest of the request to OperationTimeout.
func (r *Request) Bound() context.CancelFunc {
	ctx, cancel := timeout.Context(r.Context(), r.server.config.Clock, OperationTimeout)
	r.Request = r.WithContext(ctx)
	return cancel
}

// BaseURL returns the address of the proxy for links.
func (r *Request) BaseURL() string {
	switch {
	case r.server.config.URL != "":
		return r.server.config.URL
	case r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https":
		return "https://" + r.Host
	}
	return "http://" + r.Host
}

// PathNumber returns a numeric path parameter.
func (r *Request) PathNumber(name string) (int32, error) {
	n, err := strconv.ParseInt(r.PathValue(name), 10, 32)
	if err != nil {
		return 0, Errorf(http.StatusNotFound, "The %s %q is not a number.", name, r.PathValue(name))
	}
	return int32(n), nil
}

// Charge reserves memory until Release or the end of the request.
func (r *Request) Charge(size int64) error {
	err := take(r.server.memory, r.owner, r.charged, size)
	if err == nil {
		r.charged += size
	}
	return err
}

// Release returns charged memory.
func (r *Request) Release(size int64) {
	r.charged -= size
	r.server.memory.Give(r.owner, size)
}

func (r *Request) deadline(after time.Duration) time.Time {
	return time.UnixMilli(r.server.config.Clock.Wall()).Add(after)
}

func (r *Request) limitRead() { r.readUntil(r.deadline(r.server.config.ClientTimeout)) }

func (r *Request) readUntil(deadline time.Time) {
	_ = r.control.SetReadDeadline(deadline) // the next read reports a closed connection
}

// SetHeader sets a header of the response.
func (r *Request) SetHeader(name, value string) { r.response.Header().Set(name, value) }

// Marshal encodes a value for a response. It replaces invalid UTF-8, which names and messages can contain.
func Marshal(value any) ([]byte, error) {
	return json.Marshal(value, json.Deterministic(true), jsontext.AllowInvalidUTF8(true))
}

// Reply sends a value as JSON.
func (r *Request) Reply(status int, value any) error {
	body, err := Marshal(value)
	if err != nil {
		return err
	}
	if r.Method == http.MethodGet && len(body) > requestBytes { // the result of a change is always sent
		if err := r.Charge(int64(len(body))); err != nil {
			return err
		}
	}
	return r.Send(status, body)
}

// Done sends status 204 if err is nil, and otherwise returns err.
func (r *Request) Done(err error) error {
	if err != nil {
		return err
	}
	return r.Send(http.StatusNoContent, nil)
}

// Send sends a complete response. It returns an error if the connection did not accept all of it.
func (r *Request) Send(status int, body []byte) error {
	r.SetHeader("Content-Length", strconv.Itoa(len(body)))
	return r.SendPart(status, body)
}

// SendPart sends a part of a response. Only the status of the first part applies.
func (r *Request) SendPart(status int, part []byte) error {
	if err := r.control.SetWriteDeadline(r.deadline(r.server.config.ClientTimeout)); err != nil {
		return err
	}
	if !r.started {
		if len(part) > 0 {
			r.SetHeader("Content-Type", r.MediaType)
		}
		r.started = true
		r.response.WriteHeader(status)
	}
	if len(part) > 0 {
		if _, err := r.response.Write(part); err != nil {
			return err
		}
	}
	if err := r.control.Flush(); err != nil {
		return err
	}
	_ = r.control.SetWriteDeadline(time.Time{}) // the client may disconnect once it has the response
	return nil
}

func (r *Request) fail(e *Error) {
	if e.Status() == http.StatusTooManyRequests {
		r.SetHeader("Retry-After", "1")
	}
	if r.ProtoMajor == 1 && (e.Status() == http.StatusTooManyRequests || e.Status() == http.StatusRequestEntityTooLarge) {
		r.SetHeader("Connection", "close") // the server would otherwise wait for the rest of the body
	}
	_ = r.Reply(e.Status(), e) // fails only if the client has disconnected
}
