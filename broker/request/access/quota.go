package access

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/policy/quota"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/clock"
)

// Quotas limit the resources that a client uses on this broker per second. A client that exceeds
// its quota gets an immediate response with a throttle time. The broker does not read from the
// connection during that time (KIP-219).

const (
	// quotaBurst is how much unused quota a client can accumulate, expressed as time at the quota's
	// rate.
	quotaBurst = time.Second
	// throttleMax is the maximum throttle time for the request quota and for throttling by the
	// controller. As in Kafka, it does not apply to the produce quota.
	throttleMax = 10 * time.Second
	// fetchPauseMax is the maximum throttle time of one fetch, so that a consumer's requests do not
	// time out. A consumer that must wait longer gets empty responses until then, as in Kafka.
	fetchPauseMax = 5 * time.Second
	// fetchShareMin is the minimum size of a fetch when the quota is exhausted, expressed as time
	// at the quota's rate. Each connection can exceed the quota by this amount.
	fetchShareMin = 200 * time.Millisecond
)

// Quotas tracks the clients' usage. It is safe for concurrent use.
type Quotas struct {
	clock  clock.Clock
	image  func() *metaimage.Image
	limits atomic.Pointer[quota.Limits]

	mu       sync.Mutex
	accounts quota.Accounts
}

// NewQuotas returns a Quotas that enforces the limits in the current image.
func NewQuotas(clk clock.Clock, image func() *metaimage.Image) *Quotas {
	return &Quotas{clock: clk, image: image, accounts: quota.NewAccounts(quotaBurst)}
}

// LimitsOf returns the quotas in an image and caches the result.
func (q *Quotas) LimitsOf(img *metaimage.Image) *quota.Limits {
	known := q.limits.Load()
	l := known.At(img)
	if l != known {
		q.limits.Store(l)
	}
	return l
}

// AddressRate returns the connection creation quota of an address in connections per second, or 0
// if there is none.
func (q *Quotas) AddressRate(img *metaimage.Image, host string) float64 {
	rate, _ := q.LimitsOf(img).Address(host)
	return rate
}

// charge records a client's usage and returns its throttle time.
func (q *Quotas) charge(limits *quota.Limits, key string, by quota.Payer, amount float64, now clock.Mono) time.Duration {
	limit, who, ok := limits.Find(key, by)
	if !ok || limit <= 0 || amount <= 0 {
		return 0
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	wait := q.accounts.Take(who, amount, limit, now)
	if key == quota.Request {
		wait = min(wait, throttleMax)
	}
	return wait
}

// FetchTurn is the time at which a connection may receive records again. Connections that share a
// quota take turns in the order in which they used it.
type FetchTurn struct {
	of quota.Account
	at clock.Mono
}

// untilTurn returns how long a connection must wait for records. A connection that is new to an
// account waits until the account's debt is paid, so reconnecting does not bypass a quota.
func (q *Quotas) untilTurn(turn *FetchTurn, who quota.Account, now clock.Mono) time.Duration {
	if turn.of != who {
		q.mu.Lock()
		*turn = FetchTurn{who, now.Add(q.accounts.Debt(who, now))}
		q.mu.Unlock()
	}
	return turn.at.Sub(now)
}

// fetchAllowance returns the number of bytes that a fetch may return, which is the unused part of
// its quota.
func (q *Quotas) fetchAllowance(who quota.Account, limit float64, now clock.Mono) float64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return limit * max(q.accounts.Credit(who, now), fetchShareMin).Seconds()
}

// AdmitFetch limits a fetch to its allowance. One batch is always allowed. It reports whether the fetch
// arrived before its turn. Such a fetch gets an immediate response without records.
func (q *Quotas) AdmitFetch(p Payer, turn *FetchTurn, maxBytes *int32) (early bool) {
	limit, who, ok := p.find(quota.Fetch)
	if !ok {
		return false
	}
	now := q.clock.Mono()
	*maxBytes = int32(min(float64(*maxBytes), q.fetchAllowance(who, limit, now)))
	return q.untilTurn(turn, who, now) >= time.Millisecond
}

// LimitShareFetch limits the size of a share fetch to its allowance.
func (q *Quotas) LimitShareFetch(p Payer, maxBytes int) int {
	limit, who, ok := p.find(quota.Fetch)
	if !ok {
		return maxBytes
	}
	return int(min(float64(maxBytes), max(1, q.fetchAllowance(who, limit, q.clock.Mono()))))
}

