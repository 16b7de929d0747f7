package signin

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/moldau/moldau/clock/sysclock"
)

// A session survives an outage of the provider, and ends when the provider rejects its refresh token.
func TestFailedRefresh(t *testing.T) {
	var status atomic.Int32
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if r.Method == http.MethodGet {
			const document = `{"issuer":%q,"authorization_endpoint":%[1]q,"token_endpoint":%[1]q}`
			fmt.Fprintf(w, document, "http://"+r.Host)
			return
		}
		w.WriteHeader(int(status.Load()))
		fmt.Fprint(w, `{"access_token":"new","token_type":"Bearer","expires_in":1}`)
	}))
	defer provider.Close()
	on := sysclock.New()
	d := &Door{sessions: sessions{clock: on, entropy: zeros{}, all: map[string]session{}}}
	d.Clock, d.Logger = on, slog.New(slog.DiscardHandler)
	d.Provider = &Provider{Issuer: provider.URL, ClientID: "console", HTTP: provider.Client(), Clock: on}
	expired := session{name: "ann", header: "Bearer old", refreshToken: "r", expires: on.Mono().Add(-time.Second)}
	r := httptest.NewRequest(http.MethodGet, "/api/clusters", nil)
	r.AddCookie(&http.Cookie{Name: cookieName, Value: d.sessions.add(expired)})
	for _, step := range []struct {
		status int32
		header string
	}{{503, ""}, {200, "Bearer new"}, {400, ""}, {200, ""}} {
		status.Store(step.status)
		header, _ := d.Authorization(r)
		if header != step.header {
			t.Errorf("after status %d: got %q, want %q", step.status, header, step.header)
		}
	}
}

type zeros struct{}

func (zeros) Read([]byte) {}
