package saas_test

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// with returns a copy of a configuration with further properties of the form name=value.
func with(config map[string]string, properties ...string) map[string]string {
	config = maps.Clone(config)
	for _, p := range properties {
		name, value, _ := strings.Cut(p, "=")
		config[name] = value
	}
	return config
}

// problems returns the validation errors of a configuration as one text.
func problems(t *testing.T, c *sdk.Connector, config map[string]string) (text string) {
	checked, wrong := sdk.NewConfig(c.Config, config)
	if len(wrong) == 0 {
		wrong = c.Check(t.Context(), checked)
	}
	for _, p := range wrong {
		text += p.Key + ": " + p.Text + "\n"
	}
	return text
}

// jsonRecords returns schemaless records. Each text is a JSON value, which may follow a JSON key and
// an arrow.
func jsonRecords(t *testing.T, texts ...string) []sdk.Record {
	t.Helper()
	records := sdktest.Records("t", make([]sdk.Data, len(texts))...)
	for i, text := range texts {
		key, value, keyed := strings.Cut(text, " -> ")
		if !keyed {
			key, value = "null", text
		}
		pair, err := sdk.ParseJSON([]byte("[" + key + "," + value + "]"))
		if err != nil {
			t.Fatal(err)
		}
		records[i].Key.Value, records[i].Value.Value = pair.([]any)[0], pair.([]any)[1]
	}
	return records
}

// debeziumTime returns a struct with one field of one of Debezium's temporal types.
func debeziumTime(field, typeName string, value any) sdk.Data {
	inner, _ := sdk.Infer(value)
	schema := &sdk.Schema{Type: sdk.Object, Fields: []sdk.Field{{Name: field, Schema: &sdk.Schema{Type: inner.Type, Name: "io.debezium.time." + typeName}}}}
	return sdk.Data{Schema: schema, Value: sdk.NewStruct(schema).Set(field, value)}
}

// get returns a field of a source record as text, or "" if it is null.
func get(r sdk.Record, name string) string {
	value, _ := r.Value.Value.(*sdk.Struct)
	if value == nil || value.Get(name) == nil {
		return ""
	}
	if text, ok := value.Get(name).(string); ok {
		return text
	}
	text, _ := sdk.JSON{TimesAsText: true}.Append(nil, sdk.Data{Schema: value.Schema.Fields[value.Schema.Field(name)].Schema, Value: value.Get(name)})
	return strings.Trim(string(text), `"`)
}

// show returns the named fields of the records, separated by commas and spaces.
func show(records []sdk.Record, names ...string) string {
	var lines []string
	for _, r := range records {
		var values []string
		for _, name := range names {
			values = append(values, get(r, name))
		}
		lines = append(lines, strings.Join(values, ","))
	}
	return strings.Join(lines, " ")
}

func distinct(records []sdk.Record, name string) int {
	return len(slices.Compact(slices.Sorted(slices.Values(strings.Fields(show(records, name))))))
}

func expect[T comparable](t *testing.T, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}

func expectText(t *testing.T, got, part string) {
	t.Helper()
	if !strings.Contains(got, part) {
		t.Errorf("%q does not contain %q", got, part)
	}
}

func put(t *testing.T, b *sdktest.Bench, records []sdk.Record) {
	t.Helper()
	if err := b.TryPut(records); err != nil {
		t.Fatal(err)
	}
}

// failure polls a source until it fails. It returns the error and the number of records before it.
func failure(t *testing.T, s *sdktest.Source) (n int, err error) {
	t.Helper()
	for began := time.Now(); time.Since(began) < time.Minute; {
		records, err := s.Task.Poll(t.Context())
		if err != nil {
			return n, err
		}
		n += len(records)
	}
	t.Fatal("the source did not fail")
	return n, nil
}

// trials runs the commit rule's trial for each HTTP fault. The fault applies only to the requests
// that write, so that tasks can still start. build returns the trial for a fake, and serves that fake
// with the given function.
func trials(t *testing.T, build func(t *testing.T, serve func(http.Handler) (url, timeout string)) sdktest.Trial) {
	for _, fault := range sdktest.HTTPFaults() {
		t.Run(fault.Name, func(t *testing.T) {
			t.Parallel()
			var server *sdktest.HostileServer
			trial := build(t, func(fake http.Handler) (string, string) {
				server = sdktest.Hostile(t, fake, sdktest.HTTPFault{Serve: func(w http.ResponseWriter, r *http.Request, healthy http.Handler) {
					if r.Method == http.MethodGet || strings.HasSuffix(r.URL.Path, "/token") {
						healthy.ServeHTTP(w, r)
					} else {
						fault.Serve(w, r, healthy)
					}
				}})
				if fault.Name == "timeout" {
					return server.URL, "2000"
				}
				return server.URL, "60000"
			})
			trial.Inject, trial.Heal = server.Inject, server.Heal
			trial.Run(t)
		})
	}
}
