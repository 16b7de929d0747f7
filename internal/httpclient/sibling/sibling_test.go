package sibling

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"testing"

	"github.com/moldau/moldau/clock/manual"
)

// fakeHost records requests instead of sending them.
type fakeHost struct {
	managed bool
	local   string
	sent    string
}

func (h *fakeHost) Sibling(string) (string, bool) { return h.local, h.managed }
func (h *fakeHost) Login() (string, string)       { return "self", "password" }

func (h *fakeHost) RoundTrip(r *http.Request) (*http.Response, error) {
	user, _, _ := r.BasicAuth()
	h.sent = r.URL.Host + r.URL.RequestURI() + " " + cmp.Or(user, r.Header.Get("Authorization"), "anonymous")
	return &http.Response{Body: http.NoBody}, nil
}

func (h *fakeHost) service(t *testing.T, c Config) *Service {
	c.Kind, c.Host, c.Transport, c.Clock = cmp.Or(c.Kind, "registry"), h, h, manual.New()
	c.Discover = func(context.Context) string { return h.local }
	s, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestWhereCredentialsGo(t *testing.T) {
	node, host := fakeHost{managed: true, local: "http://own"}, fakeHost{local: "http://own"}
	starting, absent := fakeHost{managed: true}, fakeHost{}
	own, ann, reader := Identity{Own: true}, Identity{Caller: "ann", Own: true}, Identity{Own: true, Fallback: "reader"}
	open := Config{AnonymousURL: "http://default"}
	for i, c := range []struct {
		config Config
		host   fakeHost
		as     Identity
		want   string // empty for ErrAbsent
	}{
		{Config{}, node, reader, "own/a%2Fb self"},
		{Config{}, node, ann, "own/a%2Fb ann"},
		{Config{}, node, Identity{}, "own/a%2Fb anonymous"},
		{Config{Kind: "connect"}, node, own, "own/a%2Fb anonymous"},
		{Config{}, absent, own, ""},
		{open, host, own, "own/a%2Fb self"},
		{open, absent, own, "default/a%2Fb anonymous"},
		{open, absent, ann, ""},
		{open, absent, reader, ""},
		{open, starting, own, ""},
		{Config{URL: "http://own"}, node, own, "own/a%2Fb self"},
		{Config{URL: "http://own"}, starting, own, "own/a%2Fb anonymous"},
		{Config{URL: "http://far/p/"}, node, own, "far/p/a%2Fb anonymous"},
		{Config{URL: "http://far?k=v"}, node, reader, "far/a%2Fb?k=v reader"},
		{Config{URL: "http://bob:word@far"}, node, ann, "far/a%2Fb bob"},
		{Config{URL: "http://bob:word@far", Authorization: "token"}, node, ann, "far/a%2Fb token"},
	} {
		req, _ := http.NewRequest(http.MethodGet, "http://ignored/a%2Fb", nil)
		_, err := c.host.service(t, c.config).Send(req, c.as)
		if c.host.sent != c.want || errors.Is(err, ErrAbsent) != (c.want == "") {
			t.Errorf("case %d: got %q and error %v, want %q", i, c.host.sent, err, c.want)
		}
	}
}

// A forwarded request must not gain the permissions of the configured user.
func TestForwardingAddsNoCredentials(t *testing.T) {
	h := &fakeHost{local: "http://own"}
	req, _ := http.NewRequest(http.MethodGet, "/a", nil)
	_, err := h.service(t, Config{URL: "http://bob:word@own"}).RoundTrip(req)
	if err != nil || h.sent != "own/a anonymous" {
		t.Errorf("got %q, %v", h.sent, err)
	}
}

func TestOnlyAFoundAddressIsCached(t *testing.T) {
	h := &fakeHost{}
	s := h.service(t, Config{})
	for _, step := range [][2]string{{"", ""}, {"first", "first"}, {"second", "first"}, {"second", "second"}} {
		h.local = step[0]
		if got := s.local(t.Context()); got != step[1] {
			t.Errorf("%v: got %q", step, got)
		}
		s.config.Clock.(*manual.Clock).Advance(locationTTL / 2)
	}
}
