package clikit

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestServiceFailsOver(t *testing.T) {
	start := func(name string, readiness func(*http.Request) int) *httptest.Server {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Connection", "close")
			_, password, _ := r.BasicAuth()
			body, _ := io.ReadAll(r.Body)
			switch {
			case r.URL.Path == "/readyz":
				w.WriteHeader(readiness(r))
			case password == "":
				w.WriteHeader(http.StatusUnauthorized)
			default:
				fmt.Fprint(w, name, " ", password, " ", string(body))
			}
		}))
		t.Cleanup(s.Close)
		return s
	}
	ready := func(*http.Request) int { return http.StatusOK }
	dead, first, second := start("dead", ready), start("first", ready), start("second", ready)
	dead.Close()
	loading := start("loading", func(*http.Request) int { return http.StatusServiceUnavailable })
	frozen := start("frozen", func(r *http.Request) int {
		<-r.Context().Done()
		return http.StatusOK
	})
	open := func(list string) (post func() string) {
		a := New(nil, io.Discard, io.Discard, func(string) string { return "" })
		a.Timeout, a.security.User, a.security.Password = time.Minute, "ann", "word"
		u, client, err := RegistryFlag().Client(a, list, a.Timeout)
		return func() string {
			if err != nil {
				return err.Error()
			}
			resp, err := client.Post(u.String()+"/subjects", "text/plain", strings.NewReader("body"))
			if err != nil {
				return err.Error()
			}
			defer resp.Body.Close()
			text, _ := io.ReadAll(resp.Body)
			return string(text)
		}
	}
	withLogin := strings.NewReplacer("//", "//bob:a,b@").Replace
	for list, want := range map[string]string{
		dead.URL + "," + first.URL:                              "first word body",
		frozen.URL + ", " + loading.URL + "," + first.URL + ",": "first word body",
		dead.URL + "," + loading.URL:                            "loading word body",
		withLogin(dead.URL + "," + first.URL):                   "first a,b body",
		withLogin(dead.URL) + "," + first.URL:                   "may differ only in the host",
		dead.URL + "," + dead.URL:                               "refused",
	} {
		if got := open(list)(); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", list, got, want)
		}
	}

	post := open(first.URL + "," + second.URL)
	stopped, remaining := first, "second word body"
	if post() == remaining { // the first one was slow
		stopped, remaining = second, "first word body"
	}
	stopped.Close()
	if got := post(); got != remaining {
		t.Errorf("after the instance has stopped: got %q, want %q", got, remaining)
	}
}

func TestUnansweredWriteMayHaveTakenEffect(t *testing.T) {
	abort := func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }
	closing := httptest.NewServer(http.HandlerFunc(abort))
	defer closing.Close()
	dead := httptest.NewServer(nil)
	dead.Close()
	for _, c := range []struct{ method, address, want string }{
		{http.MethodPost, closing.URL, "may have taken effect"},
		{http.MethodGet, closing.URL, "cannot reach"},
		{http.MethodPost, dead.URL, "cannot reach"},
	} {
		a := New(nil, io.Discard, io.Discard, func(string) string { return "" })
		at, client, err := RegistryFlag().Client(a, c.address, time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		_, err = client.Do(&http.Request{Method: c.method, URL: at, Header: http.Header{}})
		if got := Unreachable("the registry", at, err); !strings.Contains(got.Error(), c.want) {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
