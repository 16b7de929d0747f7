package server

import (
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/storage/buffer"
)

// Request is one request on a connection. The Handler may use it until it has responded or called
// Release. After that, only slices taken from Frame remain valid.
type Request struct {
	Conn          *Conn
	Key           int16
	Version       int16
	CorrelationID int32
	// ClientID is the client ID from the header, or empty if it is null. It aliases Frame.
	ClientID []byte
	// Body is the request after its header. It aliases Frame.
	Body  []byte
	Frame *buffer.Frame
	// Flexible is set if the version uses compact types and tagged fields.
	Flexible bool
	// Last, if the handler sets it, closes the connection after the response.
	Last bool

	turn  bool
	times times
}

// EndTurn releases the request's turn (see Handler.LimitsConcurrency), which Metadata and the describe
// requests hold. A handler calls it before it blocks. It may be called more than once.
func (r *Request) EndTurn() {
	if r.turn {
		r.turn = false
		r.Conn.srv.turns.giveBack()
	}
}

// WithoutTurn calls wait, which may block. Other requests may use the request's turn until wait
// returns.
func (r *Request) WithoutTurn(wait func()) {
	defer r.Waited(r.Now())
	had := r.turn
	r.EndTurn()
	wait()
	r.turn = had && r.Conn.srv.turns.take(r.Conn.closed, len(r.Body))
}

// Release frees the request's memory, except for slices taken from Frame. A handler calls it before
// a long wait, so that waiting clients do not hold memory that other requests need. Body, ClientID,
// Frame and everything that aliases them are invalid afterwards.
func (r *Request) Release() {
	if r.Frame != nil {
		r.Frame.Release()
		r.Frame, r.Body, r.ClientID = nil, nil, nil
	}
}

// carriesRecords reports whether the request belongs to the steady flow of records. Only those are
// overwritten by the connection's next request, because their handlers keep no reference to them.
func (r *Request) carriesRecords() bool {
	return r.Key == keyProduce || r.Key == int16(kmsg.Fetch) || r.Key == keyDurableReport
}

// headerError reports a malformed request header. It closes the connection.
type headerError struct{ text string }

func (e headerError) Error() string { return e.text }

// keyTable holds the first flexible version of each API key.
type keyTable struct {
	flexibleFrom [kmsg.MaxKey + 1]int16
	known        [kmsg.MaxKey + 1]bool
}

func newKeyTable() *keyTable {
	t := &keyTable{}
	for key := range t.flexibleFrom {
		t.flexibleFrom[key] = 1<<15 - 1
		req := kmsg.RequestForKey(int16(key))
		if req == nil {
			continue
		}
		t.known[key] = true
		for v := int16(0); v <= req.MaxVersion(); v++ {
			req.SetVersion(v)
			if req.IsFlexible() {
				t.flexibleFrom[key] = v
				break
			}
		}
	}
	return t
}

// flexible reports whether requests with this key and version use compact types.
func (t *keyTable) flexible(key, version int16) bool {
	return key >= 0 && int(key) < len(t.flexibleFrom) && version >= t.flexibleFrom[key]
}

// parseHeader reads a request header (version 1 or 2; protocol guide,
// "Headers"). It allocates nothing.
func (t *keyTable) parseHeader(b []byte, r *Request) error {
	if len(b) < 10 {
		return headerError{fmt.Sprintf("a request of %d bytes is too short for a header", len(b))}
	}
	r.Key = int16(binary.BigEndian.Uint16(b))
	r.Version = int16(binary.BigEndian.Uint16(b[2:]))
	r.CorrelationID = int32(binary.BigEndian.Uint32(b[4:]))
	if r.Key != keyDurableReport && (r.Key < 0 || int(r.Key) >= len(t.known) || !t.known[r.Key]) {
		return headerError{fmt.Sprintf("unknown API key %d", r.Key)}
	}
	idLen := int(int16(binary.BigEndian.Uint16(b[8:])))
	b = b[10:]
	if idLen > len(b) {
		return headerError{fmt.Sprintf("client id of %d bytes exceeds the %d bytes left in the request", idLen, len(b))}
	}
	r.ClientID = nil
	if idLen > 0 {
		r.ClientID, b = b[:idLen], b[idLen:]
	}
	if r.Flexible = t.flexible(r.Key, r.Version); r.Flexible {
		var err error
		if b, err = skipTags(b); err != nil {
			return err
		}
	}
	r.Body = b
	return nil
}

// headerTagsMax is the maximum number of tagged fields in a request header.
const headerTagsMax = 64

func skipTags(b []byte) ([]byte, error) {
	count, n := binary.Uvarint(b)
	if n <= 0 || count > headerTagsMax {
		return nil, headerError{"malformed tagged fields in a request header"}
	}
	b = b[n:]
	for range count {
		_, n := binary.Uvarint(b)
		if n <= 0 {
			return nil, headerError{"malformed tag in a request header"}
		}
		size, m := binary.Uvarint(b[n:])
		if m <= 0 || size > uint64(len(b)-n-m) {
			return nil, headerError{"malformed tag length in a request header"}
		}
		b = b[n+m+int(size):]
	}
	return b, nil
}
