package records

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func example() *Record {
	return &Record{
		Key: []byte("cz-88120"), Partition: 3, Offset: 15200418, Timestamp: 1798135267112,
		Value:   []byte(`{"id":88120,"country":"CZ","total":612.5,"items":[{"sku":"tea-07","n":4},{"sku":"pot-01"}],"note":null,"say":"\"hi\" \u00fc"}`),
		Headers: []kgo.RecordHeader{{Key: "source", Value: []byte("web")}},
	}
}

func TestFilter(t *testing.T) {
	for text, want := range map[string]bool{
		``: true, `tea-07`: true, `TEA-07`: true, `"CZ"`: true, `coffee`: false, `web`: true, `a b c`: false,
		`value.total > 500 and value.country = "CZ"`: true, `value.total > 500 and value.country = DE`: false, `value.total>612.5`: false, `value.total >= 612.50`: true,
		`value.items.0.sku = tea-07`: true, `value.items[1].sku = pot-01`: true, `value.items[2].sku exists`: false, `value.note exists`: true, `value.note = null`: true,
		`key startswith "cz-" or value.total < 0`: true, `not key startswith cz-`: false, `(key = x or offset = 15200418) and partition != 2`: true,
		`header.source = web`: true, `header.Source contains e`: true, `value.say = "\"hi\" ü"`: true, `value matches "tea-[0-9]+"`: true,
		`time > 2026-12-24 and time < "2026-12-24 23:00"`: true, `value.country > 5`: false, `value.gone = 1`: false, `value.gone != 1`: true,
		`value.total > 500 && value.country == "CZ"`: true, `value.total>500&&value.country==DE`: false, `offset<5||key===cz-88120`: true, `offset<5 || key!==cz-88120`: false,
		`!(partition == 3)`: false, `!value.gone exists&&!(size<>0&&offset<5)`: true, `partition = 3 || offset < 5 && offset > 5`: true, `offset>5&&not partition=3`: false,
		`key != a||b`: true, `key matches ^x||cz`: true, `key != a&&key`: true, `key != "a && b"`: true, `tea && web`: false,
	} {
		f, err := ParseFilter(text, time.UTC)
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		if got := f == nil || f(example()); got != want {
			t.Errorf("%s: got %v", text, got)
		}
	}
}

func TestFilterErrors(t *testing.T) {
	for text, want := range map[string]string{
		`value.a > `:               "a value",
		`value.a = 1 value.b = 2`:  "character 13",
		`key = 1 &&`:               "unexpected end",
		`key = 1 && total = 2`:     "expected key, value",
		`(key = 1`:                 "closing parenthesis",
		`offset.x = 1`:             "no fields",
		`header = 1`:               "header.NAME",
		`value matches "["`:        "regular expression",
		`time > yesterday`:         "invalid timestamp",
		`price > 5`:                "expected key, value",
		strings.Repeat("x=", 3000): "longer than",
	} {
		if _, err := ParseFilter(text, time.UTC); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: got %v, want %q", text, err, want)
		}
	}
}

// FuzzLookup checks that no input makes lookup panic or hang.
func FuzzLookup(f *testing.F) {
	for _, seed := range []string{`{"a":[1,{"b":"c"}]}`, `{"a`, `[[[`, `{"a":"\`, `]`, `{"a":}`, `{,,`, `{"a" 1}`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		for _, path := range [][]string{nil, {"a"}, {"a", "1", "b"}, {"0"}} {
			if from, to, ok := lookup(&Decoded{JSON: text, Unions: len(text)%2 == 0}, path); ok && (from < 0 || to > len(text) || from >= to) {
				t.Errorf("%q %v: %d to %d", text, path, from, to)
			}
		}
	})
}

func TestMasksHide(t *testing.T) {
	v := example().View(Masks{{"value", "country"}, {"value", "items", "0", "sku"}, {"header", "source"}}, true)
	if strings.Contains(v.Value.Text, "CZ") || strings.Contains(v.Value.Text, "tea-07") || !strings.Contains(v.Value.Text, "pot-01") || v.Headers[0][1] == "web" {
		t.Errorf("%+v", v)
	}
	r := example()
	r.Value = []byte("no JSON, but secret")
	if v := r.View(Masks{{"value", "country"}}, true); strings.Contains(v.Value.Text, "secret") {
		t.Errorf("%+v", v.Value)
	}
}

// decoded returns a record whose value is decoded from Avro, with the schema ID in a header.
func decoded(text string) *Record {
	return &Record{Value: []byte{2}, Headers: []kgo.RecordHeader{{Key: "__value_schema_id", Value: []byte{0, 0, 0, 0, 1}}}, decoder: func(string, bool, []byte) *Decoded {
		return &Decoded{JSON: []byte(text), Schema: "schema 1", Unions: true}
	}}
}

func TestFilterIsExact(t *testing.T) {
	r := decoded(`{"id":1234567890123456789,"zip":"007","name":"Nan","total":{"int":600},"buyer":{"shop.Buyer":{"city":{"string":"Brno"},"age":3}}}`)
	for text, want := range map[string]bool{
		`value.id = 1234567890123456789`: true, `value.id = 1234567890123456788`: false, `value.id > 1234567890123456788`: true,
		`value.zip = "7"`: false, `value.zip = "007"`: true, `value.name = 5`: false, `value.id = nan`: false,
		`value.total > 500`: true, `value.total.int = 600`: true, `value.buyer.city = Brno`: true, `value.city exists`: false, `value contains Brno`: true,
		`"\"zip\":\"007\""`: true,
	} {
		if f, err := ParseFilter(text, time.UTC); err != nil || f(r) != want {
			t.Errorf("%s: want %v (%v)", text, want, err)
		}
	}
}

func TestMasksHideEveryPlace(t *testing.T) {
	for _, c := range []struct{ path, text, want string }{
		{"items.email", `{"items":[{"email":"a","n":1},{"email":{"x":1}}],"n":2}`, `{"items":[{"email":"•••","n":1},{"email":"•••"}],"n":2}`},
		{"*.email", `{"from":{"email":"a"},"to": {"email": "b", "email": "c"}}`, `{"from":{"email":"•••"},"to": {"email": "•••", "email": "•••"}}`},
		{"buyer.email", `{"buyer":{"shop.Buyer":{"email":{"string":"a"},"n":1}},"n":2}`, `{"buyer":{"shop.Buyer":{"email":"•••","n":1}},"n":2}`},
	} {
		if v := decoded(c.text).View(Masks{strings.Split("value."+c.path, ".")}, true); v.Value.Text != c.want || !v.Masked {
			t.Errorf("%s: got %s, want %s", c.path, v.Value.Text, c.want)
		}
	}
	r := &Record{Headers: []kgo.RecordHeader{{Key: "X.Token", Value: []byte("secret")}}}
	if v := r.View(Masks{{"header", "x", "token"}}, true); v.Headers[0][1] != masked {
		t.Errorf("got %v", v.Headers)
	}
}
