package registered_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strconv"
	"testing"
	"time"

	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/registered"
	"github.com/moldau/moldau/streams/streamstest"
)

// subject returns a registry in which each version has its number as its ID.
func subject(t *testing.T, versions ...string) *serde.Registry {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n, err := strconv.Atoi(path.Base(r.URL.Path))
		if err != nil {
			n = len(versions)
		}
		body := map[string]any{"version": n, "id": n, "schema": versions[n-1]}
		if err := json.NewEncoder(w).Encode(body); err != nil {
			t.Error(err)
		}
	}))
	t.Cleanup(server.Close)
	r, err := serde.NewRegistry(serde.Config{URL: server.URL, HTTP: server.Client()})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// firstVersion is the product "tea" from the shop "inn".
const firstVersion = "\x00\x00\x00\x00\x01\x06tea\x06inn"

func decoded[T any](r *serde.Registry) string {
	v, err := registered.Value[T](r, "orders").Decode([]byte(firstVersion))
	return fmt.Sprint(v, err != nil)
}

func TestDefaultsAndAliasesApply(t *testing.T) {
	const merchant = `{"name":"merchant","aliases":["shop"],"type":"string"}`
	type current struct {
		Merchant string `avro:"merchant"`
		Currency string `avro:"currency"`
	}
	type mixed struct {
		Shop     string `avro:"shop"`
		Currency string `avro:"currency"`
	}
	first, second := record("Order", product, shop), record("Order", product, merchant, currency)
	bare := record("Order", product)
	required := record("Order", product, merchant, `{"name":"currency","type":"string"}`)
	for name, c := range map[string]struct{ got, want string }{
		"second version":             {decoded[current](subject(t, first, second)), "{inn EUR} false"},
		"later version without them": {decoded[current](subject(t, first, second, bare)), "{inn EUR} false"},
		"fields of both versions":    {decoded[mixed](subject(t, first, second)), "{inn EUR} false"},
		"later version, no default":  {decoded[current](subject(t, first, second, required)), "{inn EUR} false"},
		"no default":                 {decoded[current](subject(t, first, required)), "{ } true"},
	} {
		if c.got != c.want {
			t.Errorf("%s: got %s, want %s", name, c.got, c.want)
		}
	}
}

type scored struct {
	Product string `avro:"product"`
	Score   int64  `avro:"score"`
}

type hidden struct {
	Product string `avro:"product"`
	Shop    string `avro:"shop"`
	Score   int64  `avro:"-"`
}

// scores passes three records through a repartition topic and a store, and returns the results of add.
func scores[T any](t *testing.T, add func(T) T, score func(T) int64) (all []int64, d *streamstest.Driver) {
	b := streams.New("app")
	codec := registered.Value[T](subject(t, record("Order", product, shop)), "orders")
	in := streams.From(b, "orders", streams.String{}, codec).Repartition("again", 0)
	total := in.Group().Reduce("total", func(sum, _ T) T { return add(sum) })
	streams.MapTable(total, score).To("out")
	topology, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	d = streamstest.New(t, topology)
	for range 3 {
		streamstest.Input(d, "orders", streams.String{}, streams.String{}).Send("k", firstVersion, time.UnixMilli(1))
	}
	for _, r := range streamstest.Output(d, "out", streams.String{}, streams.Int64{}).Read() {
		all = append(all, r.Value)
	}
	return all, d
}

func TestInternalStateKeepsEveryField(t *testing.T) {
	extra, _ := scores(t, func(s scored) scored { s.Score += 10; return s }, func(s scored) int64 { return s.Score })
	omitted, _ := scores(t, func(s hidden) hidden { s.Score += 10; return s }, func(s hidden) int64 { return s.Score })
	if got := fmt.Sprint(extra, omitted); got != "[0 10 20] [0 10 20]" {
		t.Errorf("the scores are %s", got)
	}
	type exact struct {
		Product string `avro:"product"`
		Shop    string `avro:"shop"`
	}
	_, d := scores(t, func(e exact) exact { return e }, func(exact) int64 { return 0 })
	internal := streamstest.Output(d, "app-again-repartition", streams.String{}, streams.String{}).Read()
	if internal[0].Value != firstVersion {
		t.Errorf("a type that fits its schema is written as %q", internal[0].Value)
	}
}

func TestInternalStateKeepsEveryFieldOfAKey(t *testing.T) {
	b := streams.New("app")
	codec := registered.Key[scored](subject(t, record("Order", product)), "orders")
	in := streams.From(b, "scores", streams.String{}, streams.Int64{})
	keyed := streams.SelectKey(in, func(k string, score int64) scored { return scored{k, score} })
	keyed.With(codec, streams.Int64{}).Group().Count("counts").To("out")
	topology, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	d := streamstest.New(t, topology)
	for _, score := range []int64{0, 1, 2, 1} {
		streamstest.Input(d, "scores", streams.String{}, streams.Int64{}).Send("tea", score, time.UnixMilli(1))
	}
	const tea = "\x00\x00\x00\x00\x01\x06tea"
	var counts []int64
	for _, r := range streamstest.Output(d, "out", streams.String{}, streams.Int64{}).Read() {
		counts = append(counts, r.Value)
		if r.Key != tea {
			t.Errorf("the output has the key %q", r.Key)
		}
	}
	if fmt.Sprint(counts) != "[1 1 1 2]" {
		t.Errorf("the counts are %d", counts)
	}
	internal := streamstest.Output(d, "app-counts-repartition", streams.String{}, streams.String{}).Read()
	if internal[0].Key != tea { // the state of version 0.5.0 has these bytes
		t.Errorf("a key that its schema holds is written as %q", internal[0].Key)
	}
}
