package admin

import (
	"bytes"
	"encoding/binary"
	"errors"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/security/mskiam"
)

// responseBytesMax limits how much of a Produce response is buffered. A longer response cannot be
// parsed.
const responseBytesMax = 4 << 20

// trackedConn is a broker connection that tracks which requests are waiting for a response.
// Responses arrive in request order. Both have this framing:
//
//	| length i32 | payload; a request starts with its key i16 and version i16 |
type trackedConn struct {
	net.Conn
	tracker *tracker
	address string

	pending   []pendingRequest // guarded by tracker.mu
	head      []byte
	body      int         // remaining bytes of the current response
	buffering atomic.Bool // a Produce request was sent, so responses are buffered for tracker.produced
	loggingIn atomic.Bool // a SaslAuthenticate request is pending, so its response is buffered
	response  []byte      // the buffered part of the current response
}

// pendingRequest is a request that is waiting for its response.
type pendingRequest struct {
	key, version int16
	since        time.Time
}

// describe returns a message that explains what the request is waiting for.
func (d pendingRequest) describe(address string) string {
	if d.key == int16(kmsg.JoinGroup) || d.key == int16(kmsg.SyncGroup) {
		return address + " is waiting for the other members of the group"
	}
	return "no response from " + address
}

// Write sends one request.
func (t *trackedConn) Write(b []byte) (int, error) {
	const versionEnd = 8
	if len(b) >= versionEnd {
		t.tracker.mu.Lock()
		d := pendingRequest{int16(binary.BigEndian.Uint16(b[4:])), int16(binary.BigEndian.Uint16(b[6:])), time.Now()}
		if d.key != int16(kmsg.Produce) || !t.tracker.unacked {
			t.pending = append(t.pending, d)
		}
		if d.key == int16(kmsg.Produce) && t.tracker.produced != nil {
			t.buffering.Store(true)
		}
		t.loggingIn.Store(d.key == int16(kmsg.SASLAuthenticate))
		t.tracker.mu.Unlock()
	}
	return t.Conn.Write(b)
}

func (t *trackedConn) Read(b []byte) (int, error) {
	n, err := t.Conn.Read(b)
	responses := t.completed(b[:n])
	if len(responses) == 0 && (err == nil || errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, net.ErrClosed)) {
		return n, err
	}
	t.tracker.mu.Lock()
	finished, produced := t.pending[:min(len(responses), len(t.pending))], t.tracker.produced
	if t.pending = t.pending[len(finished):]; len(responses) == 0 { // the broker closed the connection, so it is not stalled
		t.pending = nil
	}
	delete(t.tracker.silent, t.address)
	t.tracker.mu.Unlock()
	for i, d := range finished {
		if d.key == int16(kmsg.Produce) && produced != nil {
			produced(d.since, d.version, responses[i])
		}
		if d.key == int16(kmsg.SASLAuthenticate) && bytes.Contains(responses[i], []byte(mskiam.ThrottledText)) {
			return 0, mskiam.ThrottledError{}
		}
	}
	return n, err
}

// completed consumes bytes from the connection and returns the responses that they complete. A
// response that was not buffered is nil.
func (t *trackedConn) completed(b []byte) (responses [][]byte) {
	const lengthLen = 4
	for len(b) > 0 {
		if t.body == 0 {
			took := min(lengthLen-len(t.head), len(b))
			t.head, b = append(t.head, b[:took]...), b[took:]
			if len(t.head) < lengthLen {
				return responses
			}
			t.body, t.head = int(binary.BigEndian.Uint32(t.head)), t.head[:0]
		}
		took := min(t.body, len(b))
		if (t.buffering.Load() || t.loggingIn.Load()) && len(t.response) < responseBytesMax {
			t.response = append(t.response, b[:took]...)
		}
		if t.body, b = t.body-took, b[took:]; t.body == 0 {
			responses, t.response = append(responses, t.response), nil
		}
	}
	return responses
}

// Close records the oldest pending request, so that a later timeout error can name the broker.
func (t *trackedConn) Close() error {
	t.tracker.mu.Lock()
	if _, open := t.tracker.conns[t]; open {
		delete(t.tracker.conns, t)
		if _, before := t.tracker.silent[t.address]; len(t.pending) > 0 && !before {
			t.tracker.silent[t.address] = t.pending[0]
		}
	}
	t.tracker.mu.Unlock()
	return t.Conn.Close()
}
