package access

import (
	"testing"
	"time"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/policy/quota"
	"github.com/moldau/moldau/clock"
)

// quotaImage returns an image with a quota for each entity. An empty name means the default entity,
// and "-" omits the component.
func quotaImage(t *testing.T, of map[[2]string]float64) *metaimage.Image {
	t.Helper()
	var records []metarecord.Record
	for who, value := range of {
		r := &metarecord.ClientQuota{Key: quota.Produce, Value: value}
		for i, kind := range []string{"user", "client-id"} {
			if who[i] == "-" {
				continue
			}
			e := metarecord.QuotaEntity{EntityType: kind}
			if who[i] != "" {
				e.EntityName = &who[i]
			}
			r.Entity = append(r.Entity, e)
		}
		records = append(records, r)
	}
	img, _, err := metaimage.New("c").Apply(records, 0, 1)
	if err != nil {
		t.Fatal(err)
	}
	return img
}

// The most specific quota applies, in Kafka's order of precedence.
func TestQuotaPrecedence(t *testing.T) {
	all := map[[2]string]float64{
		{"a", "x"}: 1, {"a", ""}: 2, {"a", "-"}: 3, {"", "x"}: 4, {"", ""}: 5, {"", "-"}: 6, {"-", "x"}: 7, {"-", ""}: 8,
	}
	for want := 1.0; want <= 8; want++ {
		l := NewQuotas(nil, nil).LimitsOf(quotaImage(t, all))
		if got, _, ok := l.Find(quota.Produce, quota.Payer{User: "a", ClientID: "x"}); !ok || got != want {
			t.Errorf("%v counts, want %v", got, want)
		}
		for who, value := range all {
			if value == want {
				delete(all, who)
			}
		}
	}
}

// A client that sends as fast as throttling allows stays within 5% of its quota over 30 seconds.
func TestQuotaHolds(t *testing.T) {
	q := NewQuotas(nil, nil)
	const limit, batch = 1_000_000, 16_384
	limits := q.LimitsOf(quotaImage(t, map[[2]string]float64{{"a", "-"}: limit}))
	sent, now := 0.0, clock.Mono(0).Add(time.Hour)
	for end := now.Add(30 * time.Second); now < end; {
		sent += batch
		now = now.Add(q.charge(limits, quota.Produce, quota.Payer{User: "a", ClientID: "x"}, batch, now) + time.Microsecond)
	}
	if rate := sent / 30; rate < 0.95*limit || rate > 1.05*limit {
		t.Errorf("%.0f bytes a second, of %d", rate, limit)
	}
	if q.charge(limits, quota.Produce, quota.Payer{User: "b", ClientID: "x"}, 1<<30, now) != 0 {
		t.Error("another user waits, too")
	}
}

// Clients that share a quota stay within it regardless of the size of their requests.
func TestQuotaHoldsLargeRequests(t *testing.T) {
	q := NewQuotas(nil, nil)
	const limit, request, clients = 100_000, 750_000, 3
	limits := q.LimitsOf(quotaImage(t, map[[2]string]float64{{"a", "-"}: limit}))
	const begin = clock.Mono(time.Hour)
	sent, last := 0.0, begin.Add(10*time.Minute)
	var free [clients]clock.Mono // when each may send again
	for now := begin; now < last; now = now.Add(100 * time.Millisecond) {
		for i := range free {
			if free[i] <= now {
				sent += request
				free[i] = now.Add(q.charge(limits, quota.Produce, quota.Payer{User: "a"}, request, now))
			}
		}
	}
	if rate := sent / 600; rate < 0.95*limit || rate > 1.05*limit {
		t.Errorf("%.0f bytes a second, of %d", rate, limit)
	}
}

// A client that ignores throttling accumulates a debt of minutes, not hours.
func TestDebtIsBounded(t *testing.T) {
	q := NewQuotas(nil, nil)
	limits := q.LimitsOf(quotaImage(t, map[[2]string]float64{{"a", "-"}: 1000}))
	var wait time.Duration
	for range 10_000 {
		wait = q.charge(limits, quota.Produce, quota.Payer{User: "a"}, 1000, clock.Mono(time.Hour))
	}
	if wait != 5*time.Minute+time.Second {
		t.Errorf("a pause of %s", wait)
	}
}

// A consumer's turn comes when its own usage is paid for, regardless of how much other consumers
// use while it waits.
func TestFetchKeepsItsTurn(t *testing.T) {
	q := NewQuotas(nil, nil)
	limits := q.LimitsOf(quotaImage(t, map[[2]string]float64{{"a", "-"}: 1000}))
	by, now := quota.Payer{User: "a"}, clock.Mono(time.Hour)
	_, who, _ := limits.Find(quota.Produce, by)
	debt := q.charge(limits, quota.Produce, by, 61_000, now)
	var turn FetchTurn
	if wait := q.untilTurn(&turn, who, now); wait != debt {
		t.Errorf("a new connection waits %s, want %s", wait, debt)
	}
	q.charge(limits, quota.Produce, by, 61_000, now)
	if wait := q.untilTurn(&turn, who, now.Add(debt)); wait != 0 {
		t.Errorf("at its turn it waits %s", wait)
	}
}

// The quota of an IPv6 address applies to every spelling of the address.
func TestQuotaOfAnAddress(t *testing.T) {
	javas := "0:0:0:0:0:0:0:1"
	img, _, err := metaimage.New("c").Apply([]metarecord.Record{
		&metarecord.ClientQuota{Entity: []metarecord.QuotaEntity{{EntityType: quota.Address, EntityName: &javas}}, Key: quota.Connected, Value: 5},
		&metarecord.ClientQuota{Entity: []metarecord.QuotaEntity{{EntityType: quota.Address}}, Key: quota.Connected, Value: 20},
	}, 0, 1)
	if err != nil {
		t.Fatal(err)
	}
	q := NewQuotas(nil, nil)
	if own, usual := q.AddressRate(img, "::1"), q.AddressRate(img, "::2"); own != 5 || usual != 20 {
		t.Errorf("%v connections a second for the address, %v for others", own, usual)
	}
}

// Two consumers that share a quota and fetch as much as allowed stay within 5% of the quota over 30
// seconds.
func TestSharedFetchQuotaHolds(t *testing.T) {
	q := NewQuotas(nil, nil)
	const limit, begin = 200_000, clock.Mono(time.Hour)
	limits, by := q.LimitsOf(quotaImage(t, map[[2]string]float64{{"a", "-"}: limit})), quota.Payer{User: "a"}
	_, who, _ := limits.Find(quota.Produce, by)
	var free [2]clock.Mono // when each may fetch again
	got := 0.0
	for now := begin; now < begin.Add(30*time.Second); now = now.Add(time.Millisecond) {
		for i := range free {
			if free[i] <= now {
				allowance := q.fetchAllowance(who, limit, now)
				got, free[i] = got+allowance, now.Add(q.charge(limits, quota.Produce, by, allowance, now))
			}
		}
	}
	if rate := got / 30; rate < 0.95*limit || rate > 1.05*limit {
		t.Errorf("%.0f bytes a second, of %d", rate, limit)
	}
}
