package convert

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/moldau/moldau/connect/internal/tabletask"
	"github.com/moldau/moldau/connect/sdk"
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
