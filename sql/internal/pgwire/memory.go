package pgwire

import (
	"bufio"
	"encoding/binary"
	"io"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/moldau/moldau/sql/internal/pgwire/pgtoken"
)

const (
	// smallBytesMax is the size up to which a message is always read. A client must be able to close what it holds.
	smallBytesMax = 8 << 10
	// messageCopies is how often the server holds the bytes of a message: as received, as text and as values.
	messageCopies = 3
	// tokenBytes estimates the memory of a token, and treeBytes its share of a statement's trees and plan.
	tokenBytes, treeBytes = 80, 160
	// lengthBytes is the size of the length of a message.
	lengthBytes = 4
)

// charge adds to the memory of the current message. The error is a *service.LimitError.
func (c *conn) charge(bytes int) error {
	err := c.work.Grow(bytes)
	if err == nil {
		c.charged += bytes
	}
	return err
}

// endMessage releases the memory of the current message.
func (c *conn) endMessage() {
	c.work.Release(c.charged)
	c.charged = 0
}

// forget empties a message. The decoder reuses it, so an idle connection would keep its last large text.
func forget(message pgproto3.FrontendMessage) {
	switch m := message.(type) {
	case *pgproto3.Query:
		*m = pgproto3.Query{}
	case *pgproto3.Parse:
		*m = pgproto3.Parse{}
	case *pgproto3.Bind:
		*m = pgproto3.Bind{}
	}
}

// split returns the statements of a text. It charges all tokens, and the trees of the longest statement.
func (c *conn) split(text string) ([]pgtoken.List, error) {
	err := c.charge(tokenBytes * pgtoken.Count(text))
	if err != nil {
		return nil, err
	}
	statements, longest := pgtoken.Split(text), 0
	for _, tokens := range statements {
		longest = max(longest, len(tokens))
	}
	return statements, c.charge(treeBytes * longest)
}

// refusal is the error for a message that was discarded for lack of memory. The connection remains usable.
type refusal struct {
	kind byte
	error
}

// messageReader charges each large message before the decoder allocates it. It never returns bytes of two messages.
type messageReader struct {
	conn  *conn
	input *bufio.Reader
	// kindBytes is the size of the kind that precedes the length. Startup messages have none.
	kindBytes int
	left      int  // the unread bytes of the current message
	timed     bool // the current message has a deadline
}

func (r *messageReader) Read(p []byte) (int, error) {
	if r.left == 0 {
		err := r.begin()
		if err != nil {
			return 0, err
		}
	}
	n, err := r.input.Read(p[:min(len(p), r.left)])
	r.left -= n
	if r.left == 0 && r.timed {
		r.timed = false
		_ = r.conn.socket.SetReadDeadline(time.Time{}) // a closed socket fails the next read
	}
	return n, err
}

// begin admits or discards the next message. It leaves invalid lengths to the decoder.
func (r *messageReader) begin() error {
	header, err := r.input.Peek(r.kindBytes + lengthBytes)
	if err != nil {
		return err
	}
	kind, length := header[0], int(int32(binary.BigEndian.Uint32(header[r.kindBytes:])))
	size := r.kindBytes + max(length, lengthBytes)
	if r.conn.id == 0 || size <= smallBytesMax || length-lengthBytes > messageBytesMax {
		r.left = size // the decoder has lower limits until the client is authenticated
		return nil
	}
	refused := r.conn.charge(messageCopies * size)
	if refused != nil {
		_, err = io.CopyN(io.Discard, r.input, int64(size))
		if err != nil {
			return err
		}
		return &refusal{kind, refused}
	}
	r.left, r.timed = size, true
	return r.conn.socket.SetReadDeadline(r.conn.after(stallTimeout))
}
