package txn

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// TestUnusedIDsExpire checks that a transactional ID that is unused for
// transactional.id.expiration.ms is removed from memory and from the log. An ID with an open
// transaction does not expire, and no ID expires while the clock may be skewed.
func TestUnusedIDsExpire(t *testing.T) {
	a := newDriver(t, 10)
	known := func() bool {
		r := a.request(&kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"x"}}).(*kmsg.DescribeTransactionsResponse)
		return kafka.ErrorCode(r.TransactionStates[0].ErrorCode) == kafka.ErrNone
	}
	pass := func(d time.Duration) {
		a.world.t.Wall, a.world.t.Mono = a.world.t.Wall+d.Milliseconds(), a.world.t.Mono.Add(d)
		a.log = append(a.log, a.m.Tick(a.world.t, a.world).Records...)
	}
	cfg := DefaultConfig()
	by := a.begin()
	a.write(by)
	a.m.txns["x"].timeoutAt = a.world.t.Mono.Add(10 * cfg.IDExpiration)
	pass(cfg.IDExpiration + cfg.ExpirationCheck)
	if !known() {
		t.Fatal("expired with an open transaction")
	}
	a.commit(by)
	pass(cfg.IDExpiration - time.Minute)
	if !known() {
		t.Error("expired too soon")
	}
	a.world.t.Astray = true
	pass(2 * cfg.ExpirationCheck)
	if !known() {
		t.Error("expired while the clock may be skewed")
	}
	a.world.t.Astray = false
	pass(2 * cfg.ExpirationCheck)
	if known() {
		t.Error("not forgotten")
	}
	if last := a.log[len(a.log)-1]; last.Value != nil || !slices.Equal(last.Key, appendKey(nil, "x")) {
		t.Errorf("the log ends with %+v", last)
	}
	a.load(10)
	if known() {
		t.Error("the expired ID reappeared after a load")
	}
}
