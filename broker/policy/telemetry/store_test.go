package telemetry

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/clock"
)

// imageOf returns an image from triples of a subscription, a config and its value.
func imageOf(t *testing.T, triples ...string) *metaimage.Image {
	t.Helper()
	var records []metarecord.Record
	for i := 0; i < len(triples); i += 3 {
		records = append(records, &metarecord.Config{ResourceType: int8(metaimage.ResourceClientMetrics), ResourceName: triples[i], Name: triples[i+1], Value: &triples[i+2]})
	}
	img, _, err := metaimage.New("c").Apply(records, 0, 1)
	if err != nil {
		t.Fatal(err)
	}
	return img
}

func TestSubscriptionsAreMerged(t *testing.T) {
	all := subscriptionsOf(imageOf(t,
		"a", "metrics", "x., y.", "a", "interval.ms", "2000", "a", "match", "client_id=app-.*",
		"b", "metrics", "x.", "b", "interval.ms", "1000", "b", "match", "client_id=app-1,client_source_port=9",
		"c", "metrics", "*", "c", "match", "client_software_name=rd",
	))
	for _, c := range []struct {
		client Client
		want   string
	}{
		{Client{ID: "my-app-1"}, "[] 5m0s"},
		{Client{ID: "app-1"}, "[x. y.] 2s"},
		{Client{ID: "app-1", Port: "9"}, "[x. y.] 1s"},
		{Client{ID: "app-2", SoftwareName: "rd"}, "[*] 2s"},
	} {
		if r := requestFor(all, &c.client); fmt.Sprint(r.Metrics, r.Interval) != c.want {
			t.Errorf("%+v gets %v %v, want %s", c.client, r.Metrics, r.Interval, c.want)
		}
	}
}

func TestPushes(t *testing.T) {
	img := imageOf(t, "a", "metrics", "x.", "a", "interval.ms", "1000")
	var s Store
	c, now := &Client{Instance: kafka.UUID{9}}, clock.Mono(0)
	expect := func(what string, got, want kafka.ErrorCode) {
		t.Helper()
		if got != want {
			t.Fatalf("%s: got %s, want %s", what, got, want)
		}
	}
	r, code := s.Subscribe(img, c, now)
	expect("subscribe", code, kafka.ErrNone)
	_, code = s.Subscribe(img, c, now)
	expect("subscribe again", code, kafka.ErrThrottlingQuotaExceeded)
	points := []Point{{Name: "x.sent", Value: 2, Counter: true, Delta: true}, {Name: "x.lag", Value: 7}, {Name: "y", Value: 1}, {Name: "x.avg", Value: math.NaN()}}
	for range 2 {
		expect("push", s.Admit(img, c, Push{SubscriptionID: r.ID}, now), kafka.ErrNone)
		s.Record(c, points)
		expect("early push", s.Admit(img, c, Push{SubscriptionID: r.ID}, now), kafka.ErrThrottlingQuotaExceeded)
		now = now.Add(time.Second)
	}
	if got := fmt.Sprint(s.All(now)[0].Points); got != "[{x.lag [] 7 false false} {x.sent [] 4 true true}]" {
		t.Errorf("stored %s", got)
	}

	img = imageOf(t, "a", "metrics", "x.lag")
	expect("push after a change", s.Admit(img, c, Push{SubscriptionID: r.ID}, now), kafka.ErrUnknownSubscriptionID)
	r, code = s.Subscribe(img, c, now)
	expect("resubscribe", code, kafka.ErrNone)
	expect("last push", s.Admit(img, c, Push{SubscriptionID: r.ID, Terminating: true}, now), kafka.ErrNone)
	expect("push after the last", s.Admit(img, c, Push{SubscriptionID: r.ID, Terminating: true}, now), kafka.ErrInvalidRequest)
	if all := s.All(now.Add(lifetimeMin)); len(all) != 0 || s.series != 0 {
		t.Errorf("a terminated client keeps %v and %d series", all, s.series)
	}
}

func message(number protowire.Number, parts ...[]byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), slices.Concat(parts...))
}

// sample is a delta counter with a reserved, a duplicate and a malformed attribute.
func sample() []byte {
	attribute := func(key, value string) []byte {
		return message(pointAttributes, message(attributeKey, []byte(key)), message(attributeValue, message(valueString, []byte(value))))
	}
	point := message(seriesPoints, attribute("node.id", "1"), attribute("node_id", "2"), attribute("principal", "\xff"),
		protowire.AppendFixed64(protowire.AppendTag(nil, pointInt, protowire.Fixed64Type), 5))
	metric := message(scopeMetrics, message(metricName, []byte("x")), message(metricSum, point, []byte{sumTemporality << 3, 1, sumMonotonic << 3, 1}))
	return message(dataResources, message(resourceScopes, metric))
}

func TestDecode(t *testing.T) {
	points, err := Decode(sample())
	if got := fmt.Sprint(points); err != nil || got != "[{x [{attribute_principal ?} {node_id 1}] 5 true true}]" {
		t.Errorf("got %s, %v", got, err)
	}
	if _, err := Decode(sample()[:20]); err == nil {
		t.Error("a truncated message was accepted")
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(sample())
	f.Fuzz(func(t *testing.T, data []byte) {
		points, err := Decode(data)
		for i := 0; err == nil && i < len(points); i++ {
			for _, a := range points[i].Attributes {
				if labelName(a.Key) != a.Key {
					t.Errorf("%q is not a label name", a.Key)
				}
			}
		}
	})
}
