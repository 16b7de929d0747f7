package service

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/moldau/moldau/internal/base/timeout"
)

const (
	// freeBytes is the memory that a request or a step may use without a charge. Small requests must be served
	// while large ones fill the budget.
	freeBytes = 256 << 10
	// stepWaitMax is how long a request waits for the memory of a step.
	stepWaitMax = 5 * time.Second
)

// LimitError rejects a request that exceeds a limit. After status 503 from Charge or Step, the response already has
// the header Retry-After.
type LimitError struct {
	Status  int
	Message string
	cause   error
}

func (e *LimitError) Error() string { return e.Message }

// Unwrap returns an *http.MaxBytesError if the body is too large, and otherwise nil.
func (e *LimitError) Unwrap() error { return e.cause }

// StatusOf returns the status of a *LimitError, and otherwise the fallback.
func StatusOf(err error, fallback int) int {
	limit, isLimit := errors.AsType[*LimitError](err)
	if !isLimit {
		return fallback
	}
	return limit.Status
}

// requestMemory is the part of Host.Memory that one request holds. Only the handler's goroutine uses it.
type requestMemory struct {
	host     *Host
	response http.ResponseWriter
	held     *Reservation
	// bodyBytes is the size of a large body whose reading has been admitted, or 0.
	bodyBytes int64
	// prepaid is the part of held that later charges use first.
	prepaid int
}

type requestMemoryKey struct{}

// withMemory returns the context of a request, and the memory that the caller must release after the request.
func (h *Host) withMemory(ctx context.Context, w http.ResponseWriter) (context.Context, *requestMemory) {
	m := &requestMemory{host: h, response: w, held: h.Reserve()}
	return context.WithValue(ctx, requestMemoryKey{}, m), m
}

// memoryOf returns nil if no Host serves the request.
func memoryOf(ctx context.Context) *requestMemory {
	m, _ := ctx.Value(requestMemoryKey{}).(*requestMemory)
	return m
}

func (m *requestMemory) release() {
	m.held.Release(m.held.Bytes())
	m.prepaid = 0
}

// KeepMemory passes the memory of a request to work that continues after it. Only the handler's goroutine may call
// KeepMemory, and the work must call release.
func KeepMemory(ctx context.Context) (release func()) {
	m := memoryOf(ctx)
	if m == nil {
		return func() {}
	}
	kept := m.held
	m.held, m.prepaid = m.host.Reserve(), 0
	return func() { kept.Release(kept.Bytes()) }
}

// admitBody reserves the memory for a large body, or all that an earlier attempt of the request has needed.
func (m *requestMemory) admitBody(bodyBytes int64) error {
	bytes := max(bodyCopies*int(bodyBytes), m.host.rejections.needed(bodyBytes, m.host.Clock.Mono()))
	err := m.held.Grow(bytes)
	if err == nil {
		m.bodyBytes, m.prepaid = bodyBytes, bytes
	}
	return m.advise(err)
}

func (m *requestMemory) advise(err error) error {
	AdviseRetry(m.response, err)
	return err
}

// AdviseRetry sets the header Retry-After if an error reports that the memory is in use.
func AdviseRetry(w http.ResponseWriter, err error) {
	if StatusOf(err, 0) == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", "1")
	}
}

// Charge adds to the memory that a request holds until it ends. It never waits, because requests that already hold
// memory could wait for each other. The error is a *LimitError. Only the handler's goroutine may call Charge.
func Charge(ctx context.Context, bytes int) error {
	m := memoryOf(ctx)
	if m == nil {
		return nil
	}
	paid := min(bytes, m.prepaid)
	err := m.held.Grow(bytes - paid)
	if err == nil {
		m.prepaid -= paid
	}
	if m.bodyBytes > 0 && StatusOf(err, 0) == http.StatusServiceUnavailable {
		m.host.rejections.note(m.bodyBytes, m.held.Bytes()+bytes-paid, m.host.Clock.Mono())
	}
	return m.advise(err)
}

// Step runs a computation of a request that needs much memory for a short time. It waits a few seconds for that
// memory, and then returns a *LimitError. The function must neither call Step nor wait for other work.
func Step(ctx context.Context, bytes int, compute func() error) error {
	m := memoryOf(ctx)
	if m == nil || bytes <= freeBytes {
		return compute()
	}
	ctx, cancel := timeout.Context(ctx, m.host.Clock, stepWaitMax)
	release, err := m.host.Memory.Acquire(ctx, bytes)
	cancel()
	if err != nil {
		return m.advise(errBusy())
	}
	defer release()
	return compute()
}
