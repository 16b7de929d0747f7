package blob

import (
	"hash"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
)

// Attach makes parts the body of a request. A transport may still read a body after the response has
// arrived, so the caller must call release before it reuses the parts.
func Attach(req *http.Request, parts [][]byte) (release func()) {
	l := &loan{}
	parts = slices.Clone(parts)
	for _, p := range parts {
		req.ContentLength += int64(len(p))
	}
	if req.ContentLength > 0 {
		open := func() io.ReadCloser { return io.NopCloser(&body{l, slices.Clone(parts)}) }
		req.Body = open()
		req.GetBody = func() (io.ReadCloser, error) { return open(), nil }
	}
	return l.end
}

// loan is the permission to read a caller's memory.
type loan struct {
	mu    sync.Mutex
	ended bool
}

func (l *loan) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ended = true
}

type body struct {
	loan  *loan
	parts net.Buffers
}

func (b *body) Read(p []byte) (int, error) {
	b.loan.mu.Lock()
	defer b.loan.mu.Unlock()
	if b.loan.ended && len(b.parts) > 0 {
		return 0, io.ErrClosedPipe
	}
	return b.parts.Read(p)
}

// Digest returns the hash of the concatenation of parts.
func Digest(h hash.Hash, parts ...[]byte) []byte {
	for _, p := range parts {
		h.Write(p)
	}
	return h.Sum(nil)
}

// Discard closes a response. It reads a short rest first, so that the connection can be reused.
func Discard(resp *http.Response) {
	_, _ = io.CopyN(io.Discard, resp.Body, 4096) // an error only costs the connection
	resp.Body.Close()
}
