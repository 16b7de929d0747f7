package workload

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/net/transport"
	"github.com/moldau/moldau/sim/internal/causes"
)

const (
	responseBytesMax = 64 << 20 // a larger response is a failure
	readBufferBytes  = 4 << 10  // per connection
	waitingMax       = 64       // maximum calls in flight per connection
)

var (
	errTimeout = errors.New("request timed out")
	errGivenUp = errors.New("given up")
	errWaiting = errors.New("too many calls in flight on the connection")
)

// link is one connection to a broker. One goroutine sends, and the link's own goroutine reads until
// the connection is closed. Responses arrive in the order of the calls.
type link struct {
	env       *Env
	node      int32
	addr      string
	conn      transport.Conn
	log       *causes.Conn
	formatter *kmsg.RequestFormatter
	frame     []byte
	over      chan struct{} // closed when the reader has exited

	mu      sync.Mutex
	next    int32
	waiting []*call
	dead    error
}

// call is a request in flight. The field sent is valid immediately, and the other results are valid
// once done is closed.
type call struct {
	id   int32
	req  kmsg.Request
	resp kmsg.Response
	err  error
	sent bool  // some bytes may have reached the broker
	at   int64 // true time of the response or the failure
	done chan struct{}
}

// unknown returns the outcome of a call that got no response.
func (c *call) unknown() history.Outcome {
	if c.sent {
		return history.OutcomeMaybe
	}
	return history.OutcomeFailed
}

// dial connects to a node.
func dial(env *Env, node int32, addr string, limit time.Duration) (*link, error) {
	log := env.Causes.Dial(env.Name, addr)
	conn, err := env.Network.Dial(addr, limit, env.Stop)
	if err != nil {
		log.End(endingOf(err, causes.Unreachable, causes.Unreachable))
		return nil, err
	}
	l := &link{
		next: bound.Raise[int32]("client.correlation-id", 0, math.MaxInt32),
		env:  env, node: node, addr: addr, conn: conn, log: log, over: make(chan struct{}),
		formatter: kmsg.NewRequestFormatter(kmsg.FormatterClientID(env.Name)),
	}
	go l.read()
	return l, nil
}

// endingOf classifies the error that has ended a connection or a connection attempt.
func endingOf(err error, timeout, other causes.Ending) causes.Ending {
	switch {
	case errors.Is(err, errGivenUp), errors.Is(err, transport.ErrClosed):
		return causes.Abandoned
	case errors.Is(err, errTimeout), errors.Is(err, transport.ErrTimeout):
		return timeout
	}
	return other
}

// isDead reports whether the connection has ended.
func (l *link) isDead() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.dead != nil
}

// send writes a request, within a time limit, and returns its call.
func (l *link) send(req kmsg.Request, limit time.Duration) *call {
	c := &call{req: req, done: make(chan struct{})}
	l.mu.Lock()
	err := l.dead
	if err == nil && len(l.waiting) >= waitingMax {
		err = errWaiting
	}
	if err != nil {
		l.mu.Unlock()
		c.err, c.at = err, l.env.Recorder.Now()
		close(c.done)
		return c
	}
	l.next++
	c.id, c.sent = l.next, true
	l.waiting = append(l.waiting, c)
	l.mu.Unlock()
	l.write(req, c.id, limit)
	return c
}

// post writes a request that has no response. It reports whether the whole request was written, and
// whether a part may have been.
func (l *link) post(req kmsg.Request, limit time.Duration) (whole, part bool) {
	l.mu.Lock()
	if l.dead != nil {
		l.mu.Unlock()
		return false, false
	}
	l.next++
	id := l.next
	l.mu.Unlock()
	return l.write(req, id, limit), true
}

func (l *link) write(req kmsg.Request, id int32, limit time.Duration) bool {
	l.env.Recorder.requests.Add(1)
	l.frame = l.formatter.AppendRequest(l.frame[:0], req, id)
	l.log.Request(id, req)
	err := l.conn.SetWriteTimeout(limit)
	if err == nil {
		_, err = l.conn.Write(l.frame)
	}
	if err != nil {
		l.end(err)
	}
	return err == nil
}

// roundTrip sends a request and waits for its response. A timeout closes the connection, because a
// late response would have no call.
func (l *link) roundTrip(req kmsg.Request, limit time.Duration) *call {
	return l.roundTripUntil(req, limit, nil)
}

// roundTripUntil is like roundTrip, but abandons the call when stop is closed.
func (l *link) roundTripUntil(req kmsg.Request, limit time.Duration, stop <-chan struct{}) *call {
	c := l.send(req, limit)
	timer := l.env.Clock.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-c.done:
		return c
	case <-timer.C():
		l.close(errTimeout)
	case <-stop:
		l.close(errGivenUp)
	}
	<-c.done
	return c
}

// end marks the connection as dead and fails all of its calls.
func (l *link) end(err error) {
	l.log.End(endingOf(err, causes.TimedOut, causes.Closed))
	_ = l.conn.Close() // stops the reader and the peer's reader
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.dead != nil {
		return
	}
	l.dead = err
	at := l.env.Recorder.Now()
	for _, c := range l.waiting {
		c.err, c.at = err, at
		close(c.done)
	}
	l.waiting = nil
}

// close closes the connection and waits for the reader to exit.
func (l *link) close(why error) {
	l.end(why)
	<-l.over
}

// read delivers each response to its call until the connection ends.
func (l *link) read() {
	defer close(l.over)
	from := bufio.NewReaderSize(l.conn, readBufferBytes)
	for {
		err := l.readOne(from)
		if err != nil {
			l.end(err)
			return
		}
	}
}

func (l *link) readOne(from *bufio.Reader) error {
	var head [8]byte
	if _, err := io.ReadFull(from, head[:]); err != nil {
		return err
	}
	size, id := int32(binary.BigEndian.Uint32(head[:])), int32(binary.BigEndian.Uint32(head[4:]))
	if size < 4 || size > responseBytesMax {
		return l.fail(fmt.Errorf("%s sent the invalid response size %d", l.addr, size))
	}
	body := make([]byte, size-4)
	if _, err := io.ReadFull(from, body); err != nil {
		return err
	}
	at := l.env.Recorder.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.dead != nil {
		return l.dead
	}
	if len(l.waiting) == 0 || l.waiting[0].id != id {
		return l.fail(fmt.Errorf("%s responded to request %d out of order", l.addr, id))
	}
	c := l.waiting[0]
	resp, err := decode(c.req, body)
	if err != nil {
		return l.fail(fmt.Errorf("%s sent an invalid %s v%d response: %w", l.addr, kmsg.NameForKey(c.req.Key()), c.req.GetVersion(), err))
	}
	l.log.Response(id, resp)
	l.waiting = l.waiting[1:]
	c.resp, c.at = resp, at
	close(c.done)
	return nil
}

// fail reports a response that violates the protocol.
func (l *link) fail(err error) error {
	l.env.Recorder.Fail(l.env.Name, err.Error())
	return err
}

const keyAPIVersions = 18 // its response header has no tagged fields

// decode decodes the response to a request.
func decode(req kmsg.Request, body []byte) (kmsg.Response, error) {
	resp := req.ResponseKind()
	resp.SetVersion(req.GetVersion())
	if resp.IsFlexible() && req.Key() != keyAPIVersions {
		if len(body) == 0 || body[0] != 0 {
			return nil, errors.New("unexpected tagged fields in the header")
		}
		body = body[1:]
	}
	if err := resp.ReadFrom(body); err != nil {
		return nil, err
	}
	return resp, nil
}
