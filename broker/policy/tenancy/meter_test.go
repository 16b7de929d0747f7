package tenancy

import (
	"maps"
	"math"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// setOf returns a set from triples of a tenant, a property and its value.
func setOf(t *testing.T, triples ...string) *Set {
	t.Helper()
	var records []metarecord.Record
	for i := 0; i < len(triples); i += 3 {
		records = append(records, &metarecord.Config{ResourceType: tenant.ResourceType, ResourceName: triples[i], Name: triples[i+1], Value: &triples[i+2]})
	}
	img, _, err := metaimage.New("c").Apply(records, 0, 1)
	if err != nil {
		t.Fatal(err)
	}
	return (*Set)(nil).At(img)
}

func TestOwner(t *testing.T) {
	set := setOf(t, "z", "prefix", "a.", "y", "prefix", "a-", "x", "prefix", "b")
	for topic, want := range map[string]string{"a.": "z", "a.b": "z", "a-z": "y", "b": "x", "bz": "x", "a": "", "a_": "", "A.b": "", "c": ""} {
		got := ""
		if owner := set.Owner(topic); owner != nil {
			got = owner.Name
		}
		if got != want {
			t.Errorf("the owner of %s is %q, want %q", topic, got, want)
		}
	}
}

// exchange samples all meters and gives each the sum of the others.
func exchange(set *Set, meters []Meter, now clock.Mono) {
	reports := make([]Report, len(meters))
	for i := range meters {
		estimates := meters[i].Estimates()
		reports[i] = meters[i].Sample(set, map[string]*Measurement{"a": {Bytes: estimates["a"]}}, estimates, len(meters), now)
	}
	for i := range meters {
		sum := Report{}
		for j, r := range reports {
			if j != i {
				sum.Add(r)
			}
		}
		meters[i].SetOthers(sum, now)
	}
}

// The brokers together admit a tenant's rate, wherever its demand is.
func TestRateIsShared(t *testing.T) {
	const limit, step, warmUp, measured = 1_000_000, 10 * time.Millisecond, 15 * time.Second, 30 * time.Second
	set := setOf(t, "a", "prefix", "a", "a", tenant.ProduceRate, "1000000")
	for _, demands := range [][]float64{{10, 0, 0}, {10, 10, 0}, {10, 10, 10}, {10, 0.1, 0.1}, {0.7, 0.1, 0.1}, {10, 0, 0, 0, 0, 0, 0, 0, 0, 3}} {
		meters, mutedUntil := make([]Meter, len(demands)), make([]clock.Mono, len(demands))
		var admitted, demanded float64
		for elapsed := step; elapsed <= warmUp+measured; elapsed += step {
			now := clock.Mono(elapsed)
			for i, demand := range demands {
				bytes := demand * limit * step.Seconds()
				if elapsed > warmUp {
					demanded += bytes
				}
				if now < mutedUntil[i] {
					continue
				}
				wait, _ := meters[i].Produce(set.Named("a"), int(bytes), now)
				if mutedUntil[i] = now.Add(wait); elapsed > warmUp {
					admitted += bytes
				}
			}
			if elapsed%(500*time.Millisecond) == 0 {
				exchange(set, meters, now)
			}
		}
		if ratio := admitted / min(demanded, limit*measured.Seconds()); math.Abs(ratio-1) > 0.05 {
			t.Errorf("demands of %v times the limit: the brokers admitted %.2f of the expected bytes", demands, ratio)
		}
	}
}

func TestStorageAndConnectionsAreShared(t *testing.T) {
	set := setOf(t, "a", "prefix", "a", "a", tenant.MaxBytes, "100", "a", tenant.MaxConnections, "2")
	a, meters := set.Named("a"), make([]Meter, 2)
	for i := range meters {
		_, stored := meters[i].Produce(a, 50, 0)
		if _, connected := meters[i].Connect(a, 0); !stored || !connected {
			t.Fatalf("broker %d rejected the first batch or connection", i)
		}
	}
	exchange(set, meters, 1)
	_, stored := meters[0].Produce(a, 1, 1)
	if _, connected := meters[0].Connect(a, 1); stored || connected {
		t.Errorf("at the limits: stored %t, connected %t", stored, connected)
	}
	meters[1].Disconnect("a")
	meters[1].Sample(set, map[string]*Measurement{"a": {}}, meters[1].Estimates(), 2, 2) // its records were deleted
	exchange(set, meters, 3)
	_, stored = meters[0].Produce(a, 1, 3)
	if _, connected := meters[0].Connect(a, 3); !stored || !connected {
		t.Errorf("below the limits: stored %t, connected %t", stored, connected)
	}
}

// While a partition's leadership moves, its log is in two reports or in none.
func TestStorageDuringLeaderChange(t *testing.T) {
	const cover, size = 7, 60
	led, notLed := Measurement{Bytes: size, Cover: cover, Whole: cover}, Measurement{Whole: cover}
	var s storage
	for i, step := range []struct {
		local, other Measurement
		after        time.Duration
		want         int64
	}{
		{notLed, led, 0, size},
		{led, led, time.Second, size}, // the previous leader's report is stale
		{led, notLed, 2 * time.Second, size},
		{notLed, notLed, 3 * time.Second, size}, // the next leader has not reported yet
		{notLed, notLed, 4*time.Second + unsettledMax, 0},
	} {
		s.measured(step.local, s.local.Bytes)
		if s.settle(Usage{Bytes: step.other.Bytes, Cover: step.other.Cover}, clock.Mono(step.after)); s.total() != step.want {
			t.Errorf("step %d: the estimate is %d, want %d", i, s.total(), step.want)
		}
	}
}

func FuzzDecodeReport(f *testing.F) {
	f.Add(Report{}.Encode())
	f.Add(Report{"a": {1, 2, 3, 4, 5}, "": {Bytes: usageMax}}.Encode())
	f.Add([]byte{1, 200, 1})
	f.Fuzz(func(t *testing.T, data []byte) {
		r, err := DecodeReport(data)
		if err != nil {
			return
		}
		if again, err := DecodeReport(r.Encode()); err != nil || !maps.Equal(r, again) {
			t.Errorf("%v became %v, %v", r, again, err)
		}
	})
}
