package api

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"sync"

	"github.com/moldau/moldau/internal/service"
)

const (
	// idHeader identifies a write. All attempts of the write have the same ID.
	idHeader = "Idempotency-Key"
	// positionHeader is in every response. It names this process, and counts the writes that it has received.
	positionHeader = "Moldau-Writes"
	// retryHeader marks a retry. It has the last position that the page saw before the first attempt.
	retryHeader = "Moldau-Retry-After-Writes"
	// replayHeader marks the stored response of an earlier attempt.
	replayHeader = "Moldau-Replayed"

	rememberedWritesMax = 512
	rememberedBytesMax  = 8 << 10 // of one response
)

var errOutcomeUnknown = httpError{http.StatusConflict, "the console cannot tell whether the previous attempt " +
	"took effect, so it did not repeat it; check the result, and submit again if the change is missing"}

// writeID is the hash of a user, a route and the ID that the user's page has chosen.
type writeID [sha256.Size]byte

// write is an attempt that has reached the console. Other goroutines read it only after done is closed.
type write struct {
	http.ResponseWriter // nil after the attempt
	done                chan struct{}
	status              int
	contentType         string
	body                []byte
	isComplete          bool // whether body is the whole response
}

func (w *write) WriteHeader(status int) {
	w.status = status
	w.ResponseWriter.WriteHeader(status)
}

func (w *write) Write(data []byte) (int, error) {
	w.body = append(w.body, data[:min(len(data), rememberedBytesMax+1-len(w.body))]...)
	return w.ResponseWriter.Write(data)
}

// Unwrap supports http.ResponseController.
func (w *write) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// repeats applies each write once, however often a browser sends it. It remembers the latest writes. Forgetting
// one is safe, because a retry that may belong to a forgotten write or to another process is rejected.
type repeats struct {
	process int64 // the start time

	mu       sync.Mutex
	received int64
	order    [rememberedWritesMax]writeID // a ring
	writes   map[writeID]*write
}

func (p *repeats) serve(w http.ResponseWriter, r *http.Request, next http.Handler) {
	p.mu.Lock()
	w.Header().Set(positionHeader, fmt.Sprintf("%d.%d", p.process, p.received))
	p.mu.Unlock()
	if r.Method == http.MethodGet || r.Header.Get(idHeader) == "" {
		next.ServeHTTP(w, r)
		return
	}
	attempt, isFirst := p.admit(idOf(r), r.Header.Get(retryHeader))
	switch {
	case attempt == nil:
		reply(w, nil, errOutcomeUnknown)
	case isFirst:
		attempt.run(w, r, next)
	default:
		attempt.replay(w, r)
	}
}

func idOf(r *http.Request) writeID {
	user := callerName(r.Context())
	if user == anonymous { // only the cluster knows the name in a token
		user = service.CallerOf(r.Context()).Authorization()
	}
	return sha256.Sum256(fmt.Appendf(nil, "%q %s %q %q", user, r.Method, r.URL.RequestURI(), r.Header.Get(idHeader)))
}

// admit returns the first attempt of a write, or nil if that attempt may have been forgotten.
func (p *repeats) admit(id writeID, retryAfter string) (attempt *write, isFirst bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	attempt = p.writes[id]
	if attempt != nil {
		return attempt, false
	}
	if retryAfter != "" {
		var process, received int64
		_, err := fmt.Sscanf(retryAfter, "%d.%d", &process, &received)
		if err != nil || process != p.process || p.received-received > rememberedWritesMax {
			return nil, false
		}
	}
	slot := &p.order[p.received%rememberedWritesMax]
	delete(p.writes, *slot)
	attempt = &write{done: make(chan struct{}), status: http.StatusOK}
	*slot, p.writes[id] = id, attempt
	p.received++
	return attempt, true
}

func (w *write) run(to http.ResponseWriter, r *http.Request, next http.Handler) {
	w.ResponseWriter = to
	defer func() {
		w.ResponseWriter = nil
		close(w.done)
	}()
	next.ServeHTTP(w, r)
	w.contentType = to.Header().Get("Content-Type")
	// The error of a request that its client has abandoned does not say whether the change took effect.
	isCutOff := r.Context().Err() != nil && w.status >= http.StatusBadRequest
	w.isComplete = len(w.body) <= rememberedBytesMax && !isCutOff
}

func (w *write) replay(to http.ResponseWriter, r *http.Request) {
	select {
	case <-w.done:
	case <-r.Context().Done():
		return
	}
	if !w.isComplete {
		reply(to, nil, errOutcomeUnknown)
		return
	}
	to.Header().Set("Content-Type", w.contentType)
	to.Header().Set(replayHeader, "true")
	to.WriteHeader(w.status)
	_, _ = to.Write(w.body) // fails only if the client has disconnected
}
