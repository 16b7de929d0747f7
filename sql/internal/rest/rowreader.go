package rest

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/internal/service"
)

const (
	// A row that is longer than pieceBytes must grow by that much in each pieceTimeout, because it holds memory.
	pieceBytes, pieceTimeout = 16 << 10, 30 * time.Second
	// rowCopies is how often the server holds the bytes of a row while it converts the row.
	rowCopies = 5
	// pendingBytesMax is the size of the unacknowledged rows at which a stream stops reading.
	pendingBytesMax = 8 << 20
)

// rowReader reads the lines of /inserts-stream, and charges the current line and the unacknowledged rows.
type rowReader struct {
	input      *bufio.Reader
	controller *http.ResponseController
	memory     *service.Reservation
	charged    int // for the current line

	pending atomic.Int64  // the bytes of the unacknowledged rows
	shrunk  chan struct{} // signals that pending has fallen
}

func newRowReader(r *http.Request, controller *http.ResponseController, memory *service.Reservation) *rowReader {
	return &rowReader{
		input: bufio.NewReaderSize(r.Body, pieceBytes), controller: controller, memory: memory,
		shrunk: make(chan struct{}, 1),
	}
}

// next returns a line that is valid until the next call, or io.EOF.
func (r *rowReader) next(ctx context.Context) ([]byte, error) {
	r.release()
	line, err := r.read(ctx)
	if err != nil {
		return nil, err
	}
	return line, r.charge(ctx, service.DecodedBytes(line))
}

func (r *rowReader) read(ctx context.Context) ([]byte, error) {
	var pieces [][]byte
	for {
		piece, readErr := r.input.ReadSlice('\n')
		size := len(pieces)*pieceBytes + len(piece)
		if size > bodyBytesMax {
			return nil, fmt.Errorf("it is larger than %d MiB", bodyBytesMax>>20)
		}
		err := r.charge(ctx, rowCopies*len(piece))
		switch {
		case err != nil:
			return nil, err
		case errors.Is(readErr, bufio.ErrBufferFull):
			pieces = append(pieces, bytes.Clone(piece))
			err = r.readUntil(ctx, time.Now().Add(pieceTimeout))
			if err != nil {
				return nil, err
			}
		case readErr != nil && (readErr != io.EOF || size == 0):
			return nil, readErr
		case pieces == nil:
			return piece, nil
		default:
			return bytes.Join(append(pieces, piece), nil), r.readUntil(ctx, time.Time{})
		}
	}
}

// readUntil sets the deadline for reads. It fails if it may have replaced the deadline that interrupts the stream.
func (r *rowReader) readUntil(ctx context.Context, deadline time.Time) error {
	_ = r.controller.SetReadDeadline(deadline) // the next read reports a closed connection
	return ctx.Err()
}

// charge adds to the memory of the current line. It fails only if the stream has no rows to wait for.
func (r *rowReader) charge(ctx context.Context, bytes int) error {
	for {
		pending := r.pending.Load()
		if pending < pendingBytesMax {
			err := r.memory.Grow(bytes)
			if err == nil {
				r.charged += bytes
			}
			if err == nil || pending == 0 {
				return err
			}
		}
		select {
		case <-r.shrunk:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// keep holds the memory of the current line's record until the caller calls the result, which does not block.
func (r *rowReader) keep(line []byte) (acknowledged func()) {
	bytes := len(line)
	r.charged -= bytes
	r.pending.Add(int64(bytes))
	return func() {
		r.memory.Release(bytes)
		r.pending.Add(-int64(bytes))
		select {
		case r.shrunk <- struct{}{}:
		default:
		}
	}
}

// release returns the memory of the current line.
func (r *rowReader) release() {
	r.memory.Release(r.charged)
	r.charged = 0
}
