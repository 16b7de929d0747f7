package rest

import (
	"net/http"
	"time"

	"github.com/moldau/moldau/internal/base/longlock"
)

const (
	// flushBytes is the size at which a response is sent immediately. It is all that the API buffers
	// for a client that does not read.
	flushBytes = 32 << 10
	// flushDelay is how long less than flushBytes may wait for more.
	flushDelay = 5 * time.Millisecond
	// writeTimeout is how long a client may stop reading before its response is aborted.
	writeTimeout = 5 * time.Minute
)

// stream is a response that is sent while it is produced. A short response is sent in one piece.
type stream struct {
	w http.ResponseWriter
	// piecewise sends each write as its own chunk or frame.
	piecewise bool

	// mu is held during a write to the client, which is what slows down the producer.
	mu     longlock.Lock
	buffer []byte
	timer  *time.Timer // set while a flush is scheduled
	sent   bool        // the header has been written
	closed bool
	err    error
}

// write adds data to the response. It blocks while the client does not read.
func (s *stream) write(data []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.buffer = append(s.buffer, data...); len(s.buffer) >= flushBytes || s.piecewise {
		s.send(true)
	} else if s.timer == nil {
		s.timer = time.AfterFunc(flushDelay, s.flush)
	}
	return s.err
}

func (s *stream) flush() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.timer = nil; !s.closed {
		s.send(true)
	}
}

func (s *stream) send(flush bool) {
	if s.err == nil {
		c := http.NewResponseController(s.w)
		_ = c.SetWriteDeadline(time.Now().Add(writeTimeout)) // both protocols support deadlines
		if _, s.err = s.w.Write(s.buffer); s.err == nil && flush {
			s.err = c.Flush()
		}
		_ = c.SetWriteDeadline(time.Time{})
	}
	s.buffer, s.sent = s.buffer[:0], true
}

// close sends the rest of the response, followed by last.
func (s *stream) close(last []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.timer != nil {
		s.timer.Stop()
	}
	s.buffer, s.closed = append(s.buffer, last...), true
	s.send(false)
}
