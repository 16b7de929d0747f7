package service

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/moldau/moldau/internal/base/budget"
	"github.com/moldau/moldau/internal/base/timeout"
)

const (
	// freeBytes is the memory that a request or a step may use without a charge. Small requests must be served
	// while large ones fill the budget.
	freeBytes = 256 << 10
	// stepWaitMax is how long a request waits for the memory of a step.
	stepWaitMax = 5 * time.Second
)

// LimitError rejects a request that exceeds a limit. With status 503, the response already has the header
// Retry-After.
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
	bytes    int
	account  *budget.Account // nil while bytes is at most freeBytes
}

type requestMemoryKey struct{}

// withMemory returns the context of a request, and the memory that the caller must release after the request.
func (h *Host) withMemory(ctx context.Context, w http.ResponseWriter) (context.Context, *requestMemory) {
	m := &requestMemory{host: h, response: w}
	return context.WithValue(ctx, requestMemoryKey{}, m), m
}

// memoryOf returns nil if no Host serves the request.
func memoryOf(ctx context.Context) *requestMemory {
	m, _ := ctx.Value(requestMemoryKey{}).(*requestMemory)
	return m
}

func (m *requestMemory) release() {
	if m.account != nil {
		m.account.Close()
	}
	m.account = nil
	m.bytes = 0
}

func (m *requestMemory) busy() error {
	m.response.Header().Set("Retry-After", "1")
	const message = "other work is using the memory of the service: try again later"
	return &LimitError{Status: http.StatusServiceUnavailable, Message: message}
}

// Charge adds to the memory that a request holds until it ends. It never waits, because requests that already hold
// memory could wait for each other. The error is a *LimitError. Only the handler's goroutine may call Charge.
func Charge(ctx context.Context, bytes int) error {
	m := memoryOf(ctx)
	if m == nil {
		return nil
	}
	m.bytes += bytes
	if m.bytes <= freeBytes {
		return nil
	}
	if m.account == nil {
		m.account = m.host.Memory.Open(budget.Buffers)
	}
	if m.account.Need(m.bytes) == nil {
		return nil
	}
	total := m.host.Memory.Total()
	if m.bytes <= total {
		return m.busy()
	}
	const format = "the request needs more than the %d MiB of memory that the service has for requests: make it " +
		"smaller, or raise the memory limit (moldau.service.memory.bytes for a service of a node, or else GOMEMLIMIT)"
	return &LimitError{Status: http.StatusRequestEntityTooLarge, Message: fmt.Sprintf(format, total>>20)}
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
		return m.busy()
	}
	defer release()
	return compute()
}
