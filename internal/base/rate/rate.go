// Package rate limits the bandwidth of background work. Client quotas use broker/policy/quota instead.
package rate

import (
	"sync"
	"time"

	"github.com/moldau/moldau/clock"
)

const (
	// slack is how far callers may run ahead of the rate, which avoids a timer for each small transfer.
	slack = 10 * time.Millisecond
	// delayMax is the longest wait before the rate is read again.
	delayMax = 200 * time.Millisecond
)

// Limiter lets a transfer start when all earlier transfers have been paid for. It counts bytes and not
// time, so a new rate also applies to callers that are waiting. Idle time earns no credit. A rate below
// one byte per second counts as one.
//
// The zero value is ready to use, and all methods may be called concurrently.
type Limiter struct {
	mu       sync.Mutex
	reserved Ticket  // the sum of all reservations
	debt     float64 // the reserved bytes that were not paid for at the time at
	at       clock.Mono
}

// Ticket is a caller's position in the queue: the number of bytes that were reserved before it.
type Ticket int64

// Wait reserves bytes and waits for their turn. It returns false if stop interrupts the wait.
func (l *Limiter) Wait(c clock.Clock, stop <-chan struct{}, bytes int64, perSecond func() float64) bool {
	ticket, delay := l.Reserve(c.Mono(), perSecond(), bytes)
	for delay > 0 {
		if !c.Sleep(delay, stop) {
			return false
		}
		delay = l.Delay(c.Mono(), perSecond(), ticket)
	}
	return true
}

// Reserve queues a transfer for a caller that does its own waiting. It also returns the first Delay.
func (l *Limiter) Reserve(now clock.Mono, perSecond float64, bytes int64) (Ticket, time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	ticket := l.reserved
	delay := l.delay(now, perSecond, ticket)
	l.reserved += Ticket(bytes)
	l.debt += float64(bytes)
	return ticket, delay
}

// Delay returns zero if a transfer may start, or else how long to wait before calling Delay again.
func (l *Limiter) Delay(now clock.Mono, perSecond float64, ticket Ticket) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.delay(now, perSecond, ticket)
}

func (l *Limiter) delay(now clock.Mono, perSecond float64, ticket Ticket) time.Duration {
	perSecond = max(perSecond, 1)
	if now > l.at {
		l.debt = max(0, l.debt-now.Sub(l.at).Seconds()*perSecond)
		l.at = now
	}
	seconds := (l.debt - float64(l.reserved-ticket)) / perSecond
	if seconds <= slack.Seconds() {
		return 0
	}
	// Waking early keeps a late timer from turning into idle time, which would lower the rate.
	return time.Duration(min(seconds-slack.Seconds()/2, delayMax.Seconds()) * float64(time.Second))
}
