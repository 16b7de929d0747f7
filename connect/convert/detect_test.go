package convert

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/moldau/moldau/connect/internal/tabletask"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
)

// detectorWith returns a Detector for the topic t, whose registry has a response for each path.
func detectorWith(t *testing.T, otherwise int, body string, responses map[string]string) *Detector {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response, isKnown := responses[r.URL.Path]
		if !isKnown {
			w.WriteHeader(otherwise)
			response = body
		}
		fmt.Fprint(w, response)
	}))
	t.Cleanup(server.Close)
	worker := map[string]string{"key.converter.schema.registry.url": server.URL}
	d, err := NewDetector("t", worker, Options{HTTP: server.Client()})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

const notRegistered = `{"error_code":40403,"message":"not found"}`

// A failure of the registry must neither make a record invalid, nor a new table binary.
func TestDetectorBlamesOnlyTheRecord(t *testing.T) {
	for _, c := range []struct {
		status                 int
		body                   string
		isInvalid, isRetriable bool
	}{
		{http.StatusNotFound, notRegistered, true, false}, {http.StatusNotFound, "a proxy's page", false, false},
		{http.StatusForbidden, "", false, false}, {http.StatusServiceUnavailable, "", false, true},
	} {
		d := detectorWith(t, c.status, c.body, nil)
		_, err := d.Value(t.Context(), []byte{0, 0, 0, 0, 1, 2})
		isInvalid := errors.Is(err, tabletask.ErrUndecodable)
		if err == nil || isInvalid != c.isInvalid || sdk.IsRetriable(err) != c.isRetriable {
			t.Errorf("%+v: got %v", c, err)
		}
		if has, err := d.HasSchemas(t.Context(), []byte("plain")); has || (err == nil) != c.isInvalid {
			t.Errorf("%+v: got %v and %v", c, has, err)
		}
	}
}

func TestDetectorNeedsASubjectForKeys(t *testing.T) {
	const long = `{"schema":"\"long\"","id":1,"version":1}`
	key := []byte{0, 0, 0, 0, 1, 14}
	responses := map[string]string{"/schemas/ids/1": long}
	if got, err := detectorWith(t, http.StatusNotFound, notRegistered, responses).Key(t.Context(), key); err != nil ||
		got.Value != nil {
		t.Errorf("a plain key is %v, %v", got.Value, err)
	}
	responses = map[string]string{"/schemas/ids/1": long, "/subjects/t-key/versions/latest": long}
	if got, err := detectorWith(t, http.StatusNotFound, notRegistered, responses).Key(t.Context(), key); err != nil ||
		got.Value != int64(7) {
		t.Errorf("a registered key is %v, %v", got.Value, err)
	}
}

func TestDetectorInfersNoTypes(t *testing.T) {
	d := detectorWith(t, http.StatusNotFound, notRegistered, map[string]string{
		"/schemas/ids/1": `{"schemaType":"JSON","schema":"{\"anyOf\":[{\"type\":\"object\"},{\"type\":\"array\"}]}"}`,
	})
	if got, err := d.Value(t.Context(), []byte("\x00\x00\x00\x00\x01{\"a\":1}")); err != nil || got.Value != `{"a":1}` {
		t.Errorf("got %v and %v", got.Value, err)
	}
	for _, value := range []string{`{"a":1}`, `{"schema":null,"payload":{"a":1}}`, ""} {
		if _, err := d.Value(t.Context(), []byte(value)); !errors.Is(err, tabletask.ErrUndecodable) {
			t.Errorf("%s: got %v", value, err)
		}
	}
}

