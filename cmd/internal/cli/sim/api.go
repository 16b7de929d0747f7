package sim

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/base/units"
	"github.com/moldau/moldau/internal/codec/textfile"
	"github.com/moldau/moldau/sim/simtest"
)

// bodyBytesMax is the maximum size of a request body.
const bodyBytesMax = 16 << 20

// result is a verdict as JSON.
type result struct {
	OK    bool   `json:"ok"`
	Error string `json:"error,omitempty"`
	simtest.Verdict
}

func judge(verdict simtest.Verdict, allow []simtest.Anomaly) result {
	r := result{OK: true, Verdict: verdict}
	if err := r.Err(allow...); err != nil {
		r.OK, r.Error = false, err.Error()
	}
	return r
}

// newHandler returns the HTTP API of a cluster. Every verdict allows the given anomalies.
func newHandler(cluster *simtest.Cluster, allow []simtest.Anomaly) http.Handler {
	type pausePoint struct {
		ClientID string `json:"client_id"`
	}
	type injection struct {
		Incident string  `json:"incident"`
		ClientID *string `json:"client_id"`
	}
	mux := http.NewServeMux()
	mux.Handle("POST /expect", post(checkEffect, func(e simtest.Effect) error { cluster.Expect(e.Key, e.ID); return nil }))
	mux.Handle("POST /report", post(checkEffect, func(e simtest.Effect) error { cluster.Report(e.Key, e.ID); return nil }))
	mux.Handle("POST /pause-point", post(
		func(p pausePoint) error { return required("client_id", p.ClientID) },
		func(p pausePoint) error { cluster.PausePoint(p.ClientID); return nil }))
	mux.Handle("POST /inject", post(
		func(i injection) error {
			if err := checkIncident(i.Incident); err != nil {
				return fmt.Errorf("invalid incident %q: %w", i.Incident, err)
			}
			if i.ClientID != nil && *i.ClientID == "" {
				return errors.New("field client_id must not be empty")
			}
			return nil
		},
		func(i injection) error {
			if i.ClientID == nil {
				return cluster.Inject(simtest.Incident(i.Incident))
			}
			return cluster.InjectAt(simtest.Incident(i.Incident), *i.ClientID)
		}))
	mux.HandleFunc("GET /verdict", func(w http.ResponseWriter, r *http.Request) {
		timeout, more, err := parseVerdictQuery(r)
		if err != nil {
			reject(w, err)
			return
		}
		verdict, status := judge(cluster.Verdict(timeout), slices.Concat(allow, more)), http.StatusOK
		if !verdict.OK {
			status = http.StatusConflict // a client that ignores the body must still fail
		}
		respond(w, status, verdict)
	})
	return http.NewCrossOriginProtection().Handler(mux)
}

func parseVerdictQuery(r *http.Request) (timeout time.Duration, allow []simtest.Anomaly, err error) {
	query := r.URL.Query()
	for name := range query { //det:ok any unknown name is an error
		if name != "timeout" && name != "allow" {
			return 0, nil, fmt.Errorf("unknown parameter %q: must be timeout or allow", name)
		}
	}
	text := cmp.Or(query.Get("timeout"), "30s")
	if timeout, err = units.Duration(text); err != nil || timeout < 0 {
		return 0, nil, fmt.Errorf("invalid timeout %q: must be a duration such as 30s", text)
	}
	allow, err = parseAnomalies(strings.FieldsFunc(strings.Join(query["allow"], ","), func(r rune) bool { return r == ',' }))
	return timeout, allow, err
}

func checkEffect(e simtest.Effect) error { return required("id", e.ID) }

func required(field, value string) error {
	if value == "" {
		return fmt.Errorf("field %s is required", field)
	}
	return nil
}

// post returns a handler for a JSON object or an array of objects. It checks all objects before it
// applies the first.
func post[T any](check, apply func(T) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		items, err := decode[T](http.MaxBytesReader(w, r.Body, bodyBytesMax))
		for _, step := range []func(T) error{check, apply} {
			for i := 0; i < len(items) && err == nil; i++ {
				err = step(items[i])
			}
		}
		if err != nil {
			reject(w, err)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	}
}

func decode[T any](body io.Reader) (items []T, err error) {
	text, err := io.ReadAll(body)
	if err != nil {
		return nil, fmt.Errorf("cannot read the body, which may have up to %d bytes: %w", bodyBytesMax, err)
	}
	text, err = textfile.ToUTF8(text)
	if err != nil {
		return nil, err
	}
	text = bytes.TrimSpace(text)
	if len(text) == 0 {
		return nil, errors.New("the body is empty: send a JSON object or an array of objects")
	}
	if text[0] != '[' {
		text = slices.Concat([]byte("["), text, []byte("]"))
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	err = decoder.Decode(&items)
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		if _, field, isMember := strings.Cut(wrong.Field, "."); isMember { // the path starts with the item's index
			return nil, fmt.Errorf("field %s must be a string", field)
		}
	}
	if err == nil && decoder.InputOffset() < int64(len(text)) {
		err = errors.New("text follows the value")
	}
	if err != nil {
		return nil, fmt.Errorf("the body must be a JSON object or an array of objects: %w", err)
	}
	return items, nil
}

func reject(w http.ResponseWriter, err error) {
	respond(w, http.StatusBadRequest, map[string]string{"error": err.Error()})
}

func respond(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(body) // the client has disconnected
}
