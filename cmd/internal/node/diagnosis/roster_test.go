package diagnosis

import (
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

func TestRoster(t *testing.T) {
	var r roster
	var now clock.Mono
	announce := func(principal, url string, uptime time.Duration, wantDown string) {
		t.Helper()
		if err := r.announce(healthapi.Service{Kind: "sql", URL: url, Principal: principal, UptimeMs: uptime.Milliseconds()}, now); err != nil {
			t.Fatal(err)
		}
		var down []string
		for _, s := range r.list(now) {
			if s.Down() {
				down = append(down, s.URL)
			}
		}
		if got := strings.Join(down, " "); got != wantDown {
			t.Fatalf("down: %q, want %q", got, wantDown)
		}
	}
	for _, url := range []string{"a", "b", "c", "d"} {
		announce("sql", url, time.Hour, "")
	}
	now = now.Add(time.Minute)
	announce("sql", "a", time.Hour+time.Minute, "b c d") // a survivor replaces no instance
	announce("eve", "b", time.Second, "b c d")           // nor does another principal
	announce("sql", "b", time.Second, "c d")             // a restart replaces only itself
	announce("sql", "e", time.Second, "d")               // a new address replaces one instance
	announce("sql", "e", 2*time.Second, "d")
	if !r.forget("d", now) || r.forget("x", now) {
		t.Error("forget must report whether it found the instance")
	}
	announce("sql", "e", 3*time.Second, "")
}
