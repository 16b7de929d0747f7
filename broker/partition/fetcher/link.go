package fetcher

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/relay"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/net/transport"
)

// link is one connection to a peer and its fetch session.
type link struct {
	parser responseParser // belongs to the reader, and is kept for its memory

	p    *peer
	addr string
	// kafka is set if the peer runs Apache Kafka.
	kafka bool

	// Owned by the peer goroutine.
	up          bool
	session     int32 // 0 until the first response
	epoch       int32 // of the next request
	broker      int64 // the broker epoch under which the session started
	correlation int32 // of the last request
	outstanding int
	audited     map[kafka.TopicPartition]replica.Ask // the session; used only by the simulator

	mu      sync.Mutex
	conn    transport.Conn
	ended   bool
	waiting []request // sent and awaiting a response

	// Owned by the reader goroutine.
	length    [4]byte // of the next response
	sentFetch map[kafka.TopicPartition]sentFetch
	// continued is the request that has another response, without its changes to the session, or nil.
	continued *request

	// receiver is nil unless the leader may send records through the object store. It is set under mu.
	receiver atomic.Pointer[relay.Receiver[held]]

	responded atomic.Bool // the leader has sent a response
}

// request records the changes that a sent request made to the session.
type request struct {
	correlation int32
	asks        []sentFetch
	forgets     []kafka.TopicPartition
}

// sentFetch is a replica and the request that was sent for it.
type sentFetch struct {
	h         *shard.Handle
	ask       replica.Ask
	request   uint64 // the number of the Fetch
	directory int32
}

// run opens the connection and reads responses until it breaks.
func (l *link) run() {
	defer l.p.f.wg.Done()
	err := l.open()
	if err == nil {
		l.p.in.Offer(&linkUp{l})
		err = l.read()
		l.noteLoss(err)
		l.end()
	}
	l.p.in.Offer(&linkDown{l, err})
}

// noteLoss records the end of a connection that had worked, unless the fetcher has closed it.
func (l *link) noteLoss(err error) {
	if l.responded.Load() && !errors.Is(err, transport.ErrClosed) {
		now := l.p.f.cfg.Clock.Mono()
		l.p.lostAt.Store(&now)
	}
}

func (l *link) open() error {
	f := l.p.f
	conn, err := f.cfg.Network.Dial(l.addr, dialTimeout, f.stop)
	if err != nil {
		return fmt.Errorf("dial: %w", err)
	}
	if err := conn.SetWriteTimeout(f.cfg.Timeout); err != nil {
		return errors.Join(err, conn.Close())
	}
	if !l.begin(conn) {
		return errors.Join(transport.ErrClosed, conn.Close())
	}
	return nil
}

// begin stores the connection, unless the link has already ended.
func (l *link) begin(conn transport.Conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ended || !l.p.f.track(conn) {
		return false
	}
	l.conn = conn
	return true
}

// end closes the connection.
func (l *link) end() {
	l.mu.Lock()
	conn, ended := l.conn, l.ended
	l.ended = true
	l.mu.Unlock()
	receiver := l.receiver.Load()
	if receiver != nil {
		receiver.Close()
	}
	if !ended && conn != nil {
		l.p.f.drop(conn)
	}
}

// write fills in the length of a frame and sends it. On failure it closes the connection, which the
// reader then reports.
func (l *link) write(frame []byte) {
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	err := l.conn.SetWriteTimeout(l.p.f.cfg.Timeout)
	if err == nil {
		_, err = l.conn.Write(frame)
	}
	if err != nil {
		l.noteLoss(err)
		l.end()
	}
}

// push records a request before it is sent.
func (l *link) push(r request) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waiting = append(l.waiting, r)
}

// pop returns the request to which the next response belongs.
func (l *link) pop() (request, bool) {
	if l.continued != nil {
		return *l.continued, true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.waiting) == 0 {
		return request{}, false
	}
	r := l.waiting[0]
	l.waiting[0] = request{}
	l.waiting = l.waiting[1:]
	return r, true
}

func (l *link) idle() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.waiting) == 0 && l.continued == nil
}

// read processes responses until the connection breaks.
func (l *link) read() error {
	for {
		body, err := l.readFrame()
		if err != nil {
			return err
		}
		if !l.responded.Swap(true) {
			l.p.lostAt.Store(nil)
		}
		r, ok := l.pop()
		if !ok {
			return errors.New("received a response without a request")
		}
		if err := l.dispatch(r, body); err != nil {
			return err
		}
	}
}

// readFrame reads one response. The response must start within the leader's maximum wait plus the
// timeout, and each further chunk must arrive within the timeout. For an unusually large response,
// the buffer grows only as bytes arrive.
func (l *link) readFrame() ([]byte, error) {
	f := l.p.f
	length := &l.length
	for n := 0; n < len(length); {
		if err := l.conn.SetReadTimeout(f.cfg.WaitMax + f.cfg.Timeout); err != nil {
			return nil, err
		}
		k, err := l.conn.Read(length[n:])
		n += k
		if err != nil && (n > 0 || !errors.Is(err, transport.ErrTimeout) || !l.idle()) {
			return nil, err
		}
	}
	size := int64(binary.BigEndian.Uint32(length[:]))
	if size > responseBytesMax {
		return nil, fmt.Errorf("response of %d bytes: %w", size, errMalformed)
	}
	body := l.p.pool.get(int(size))
	for len(body) < int(size) {
		at := len(body)
		body = slices.Grow(body, min(int(size)-at, bound.Of("fetcher.read-bytes", readChunkBytes, 128, 1024)))
		body = body[:at+min(int(size)-at, bound.Of("fetcher.read-bytes", readChunkBytes, 128, 1024))]
		if err := l.conn.SetReadTimeout(f.cfg.Timeout); err != nil {
			return nil, err
		}
		if _, err := io.ReadFull(l.conn, body[at:]); err != nil {
			return nil, err
		}
	}
	return body, nil
}
