package console

import (
	"encoding/json"
	"net/http"
	"testing"

	"github.com/moldau/moldau/tests/framework/consoleapi"
)

func call(t *testing.T, console, method, path, body string) (int, string) {
	t.Helper()
	return consoleapi.Console{T: t, URL: console}.Call(method, path, body)
}

// copyByFiles exports a topic whose records have a schema, imports the file again, and checks that
// the newest record has the same bytes.
func copyByFiles(t *testing.T, console, brokers, topic string) {
	t.Helper()
	want := last(t, brokers, topic)
	for _, c := range []struct {
		form, query string
		status      int
	}{{"jsonl", "", http.StatusOK}, {"csv", "", http.StatusOK}, {"csv", "?valueSubject=" + topic + "-value", http.StatusOK}} {
		_, file := call(t, console, "GET", "/topics/"+topic+"/export?from=oldest&limit=1&form="+c.form, "")
		status, response := call(t, console, "POST", "/topics/"+topic+"/import"+c.query, file)
		if got := last(t, brokers, topic); status != c.status || string(got.Value) != string(want.Value) {
			shown, _ := json.Marshal(file)
			t.Errorf("%s%s: %d %s; %s became %q, want %q", c.form, c.query, status, response, shown, got.Value, want.Value)
		}
	}
}
