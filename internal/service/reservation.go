package service

import (
	"fmt"
	"net/http"
	"sync"

	"github.com/moldau/moldau/internal/base/budget"
)

// Reservation is the memory that a request, a stream or a connection holds. A handler whose memory only grows uses
// Charge instead. A Reservation is safe for concurrent use.
type Reservation struct {
	budget *budget.Budget

	mu      sync.Mutex
	bytes   int
	account *budget.Account // nil while bytes is at most freeBytes
}

// Reserve returns an empty Reservation. The caller must release all bytes that it adds.
func (h *Host) Reserve() *Reservation { return &Reservation{budget: h.Memory} }

// Grow adds memory. It never waits, because users that already hold memory could wait for each other. After an error,
// which is a *LimitError, it has added nothing.
func (r *Reservation) Grow(bytes int) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	wanted := r.bytes + bytes
	if r.set(wanted) {
		return nil
	}
	total := r.budget.Total()
	if wanted <= total {
		return errBusy()
	}
	const format = "the request needs more than the %d MiB of memory that the service has for requests: make it " +
		"smaller, or " + budget.Remedy
	return &LimitError{Status: http.StatusRequestEntityTooLarge, Message: fmt.Sprintf(format, total>>20)}
}

// Release returns memory that Grow has added.
func (r *Reservation) Release(bytes int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.set(r.bytes - bytes)
}

// Bytes returns the memory that the Reservation holds.
func (r *Reservation) Bytes() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.bytes
}

// set fails only for more bytes than before.
func (r *Reservation) set(bytes int) (ok bool) {
	if bytes > freeBytes && r.account == nil {
		r.account = r.budget.Open(budget.Buffers)
	}
	ok = bytes <= freeBytes || r.account.Need(bytes) == nil
	if ok {
		r.bytes = bytes
	}
	if r.bytes <= freeBytes && r.account != nil {
		r.account.Close()
		r.account = nil
	}
	return ok
}

func errBusy() error {
	const message = "other work is using the memory of the service: try again later"
	return &LimitError{Status: http.StatusServiceUnavailable, Message: message}
}