// PayFetch charges a client for a fetch response and returns the throttle time. early is the result of
// AdmitFetch.
func (q *Quotas) PayFetch(p Payer, turn *FetchTurn, early bool, bytes int64) (throttleMillis int32) {
	if _, _, ok := p.find(quota.Fetch); !ok {
		return 0
	}
	now := q.clock.Mono()
	if !early {
		turn.at = now.Add(q.charge(p.limits, quota.Fetch, p.who(), float64(bytes), now))
	}
	wait := min(turn.at.Sub(now), fetchPauseMax)
	if early { // the turn may have come since AdmitFetch, but the client must learn why it has no records
		wait = max(wait, time.Millisecond)
	}
	return q.pause(p, quota.Fetch, wait)
}

// Payer identifies the client that a request is charged to. It must be built before the request's
// memory is released.
type Payer struct {
	limits *quota.Limits // nil if the request is not charged
	conn   *server.Conn
	client string
}

// Charged reports whether the request counts against quotas.
func (p Payer) Charged() bool { return p.limits != nil }

func (p Payer) who() quota.Payer {
	return quota.Payer{User: p.conn.Principal.Name, ClientID: p.client}
}

// find returns the payer's quota of the given type.
func (p Payer) find(key string) (limit float64, who quota.Account, ok bool) {
	if p.limits == nil {
		return 0, who, false
	}
	limit, who, ok = p.limits.Find(key, p.who())
	return limit, who, ok && limit > 0
}

// PayerOf returns the client that a request is charged to.
func (q *Quotas) PayerOf(req *server.Request) Payer {
	limits := q.LimitsOf(q.image())
	if limits.None() || req.Conn.Trusted || betweenBrokers(req) {
		return Payer{}
	}
	return Payer{limits: limits, conn: req.Conn, client: string(req.ClientID)}
}

// betweenBrokers reports whether req is a transaction or share state request that brokers send to each other.
// These requests are exempt from quotas, because a default quota would otherwise throttle the
// transactions of all clients.
func betweenBrokers(req *server.Request) bool {
	if req.Key >= int16(kmsg.InitializeShareGroupState) && req.Key <= int16(kmsg.ReadShareGroupStateSummary) {
		return true
	}
	return req.Key == int16(kmsg.WriteTxnMarkers) || req.Key == int16(kmsg.AddPartitionsToTxn) && req.Version >= 4
}

// Pay charges a client and throttles it if it exceeds its quota. It returns the throttle time for
// the response.
func (q *Quotas) Pay(p Payer, key string, amount float64) (throttleMillis int32) {
	if p.limits == nil {
		return 0
	}
	return q.pause(p, key, q.charge(p.limits, key, p.who(), amount, q.clock.Mono()))
}

// pause stops reading from a client for the given time, or until its quota changes.
func (q *Quotas) pause(p Payer, key string, wait time.Duration) (throttleMillis int32) {
	if wait < time.Millisecond {
		return 0
	}
	_, debtor, _ := p.find(key)
	p.conn.Mute(wait, func() bool {
		_, now, _ := q.LimitsOf(q.image()).Find(key, p.who())
		return now != debtor
	})
	return int32(min(wait.Milliseconds(), math.MaxInt32))
}

// Worked returns the time that the broker has spent on a request so far. It does not read the clock
// if the request is not charged.
func (p Payer) Worked(req *server.Request) time.Duration {
	if p.limits == nil {
		return 0
	}
	return req.Worked()
}

// PayTime charges a client for the time spent on its request. begun is an earlier result of worked.
func (q *Quotas) PayTime(p Payer, req *server.Request, begun time.Duration) (throttleMillis int32) {
	return q.Pay(p, quota.Request, 100*(p.Worked(req)-begun).Seconds())
}

// RaiseThrottle sets the throttle time of a response, unless the response already has a longer one.
func RaiseThrottle(resp kmsg.Response, wait int32) {
	if wait <= throttleOf(resp) {
		return
	}
	if t, ok := resp.(kmsg.SetThrottleResponse); ok {
		t.SetThrottle(wait)
	}
}

// throttleOf returns the throttle time of a response.
func throttleOf(resp kmsg.Response) int32 {
	if t, ok := resp.(kmsg.ThrottleResponse); ok {
		wait, _ := t.Throttle()
		return wait
	}
	return 0
}

// ApplyThrottle mutes a connection for the throttle time in the controller's response.
func ApplyThrottle(c *server.Conn, resp kmsg.Response) {
	if wait := throttleOf(resp); wait > 0 {
		c.Mute(min(time.Duration(wait)*time.Millisecond, throttleMax), nil)
	}
}
