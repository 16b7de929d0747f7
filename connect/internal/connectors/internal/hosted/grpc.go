package hosted

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient"
)

// Code is a gRPC status code.
type Code int

// The gRPC status codes.
const (
	OK Code = iota
	Canceled
	Unknown
	InvalidArgument
	DeadlineExceeded
	NotFound
	AlreadyExists
	PermissionDenied
	ResourceExhausted
	FailedPrecondition
	Aborted
	OutOfRange
	Unimplemented
	Internal
	Unavailable
	DataLoss
	Unauthenticated
)

func (c Code) String() string {
	names := strings.Fields(`OK CANCELLED UNKNOWN INVALID_ARGUMENT DEADLINE_EXCEEDED NOT_FOUND ALREADY_EXISTS PERMISSION_DENIED
		RESOURCE_EXHAUSTED FAILED_PRECONDITION ABORTED OUT_OF_RANGE UNIMPLEMENTED INTERNAL UNAVAILABLE DATA_LOSS UNAUTHENTICATED`)
	if c < 0 || int(c) >= len(names) {
		return strconv.Itoa(int(c))
	}
	return names[c]
}

// Status is a gRPC error.
type Status struct {
	Service string
	Code    Code
	Message string
	// Details holds the encoded detail messages, by their full type names.
	Details map[string][]byte
	// Trailer holds the metadata with which the server ended the call.
	Trailer http.Header
}

func (s *Status) Error() string {
	return fmt.Sprintf("%s returned %s: %s", s.Service, s.Code, s.Message)
}

// AsStatus returns the Status in the chain of err, or a zero Status if there is none.
func AsStatus(err error) Status {
	if s, ok := errors.AsType[*Status](err); ok {
		return *s
	}
	return Status{}
}

// StatusError returns the error for an encoded google.rpc.Status message.
func (c *Client) StatusError(encoded []byte) error {
	m := Message(encoded)
	return c.classify(&Status{Code: Code(m.Int(1)), Message: m.Text(2), Details: details(m)})
}

func details(status Message) map[string][]byte {
	out := map[string][]byte{}
	for _, detail := range status.All(3) {
		typeURL := detail.Text(1)
		out[typeURL[strings.LastIndexByte(typeURL, '/')+1:]] = detail.Get(2)
	}
	return out
}

func (c *Client) classify(s *Status) error {
	s.Service, s.Message = c.Service, httpclient.Excerpt(s.Message)
	switch s.Code {
	case Unauthenticated: // a token may expire during a long call
		if c.Token != nil {
			c.Token.Expire()
		}
		return sdk.Retriable(s)
	case Canceled, Unknown, DeadlineExceeded, ResourceExhausted, Aborted, Internal, Unavailable:
		return sdk.Retriable(s)
	}
	return s
}

// frameHeaderBytes is the size of the compression flag and the length that precede a message.
const frameHeaderBytes = 5

// Stream is a gRPC call. One goroutine may call Send while another calls Receive.
type Stream struct {
	client  *Client
	body    *io.PipeWriter
	cancel  context.CancelFunc
	ready   chan struct{} // closed when resp or err is set
	resp    *http.Response
	err     error
	conn    atomic.Pointer[net.Conn] // nil until the call has a connection
	expired atomic.Bool
}

// Open starts a gRPC call, which lasts until Close or until an error. The URL ends with the service
// and the method. ctx applies only to obtaining the token.
func (c *Client) Open(ctx context.Context, method string, metadata http.Header) (*Stream, error) {
	header := http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}, "User-Agent": {"moldau"}}
	maps.Copy(header, metadata)
	if err := c.authorize(ctx, header); err != nil {
		return nil, err
	}
	life, cancel := context.WithCancel(context.Background())
	reader, writer := io.Pipe()
	s := &Stream{client: c, body: writer, cancel: cancel, ready: make(chan struct{})}
	life = httptrace.WithClientTrace(life, &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) { s.conn.Store(&got.Conn) }})
	req, err := http.NewRequestWithContext(life, http.MethodPost, method, reader)
	if err != nil {
		cancel()
		return nil, err
	}
	req.Header = header
	go func() { // a server may withhold its headers until it has received a message
		defer close(s.ready)
		s.resp, s.err = c.grpc.Transport.RoundTrip(req)
	}()
	return s, nil
}

// Call performs a unary gRPC call.
func (c *Client) Call(ctx context.Context, method string, metadata http.Header, request Message) (Message, error) {
	s, err := c.Open(ctx, method, metadata)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	s.Send(ctx, request)
	_ = s.body.Close() // never fails
	response, err := s.Receive(ctx, c.timeout)
	if err != nil {
		return nil, err
	}
	if _, err := s.Receive(ctx, c.timeout); !errors.Is(err, ErrEnded) {
		return nil, cmp.Or(err, fmt.Errorf("%s sent two responses to one request", c.Service))
	}
	return response, nil
}

