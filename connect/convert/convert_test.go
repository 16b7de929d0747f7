package convert_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"path"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/convert"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient"
)

// row returns a value that uses every Connect type.
func row() sdk.Data {
	inner := &sdk.Schema{Type: sdk.Object, Name: "shop.Address", Fields: []sdk.Field{{Name: "city", Schema: sdk.Required(sdk.String)}}}
	s := &sdk.Schema{Type: sdk.Object, Name: "shop.Order", Fields: []sdk.Field{
		{Name: "id", Schema: sdk.Required(sdk.Int64)}, {Name: "count", Schema: sdk.Required(sdk.Int16)}, {Name: "price", Schema: sdk.DecimalSchema(2)},
		{Name: "paid", Schema: sdk.Optional(sdk.Boolean)}, {Name: "note", Schema: sdk.Optional(sdk.String)}, {Name: "photo", Schema: sdk.Optional(sdk.Bytes)},
		{Name: "at", Schema: sdk.TimestampSchema()}, {Name: "day", Schema: sdk.DateSchema().AsOptional()}, {Name: "weight", Schema: sdk.Required(sdk.Float64)},
		{Name: "tags", Schema: &sdk.Schema{Type: sdk.Array, Elem: sdk.Required(sdk.String)}}, {Name: "sizes", Schema: &sdk.Schema{Type: sdk.Map, Elem: sdk.Required(sdk.Int32)}},
		{Name: "from", Schema: inner}, {Name: "to", Schema: inner.AsOptional()},
	}}
	at := time.Date(2024, 2, 29, 12, 30, 15, 123e6, time.UTC)
	city := func(name string) *sdk.Struct { return sdk.NewStruct(inner).Set("city", name) }
	v := &sdk.Struct{Schema: s, Values: []any{
		int64(1 << 60), int16(-3), sdk.Decimal{Unscaled: big.NewInt(-12345), Scale: 2}, true, nil, []byte{0, 255}, at, at.Truncate(24 * time.Hour), 2.5,
		[]any{"a", "ž\n\""}, map[string]any{"s": int32(1), "l": int32(2)}, city("Brno"), city("Praha"),
	}}
	return sdk.Data{Schema: s, Value: v}
}

// TestRoundTrip checks that each converter reads what it writes.
func TestRoundTrip(t *testing.T) {
	registry := fakeRegistry(t)
	for _, c := range []struct {
		class string
		keys  map[string]string
	}{
		{"org.apache.kafka.connect.json.JsonConverter", nil},
		{"io.confluent.connect.avro.AvroConverter", map[string]string{"schema.registry.url": registry}},
		{"JsonSchemaConverter", map[string]string{"schema.registry.url": registry}},
		{"protobuf", map[string]string{"schema.registry.url": registry}},
	} {
		t.Run(c.class, func(t *testing.T) {
			converter, err := convert.New(c.class, c.keys, convert.Options{HTTP: &http.Client{Transport: http.DefaultTransport}})
			if err != nil {
				t.Fatal(err)
			}
			given := row()
			b, err := converter.Write(t.Context(), c.class, given)
			if err != nil {
				t.Fatal(err)
			}
			got, err := converter.Read(t.Context(), "t", b)
			if err != nil {
				t.Fatal(err)
			}
			want, have := sdk.Plain(given.Value).(map[string]any), sdk.Plain(got.Value).(map[string]any)
			for name := range want {
				if !reflect.DeepEqual(want[name], have[name]) {
					t.Errorf("%s: got %#v, want %#v", name, have[name], want[name])
				}
			}
			if tomb, err := converter.Write(t.Context(), "t", sdk.Data{}); err != nil || tomb != nil {
				t.Errorf("null became %q, %v", tomb, err)
			}
		})
	}
}

