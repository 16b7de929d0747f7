// Package published holds the current metadata image of a process in an atomic pointer that only
// moves forward. A reader loads the image once per request or loop iteration and passes it along,
// because two loads may return different images.
//
// The package keeps no history and delivers no deltas. A subscriber keeps the last image that it
// processed and calls Image.Since on the new one.
package published

import (
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/simhook/yield"
)

// Holder holds the current image. It is safe for concurrent use.
type Holder struct {
	current atomic.Pointer[metaimage.Image]

	mu   sync.Mutex // guards publication and subs
	subs []*Subscription
}

// New returns a holder for img, which must not be nil.
func New(img *metaimage.Image) *Holder {
	h := &Holder{}
	h.current.Store(img)
	return h
}

// Load returns the current image, which is never nil.
func (h *Holder) Load() *metaimage.Image {
	yield.Point()
	return h.current.Load()
}

// Publish makes img the current image and wakes the subscribers, if img is newer than the current
// image. It reports whether it did.
func (h *Holder) Publish(img *metaimage.Image) bool {
	yield.Point()
	h.mu.Lock()
	defer h.mu.Unlock()
	if img.Offset() <= h.current.Load().Offset() {
		return false
	}
	h.current.Store(img)
	for _, s := range h.subs {
		s.signal()
	}
	return true
}

// Subscribe returns a subscription whose channel is initially ready, so that the subscriber starts
// with the current image.
func (h *Holder) Subscribe() *Subscription {
	s := &Subscription{holder: h, wake: make(chan struct{}, 1)}
	s.signal()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.subs = append(h.subs, s)
	return s
}

// Subscription wakes its owner after each publication. Several publications may be coalesced into
// one signal.
type Subscription struct {
	holder *Holder
	wake   chan struct{} // capacity 1
}

// Wake returns a channel that is signaled when a newer image may be available.
func (s *Subscription) Wake() <-chan struct{} { return s.wake }

// Close ends the subscription. The channel is not closed.
func (s *Subscription) Close() {
	h := s.holder
	h.mu.Lock()
	defer h.mu.Unlock()
	for i, other := range h.subs {
		if other == s {
			h.subs = append(h.subs[:i:i], h.subs[i+1:]...)
			return
		}
	}
}

func (s *Subscription) signal() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}
