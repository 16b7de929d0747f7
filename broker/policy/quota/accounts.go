package quota

import (
	"cmp"
	"slices"
	"time"

	"github.com/moldau/moldau/clock"
)

// accountsMax is the maximum number of tracked clients. Clients within their quota are evicted
// first.
const accountsMax = 10_000

// Accounts tracks, for each client, the time until which its past usage is covered by its quota. It
// is not safe for concurrent use.
type Accounts struct {
	burst time.Duration
	paid  map[Account]clock.Mono
}

// NewAccounts returns empty accounts. A client that has been idle for burst may use the quota of
// that whole period immediately.
func NewAccounts(burst time.Duration) Accounts {
	return Accounts{burst: burst, paid: map[Account]clock.Mono{}}
}

// Take records an amount of usage, and returns how long the client must be throttled.
func (a *Accounts) Take(account Account, amount, limit float64, now clock.Mono) time.Duration {
	if len(a.paid) >= accountsMax {
		a.forget(now)
	}
	var b Bucket
	b.paid, b.used = a.paid[account]
	wait := b.Take(amount, limit, a.burst, now)
	a.paid[account] = b.paid
	return wait
}

// Bucket is a single account. The zero value has its whole burst available.
type Bucket struct {
	paid clock.Mono
	used bool
}

// Take records an amount of usage, and returns the debt. Usage of up to burst times limit is free
// after an idle period.
func (b *Bucket) Take(amount, limit float64, burst time.Duration, now clock.Mono) time.Duration {
	cost := time.Duration(min(amount/limit, costSecondsMax) * float64(time.Second))
	if rested := now.Add(-burst); !b.used || b.paid < rested {
		b.paid = rested
	}
	b.paid, b.used = min(b.paid, now.Add(debtMax)).Add(cost), true
	return b.Debt(now)
}

// Debt returns the time until the past usage is covered.
func (b *Bucket) Debt(now clock.Mono) time.Duration {
	if !b.used {
		return 0
	}
	return max(b.paid.Sub(now), 0)
}

// debtMax limits the throttle time that a request inherits from earlier requests. Otherwise,
// clients that reconnect instead of waiting would accumulate hours of it for the clients that do
// wait.
const debtMax = 5 * time.Minute

// costSecondsMax limits the cost of one request, to prevent overflow.
const costSecondsMax = 1e6

// Debt returns the remaining throttle time of an account.
func (a *Accounts) Debt(account Account, now clock.Mono) time.Duration {
	return max(a.paid[account].Sub(now), 0)
}

// Credit returns how long an account has left its quota unused, up to the burst.
func (a *Accounts) Credit(account Account, now clock.Mono) time.Duration {
	paid, known := a.paid[account]
	if !known {
		return a.burst
	}
	return min(max(now.Sub(paid), 0), a.burst)
}

// forget removes the accounts that have no debt. If all have debt, it removes the half with the
// least.
func (a *Accounts) forget(now clock.Mono) {
	for account, paid := range a.paid { //det:ok each entry is independent
		if paid <= now {
			delete(a.paid, account)
		}
	}
	if len(a.paid) < accountsMax {
		return
	}
	var all []clock.Mono
	for _, paid := range a.paid { //det:ok sorted below
		all = append(all, paid)
	}
	slices.SortFunc(all, cmp.Compare[clock.Mono])
	for account, paid := range a.paid { //det:ok each entry is independent
		if paid <= all[len(all)/2] {
			delete(a.paid, account)
		}
	}
}