// Exchange sends a message and waits for the next message, within the client's timeout.
func (s *Stream) Exchange(ctx context.Context, request Message) (Message, error) {
	s.Send(ctx, request)
	return s.Receive(ctx, s.client.timeout)
}

// Send sends a message. If it cannot, the next Receive returns the reason.
func (s *Stream) Send(ctx context.Context, m Message) {
	defer s.watch(ctx, s.client.timeout)()
	frame := binary.BigEndian.AppendUint32(make([]byte, 1, frameHeaderBytes+len(m)), uint32(len(m)))
	_, _ = s.body.Write(append(frame, m...)) // fails only if the call has ended
}

// watch aborts the call if ctx is done or the timeout expires before stop is called.
func (s *Stream) watch(ctx context.Context, timeout time.Duration) (stop func()) {
	timer, stopWatching := time.AfterFunc(timeout, s.expire), context.AfterFunc(ctx, s.abort)
	return func() {
		timer.Stop()
		stopWatching()
	}
}

// expire aborts a call that has timed out, and closes its connection. If the server's host is gone,
// the retries would otherwise use that connection until the next ping.
func (s *Stream) expire() {
	s.expired.Store(true)
	if conn := s.conn.Load(); conn != nil {
		_ = (*conn).Close() // it may be closed already
	}
	s.abort()
}

// ErrEnded is the cause of the error that Receive returns if the server has ended the call with the
// status OK.
var ErrEnded = errors.New("the server ended the call")

// Receive waits for the next message. After an error, including a timeout, the stream is unusable.
func (s *Stream) Receive(ctx context.Context, timeout time.Duration) (Message, error) {
	defer s.watch(ctx, timeout)()
	<-s.ready
	if s.err != nil {
		return nil, s.broken(ctx, s.err)
	}
	if s.resp.StatusCode != http.StatusOK {
		return nil, s.client.statusError(s.resp, nil)
	}
	if !strings.HasPrefix(s.resp.Header.Get("Content-Type"), "application/grpc") && s.resp.Header.Get("Grpc-Status") == "" {
		return nil, s.broken(ctx, errors.New("the response is not gRPC"))
	}
	var header [frameHeaderBytes]byte
	if _, err := io.ReadFull(s.resp.Body, header[:]); err == io.EOF {
		return nil, s.status(ctx)
	} else if err != nil {
		return nil, s.broken(ctx, err)
	}
	size := int64(binary.BigEndian.Uint32(header[1:]))
	if header[0] != 0 || size > responseBytesMax {
		return nil, fmt.Errorf("%s sent a message that is compressed or larger than %d bytes", s.client.Service, responseBytesMax)
	}
	m, err := io.ReadAll(io.LimitReader(s.resp.Body, size))
	if err != nil || int64(len(m)) < size || !Message(m).valid() {
		return nil, s.broken(ctx, cmp.Or(err, errors.New("the message is incomplete")))
	}
	return m, nil
}

func (s *Stream) broken(ctx context.Context, err error) error {
	if s.expired.Load() || errors.Is(err, context.Canceled) { // by watch
		err = errors.New("the request timed out")
	}
	return s.client.unreachable(ctx, err)
}

// status returns the status of a call that has ended.
func (s *Stream) status(ctx context.Context) error {
	trailer := s.resp.Trailer
	if trailer.Get("Grpc-Status") == "" { // a response without messages has only headers
		trailer = s.resp.Header
	}
	code, err := strconv.Atoi(trailer.Get("Grpc-Status"))
	switch {
	case err != nil:
		return s.broken(ctx, errors.New("the call ended without a status"))
	case Code(code) == OK:
		return s.broken(ctx, ErrEnded)
	}
	message := trailer.Get("Grpc-Message")
	if plain, err := url.PathUnescape(message); err == nil {
		message = plain
	}
	encoded, _ := base64.RawStdEncoding.DecodeString(strings.TrimRight(trailer.Get("Grpc-Status-Details-Bin"), "=")) // details are optional
	return s.client.classify(&Status{Code: Code(code), Message: message, Details: details(encoded), Trailer: trailer})
}

func (s *Stream) abort() {
	s.cancel()
	_ = s.body.CloseWithError(context.Canceled) // never fails
}

// Close ends the call. It does nothing if s is nil.
func (s *Stream) Close() {
	if s == nil {
		return
	}
	s.abort()
	if <-s.ready; s.resp != nil {
		_ = s.resp.Body.Close() // the call is already canceled
	}
}