func TestRestrictedDetectorRevealsNoOtherSchema(t *testing.T) {
	const record = `{"subject":"%s","schema":"{\"type\":\"record\",\"name\":\"R\",` +
		`\"fields\":[{\"name\":\"secret\",\"type\":\"int\"}]}"}`
	for _, c := range []struct {
		subject, aliasOf, strategy string
		isAdmitted                 bool
	}{
		{"t-value", "", "", true}, {"t-R", "", "", true}, {"t-key", "", "", false}, {"t-2-value", "", "", false},
		{"R", "", "", false}, {"R", "", schemaapi.RecordName, true}, {"u-value", "", schemaapi.RecordName, false},
		{"u-value", "u-value", "", true}, {"u-value", "v-value", "", false},
	} {
		responses := map[string]string{
			"/schemas/ids/1": fmt.Sprintf(record, ""), "/schemas/ids/1/subjects": fmt.Sprintf("[%q]", c.subject),
		}
		if c.aliasOf != "" {
			responses["/subjects/t-value/versions/latest"] = fmt.Sprintf(record, c.aliasOf)
		}
		d := detectorWith(t, http.StatusNotFound, notRegistered, responses)
		d.Restrict(map[string]string{schemaapi.ValueStrategyProperty: c.strategy})
		valid := []byte{0, 0, 0, 0, 1, 2}
		_, err := d.Value(t.Context(), valid)
		_, truncated := d.Value(t.Context(), valid[:5])
		if (err == nil) != c.isAdmitted || errors.Is(truncated, errForeign) == c.isAdmitted {
			t.Errorf("%+v: got %v and %v", c, err, truncated)
		}
		if has, err := d.HasSchemas(t.Context(), valid); !has || err != nil {
			t.Errorf("%+v: the table would be binary: %v", c, err)
		}
	}
}

func TestDetectorReadsAllThatAJSONSchemaAllows(t *testing.T) {
	const id, list = `"id":{"type":"integer"}`, `"l":{"type":"array","items":{"type":"object","properties":{"a":%s}}}`
	for _, c := range []struct{ properties, value, want string }{
		{id, `{"id":1}`, `{"id":1}`},
		{id, `{"id":1,"x":[2],"":3}`, `{"id":1,".additional":"{\"\":3,\"x\":[2]}"}`},
		{id + `,"m":{"type":"object"}`, `{"id":1,"m":{"k":1}}`, `{"id":1,"m":"{\"k\":1}"}`},
		{id + `,"m":{},"n":true`, `{"id":1,"m":"x","n":2}`, `{"id":1,"m":"\"x\"","n":"2"}`},
		{`"a":{"type":["null","string"]},"b":{"anyOf":[{"type":"number"},{"type":"null"}]}`, `{"a":"x","b":1.5}`,
			`{"a":"x","b":1.5}`},
		{fmt.Sprintf(list, "{}"), `{"l":[{"a":[1]},null]}`, `{"l":[{"a":"[1]"},null]}`},
		{`"e":{"enum":["a"]},"o":{"properties":{"a":{"type":"integer"}},"anyOf":[{"required":["a"]}]}`,
			`{"e":"a","o":{"a":1}}`, `{"e":"a","o":{"a":1}}`},
		{`"r":{"$ref":"#/$defs/R"}},"$defs":{"R":{"type":"object","properties":{"r":{"$ref":"#/$defs/R"}}}`,
			`{"r":{"r":{}}}`, `{"r":{"r":"{}"}}`},
		{id, `{"id":"x"}`, ""}, {id, `[]`, ""}, {`"m":{}`, `{"m":}`, ""},
	} {
		text := `{"type":"object","properties":{` + c.properties + `}}`
		d := detectorWith(t, http.StatusNotFound, notRegistered, map[string]string{
			"/schemas/ids/1": fmt.Sprintf(`{"schemaType":"JSON","schema":%q}`, text),
		})
		data, err := d.Value(t.Context(), []byte("\x00\x00\x00\x00\x01"+c.value))
		var got []byte
		if err == nil {
			got, err = sdk.JSON{}.Append(nil, sdk.Data{Value: data.Value})
		}
		if string(got) != c.want || (c.want == "") != errors.Is(err, tabletask.ErrUndecodable) {
			t.Errorf("%s with %s: got %s and %v", c.value, c.properties, got, err)
		}
	}
}
