package postgres

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// bufferBytesMax limits the number of bytes that are read ahead.
const bufferBytesMax = 4 << 20

// stream reads the WAL over a replication connection. One goroutine reads ahead, and another
// confirms to the server how much WAL it may discard.
type stream struct {
	conn   *pgconn.PgConn
	stop   context.CancelFunc
	socket *gatherer // nil until the start

	mu       sync.Mutex
	ready    *sync.Cond // signaled when the buffer has space
	buffer   [][]byte   // WAL messages, each with its header
	size     int
	notify   chan struct{} // signaled when the buffer has data or err is set
	err      error
	reported uint64 // the server has sent all changes up to this LSN
	end      uint64 // the value of reported when take last emptied the buffer
	safe     uint64 // changes up to this LSN are stored in Kafka

	workers   sync.WaitGroup
	requested chan struct{} // signaled when the server requests a status update
	received  atomic.Int64  // the number of messages since the start, which counts as one
	urgent    atomic.Bool   // take returns as soon as end advances

	// The caller of take owns these fields.
	decodeState decodeState
	partial     bool // take has returned before the reader had ended its rest
}

// newStream returns a stream that needs a connection before it can start.
func newStream() *stream {
	s := &stream{notify: make(chan struct{}, 1), requested: make(chan struct{}, 1)}
	s.ready = sync.NewCond(&s.mu)
	return s
}

func (s *stream) running() bool { return s.stop != nil }

// replication holds the arguments of START_REPLICATION.
type replication struct {
	slot         string
	publications []string
	from         uint64
	messages     bool          // request logical decoding messages
	timeout      time.Duration // the server's wal_sender_timeout; 0 if it is disabled
}

// start starts replication.
func (s *stream) start(ctx context.Context, r replication) error {
	options := "proto_version '1', publication_names " + literal(quotedNames(r.publications))
	if r.messages {
		options += ", messages 'true'"
	}
	s.conn.Frontend().SendQuery(&pgproto3.Query{String: fmt.Sprintf("START_REPLICATION SLOT %s LOGICAL %s (%s)", name(r.slot), formatLSN(r.from), options)})
	if err := s.conn.Frontend().Flush(); err != nil {
		return err
	}
	for {
		m, err := s.conn.ReceiveMessage(ctx)
		if err != nil {
			return err
		}
		switch m := m.(type) {
		case *pgproto3.ErrorResponse:
			return pgconn.ErrorResponseToPgError(m)
		case *pgproto3.CopyBothResponse:
			reading, stop := context.WithCancel(context.Background())
			s.stop, s.safe = stop, r.from
			s.received.Add(1)
			s.socket = startGathering(s.conn.Conn())
			every := confirmInterval
			if r.timeout > 0 {
				every = min(every, r.timeout/4)
			}
			s.workers.Go(func() { s.fail(s.receive(reading)) })
			s.workers.Go(func() { s.keepAlive(reading, every) })
			return nil
		}
	}
}

// confirmInterval is the maximum time between status updates.
const confirmInterval = 5 * time.Second

// keepAlive sends status updates periodically and on request. It runs in its own goroutine, because
// the server closes a silent connection even while the buffer is full.
func (s *stream) keepAlive(ctx context.Context, every time.Duration) {
	ticker := time.NewTicker(every)
	defer ticker.Stop()
	var received int64
	for silent := false; s.confirm(silent) == nil; { // receive reports a broken connection, with the server's reason
		select {
		case <-ticker.C:
			now := s.received.Load()
			silent, received = now == received, now
		case <-s.requested:
			silent = false
		case <-ctx.Done():
			return
		}
	}
}

func (s *stream) fail(err error) {
	s.mu.Lock()
	s.err = err
	s.mu.Unlock()
	notify(s.notify)
}

