package http_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	httpconnect "github.com/moldau/moldau/connect/internal/connectors/http"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// endpoint stores the IDs of the rows that it receives. It responds to a batch that contains row 4
// with the status invalid, if that is set.
type endpoint struct {
	invalid int
	ids     sync.Map
}

func (e *endpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var rows []struct{ ID int64 }
	if json.NewDecoder(r.Body).Decode(&rows) != nil {
		return // like many endpoints, it accepts a GET request
	}
	for _, row := range rows {
		if row.ID == 4 && e.invalid != 0 {
			w.WriteHeader(e.invalid)
			return
		}
	}
	for _, row := range rows {
		e.ids.Store(row.ID, true)
	}
}

func (e *endpoint) trial(t *testing.T, fault sdktest.HTTPFault) sdktest.Trial {
	server, timeout := sdktest.Hostile(t, e, fault), "60"
	config := map[string]string{"http.api.url": server.URL, "batch.max.size": "3", "max.retries": "0", "http.timeout": timeout}
	return sdktest.Trial{
		Connector: httpconnect.Sink(), Config: config, Records: sdktest.Records("t", sdktest.Changing(9)...),
		Stored: func(r sdk.Record) bool { _, ok := e.ids.Load(r.Offset); return ok },
		Inject: func() {
			if server.Inject(); fault.Name == "timeout" {
				config["http.timeout"] = "1"
			}
		},
		Heal: func() { server.Heal(); config["http.timeout"] = timeout },
	}
}

func TestHostileEndpoint(t *testing.T) {
	t.Parallel() // the timeout mostly waits
	for _, fault := range append(sdktest.HTTPFaults(), sdktest.Respond("multi-status", http.StatusMultiStatus, `[{"status":500}]`)) {
		t.Run(fault.Name, func(t *testing.T) { new(endpoint).trial(t, fault).Run(t) })
	}
	for _, status := range []int{400, 409, 413, 414, 422} {
		t.Run(fmt.Sprint("one record gets ", status), func(t *testing.T) {
			trial := (&endpoint{invalid: status}).trial(t, sdktest.Respond("busy", http.StatusServiceUnavailable, ""))
			trial.Unwritable = []int64{4}
			trial.Run(t)
		})
	}
}

// The sink follows 307 with its body on the same server, and does not send records to another server.
func TestSinkRedirects(t *testing.T) {
	var target endpoint
	other := httptest.NewServer(&target)
	defer other.Close()
	mux := http.NewServeMux()
	mux.Handle("/in", &target)
	mux.Handle("/same", http.RedirectHandler("/in", http.StatusTemporaryRedirect))
	mux.Handle("/other", http.RedirectHandler(other.URL+"/?secret=1", http.StatusTemporaryRedirect))
	server := httptest.NewServer(mux)
	defer server.Close()
	for _, c := range [][2]string{{"/other", "the redirect to " + other.URL + "/ cannot be followed safely; set http.api.url"}, {"/same", "<nil>"}} {
		err := sdktest.New(t, httpconnect.Sink(), map[string]string{"http.api.url": server.URL + c[0], "batch.max.size": "3"}).TryPut(sdktest.Records("t", sdktest.Changing(3)...))
		if _, stored := target.ids.Load(int64(0)); !strings.Contains(fmt.Sprint(err), c[1]) || stored != (err == nil) {
			t.Errorf("%s: stored %v, %v", c[0], stored, err)
		}
	}
}

// Keys stay data in the URL, headers arrive as configured, and tombstones are counted.
func TestSinkRequest(t *testing.T) {
	var got []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/token" {
			fmt.Fprintf(w, `{"access_token":%q,"expires_in":"3599"}`, r.PostFormValue("client_id"))
			return
		}
		body, _ := io.ReadAll(r.Body)
		got = append(got, fmt.Sprintln(r.Host, r.URL.EscapedPath(), r.URL.Query(), r.Header["X-A"], r.Header.Get("Authorization"), body))
	}))
	defer server.Close()
	b := sdktest.New(t, httpconnect.Sink(), map[string]string{
		"http.api.url": server.URL + "/${key}?k=${key}", "headers": "Host: api.test|X-A:1|X-A:2", "request.body.format": "string",
		"auth.type": "oauth2", "oauth2.token.url": server.URL + "/token", "oauth2.client.id": "me", "oauth2.client.secret": "b", "oauth2.client.auth.mode": "url",
	})
	records := sdktest.Records("t", sdk.Data{Value: []byte{0, 255}}, sdk.Data{Value: "no key"}, sdk.Data{})
	records[0].Key.Value = "a/b&c=d+e"
	const want = "api.test /a%2Fb&c=d+e map[k:[a/b&c=d+e]] [1 2] Bearer me [0 255]\n"
	if err := b.TryPut(records); err != nil || strings.Join(got, "") != want || len(b.Rejected) != 1 || len(b.Skipped()) != 1 {
		t.Errorf("got %q, %v; rejected %v, skipped %v", got, err, b.Rejected, b.Skipped())
	}
}

// The source follows a redirect to another server without its headers, decodes the response, and
// escapes the cursor.
func TestSourceRequest(t *testing.T) {
	var got []string
	note := func(r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got = append(got, fmt.Sprintf("%s %s %s %s", r.Method, r.URL.RawQuery, r.Header["X-Key"], body))
	}
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		note(r)
		w.Header().Set("Content-Type", "application/json; charset=ISO-8859-1")
		io.WriteString(w, `{"items":["caf`+"\xe9"+`"],"next":"a\"b"}`)
	}))
	defer other.Close()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		note(r)
		http.Redirect(w, r, other.URL, http.StatusSeeOther)
	}))
	defer server.Close()
	s := sdktest.New(t, httpconnect.Source(), map[string]string{
		"http.request.url": server.URL, "http.request.method": "POST", "http.request.body": `{"after":"${offset.next}"}`, "http.request.params": "f=a&f=b",
		"http.request.headers": "X-Key: 1, 2", "http.response.list.pointer": "/items", "http.response.next.pointer": "/next", "kafka.topic": "t",
	}).Open()
	defer s.Close()
	records := s.Read(2)
	const want = `POST f=a&f=b [1, 2] {"after":""}|GET  [] |POST f=a&f=b [1, 2] {"after":"a\"b"}|GET  [] `
	if strings.Join(got, "|") != want || records[0].Value.Value != "café" {
		t.Errorf("got %q and %v", got, records[0].Value)
	}
}