// fakeRegistry starts a registry that stores schemas by their text.
func fakeRegistry(t testing.TB) string {
	var schemas []map[string]any
	latest := map[string]int{} // keyed by the path of the subject's versions
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			var body map[string]any
			if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
				t.Error(err)
			}
			id := 1 + slices.IndexFunc(schemas, func(s map[string]any) bool { return s["schema"] == body["schema"] })
			if id == 0 {
				schemas = append(schemas, body)
				id = len(schemas)
			}
			body["id"], latest[r.URL.Path] = id, id
			_ = json.NewEncoder(w).Encode(map[string]any{"id": id})
			return
		}
		id, err := strconv.Atoi(strings.TrimPrefix(r.URL.Path, "/schemas/ids/"))
		if err != nil {
			id = latest[path.Dir(r.URL.Path)]
		}
		if id == 0 || id > len(schemas) {
			http.Error(w, `{"error_code":40401,"message":"not found"}`, http.StatusNotFound)
			return
		}
		_ = json.NewEncoder(w).Encode(schemas[id-1])
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// The fake registry also serves as the proxy, because it ignores the host of a request.
func TestRegistryBehindAProxy(t *testing.T) {
	host, port, _ := strings.Cut(strings.TrimPrefix(fakeRegistry(t), "http://"), ":")
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		if address != host+":"+port {
			return nil, fmt.Errorf("the converter has dialed %s", address)
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	options := convert.Options{HTTP: httpclient.WithoutProxy(httpclient.New(httpclient.Options{Dial: dial, NoKeepAlive: true}))}
	keys := map[string]string{"schema.registry.url": "http://registry.test:8081", "proxy.host": host}
	_, err := convert.New("avro", keys, options)
	if err == nil || !strings.Contains(err.Error(), "requires proxy.port") {
		t.Errorf("without a port: %v", err)
	}
	keys["proxy.port"] = port
	converter, err := convert.New("avro", keys, options)
	if err != nil {
		t.Fatal(err)
	}
	_, err = converter.Write(t.Context(), "t", sdk.Data{Schema: sdk.Required(sdk.Int32), Value: int32(1)})
	if err != nil {
		t.Error(err)
	}
}

// TestNoNumbers checks that the JSON converter reads the strings that it writes for NaN and the
// infinities, and no other strings, as floats.
func TestNoNumbers(t *testing.T) {
	converter, err := convert.New("json", nil, convert.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for _, value := range []any{math.Inf(1), math.Inf(-1), math.NaN(), float32(math.Inf(1)), float32(math.NaN())} {
		s := sdk.Required(sdk.Float64)
		if _, ok := value.(float32); ok {
			s = sdk.Required(sdk.Float32)
		}
		b, err := converter.Write(t.Context(), "t", sdk.Data{Schema: s, Value: value})
		if err != nil {
			t.Fatal(err)
		}
		got, err := converter.Read(t.Context(), "t", b)
		if err != nil || fmt.Sprintf("%T %v", got.Value, got.Value) != fmt.Sprintf("%T %v", value, value) {
			t.Errorf("%T %v becomes %v, %v", value, value, got.Value, err)
		}
	}
	if _, err := converter.Read(t.Context(), "t", []byte(`{"schema":{"type":"double"},"payload":"1.5"}`)); err == nil {
		t.Error("another text is taken for a number")
	}
}

// TestJSONEnvelope checks that the output matches Kafka's JsonConverter byte for byte.
func TestJSONEnvelope(t *testing.T) {
	s := &sdk.Schema{Type: sdk.Object, Name: "k", Fields: []sdk.Field{{Name: "id", Schema: sdk.Required(sdk.Int32)}, {Name: "d", Schema: sdk.DecimalSchema(1).AsOptional()}}}
	d := sdk.Data{Schema: s, Value: &sdk.Struct{Schema: s, Values: []any{int32(7), sdk.Decimal{Unscaled: big.NewInt(128), Scale: 1}}}}
	for keys, want := range map[string]string{
		"true":  `{"schema":{"type":"struct","fields":[{"type":"int32","optional":false,"field":"id"},{"type":"bytes","optional":true,"name":"org.apache.kafka.connect.data.Decimal","version":1,"parameters":{"scale":"1"},"field":"d"}],"optional":false,"name":"k"},"payload":{"id":7,"d":"AIA="}}`,
		"false": `{"id":7,"d":"AIA="}`,
	} {
		c, err := convert.New("json", map[string]string{"schemas.enable": keys}, convert.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := c.Write(t.Context(), "t", d); err != nil || string(got) != want {
			t.Errorf("got  %s, %v\nwant %s", got, err, want)
		}
	}
	if _, err := convert.New("json", map[string]string{"schema.enable": "false"}, convert.Options{}); err == nil || !strings.Contains(err.Error(), "schema.enable") {
		t.Errorf("an unknown key was taken: %v", err)
	}
}

// TestScale checks that a decimal's scale must be a small number. Schemas arrive with records, so
// an unchecked scale could be injected into a SQL statement or occupy a worker indefinitely.
func TestScale(t *testing.T) {
	converter, err := convert.New("json", nil, convert.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for scale, ok := range map[string]bool{"2": true, "-2": true, "2147483647": false, "-2147483648": false, "2); DROP TABLE orders; --": false, "": false} {
		for _, value := range []string{`"AQ=="`, "null"} {
			text := `{"schema":{"type":"bytes","optional":true,"name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"` + scale + `"}},"payload":` + value + `}`
			if _, err := converter.Read(t.Context(), "t", []byte(text)); (err == nil) != ok {
				t.Errorf("a value %s with the scale %q: %v", value, scale, err)
			}
		}
	}
}