// notify signals a channel of capacity one without blocking.
func notify(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// receive reads messages. It bypasses pgconn, which would start a goroutine per message to watch
// ctx.
func (s *stream) receive(ctx context.Context) error {
	defer context.AfterFunc(ctx, func() { _ = s.conn.Conn().SetReadDeadline(time.Unix(1, 0)) })() // wakes the reader
	for ctx.Err() == nil {
		m, err := s.conn.Frontend().Receive()
		if err != nil {
			return err
		}
		s.received.Add(1)
		switch m := m.(type) {
		case *pgproto3.ErrorResponse:
			return pgconn.ErrorResponseToPgError(m)
		case *pgproto3.CopyData:
			if len(m.Data) == 0 {
				continue
			}
			switch m.Data[0] {
			case 'k': // a keepalive, which carries the end of the WAL
				if len(m.Data) < 18 {
					return errors.New("the server's message is too short")
				}
				s.mu.Lock()
				s.reported = binary.BigEndian.Uint64(m.Data[1:])
				s.mu.Unlock()
				if s.urgent.Load() {
					notify(s.notify)
				}
				if m.Data[17] == 1 {
					notify(s.requested)
				}
			case 'w':
				s.push(ctx, append([]byte(nil), m.Data[1:]...))
			}
		case *pgproto3.CopyDone:
			return errors.New("the server ended the replication stream")
		}
	}
	return nil
}

// push appends a message to the buffer. It blocks while the buffer is full.
func (s *stream) push(ctx context.Context, b []byte) {
	s.mu.Lock()
	for s.size > bufferBytesMax && ctx.Err() == nil {
		s.ready.Wait()
	}
	s.buffer, s.size = append(s.buffer, b), s.size+len(b)
	s.mu.Unlock()
	notify(s.notify)
}

// take returns buffered messages. It waits if the buffer is empty.
func (s *stream) take(ctx context.Context, most int, wait time.Duration) ([][]byte, error) {
	timer := time.NewTimer(wait)
	defer timer.Stop()
	for {
		s.partial = s.socket.resting.Load()
		s.mu.Lock()
		n := min(most, len(s.buffer))
		out, err := s.buffer[:n:n], s.err
		s.buffer = s.buffer[n:]
		for _, b := range out {
			s.size -= len(b)
		}
		advanced := len(s.buffer) == 0 && s.reported > s.end
		if advanced {
			s.end = s.reported
		}
		s.ready.Broadcast()
		s.mu.Unlock()
		if n > 0 || err != nil || advanced && s.urgent.Load() {
			if n > 0 {
				err = nil // deliver buffered messages before the error
			}
			return out, err
		}
		select {
		case <-s.notify:
		case <-timer.C:
			return nil, nil
		case <-ctx.Done():
			return nil, nil
		}
	}
}

// rest announces that take is not called for a while.
func (s *stream) rest(pause time.Duration) { s.socket.needed.Store(new(time.Now().Add(pause))) }

// read returns the LSN, as reported by the server, up to which the WAL has been consumed.
func (s *stream) read() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.end
}

// backlog reports whether messages are waiting to be taken.
func (s *stream) backlog() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.buffer) > 0
}

// stored records that the changes up to the given LSN are stored in Kafka.
func (s *stream) stored(at uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.safe = max(s.safe, at)
}

// confirm sends a status update that allows the server to discard the WAL that is stored in Kafka.
// If reply is set, the server must answer.
func (s *stream) confirm(reply bool) error {
	s.mu.Lock()
	at := s.safe
	s.mu.Unlock()
	b := append(make([]byte, 0, 39), 'd', 0, 0, 0, 38, 'r')
	for range 3 { // written, flushed, applied
		b = binary.BigEndian.AppendUint64(b, at)
	}
	b = binary.BigEndian.AppendUint64(b, uint64(time.Since(epoch()).Microseconds()))
	if err := s.conn.Conn().SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return err
	}
	b = append(b, 0)
	if reply {
		b[len(b)-1] = 1
	}
	_, err := s.conn.Conn().Write(b)
	return err
}

// writeTimeout limits how long a status update may block.
const writeTimeout = 30 * time.Second

// epoch returns the PostgreSQL epoch.
func epoch() time.Time { return time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC) }

func (s *stream) close(ctx context.Context) error {
	var err error
	if s.stop != nil {
		s.stop()
		s.mu.Lock()
		s.ready.Broadcast()
		s.mu.Unlock()
		s.workers.Wait()
		err = s.confirm(false)
		if s.conn.IsClosed() {
			err = nil
		}
	}
	if s.conn == nil {
		return nil
	}
	_ = s.conn.Close(ctx) // the server does not close cleanly during a copy
	return err
}
