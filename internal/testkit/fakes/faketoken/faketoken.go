package faketoken

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

// The client's credentials.
const (
	ID     = "app"
	Secret = "planted+word"
)

const granted = `{"access_token":"granted"`

type testCase struct {
	name    string
	handler http.Handler
	failure string // a part of the error, or "" if the client must return the token
}

func respond(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}
}

func cases(otherServer string) []testCase {
	quoted := `{"error":"invalid_client","error_description":"` + Secret + " " + url.QueryEscape(Secret) + `"}`
	return []testCase{
		{"number", respond(200, granted+`,"expires_in":3599}`), ""},
		{"string", respond(200, granted+`,"expires_in":"3599"}`), ""},
		{"fraction", respond(200, granted+`,"expires_in":3599.5}`), ""},
		{"huge lifetime", respond(200, granted+`,"expires_in":1e30}`), ""},
		{"no lifetime", respond(200, granted+`}`), ""},
		{"byte order mark", respond(200, "\ufeff"+granted+`}`), ""},
		{"form", respond(200, "access_token=granted&expires_in=60"), ""},
		{"status 201", respond(201, granted+`}`), ""},
		{"error with status 200", respond(200, `{"error":"invalid_scope"}`), "invalid_scope"},
		{"token with status 500", respond(500, granted+`}`), "500"},
		{"quoted secret", respond(401, quoted), "invalid_client"},
		{"long error", respond(400, `{"error":"`+strings.Repeat("long ", 10_000)+`"}`), "long"},
		{"too large", respond(200, "access_token=granted"+strings.Repeat("x", 1<<20)), "larger than"},
		{"307 on the server", http.RedirectHandler("/moved", http.StatusTemporaryRedirect), ""},
		{"302 on the server", http.RedirectHandler("/moved", http.StatusFound), "redirect"},
		{"307 to another server", http.RedirectHandler(otherServer, http.StatusTemporaryRedirect), "redirect"},
		{"redirect loop", http.RedirectHandler("/token", http.StatusTemporaryRedirect), "redirect"},
	}
}

// Run tests a client. request must create a client with ID and Secret, and return the access token
// that it obtains from issuer + "/token". The issuer also has an OpenID Connect discovery document.
func Run(t *testing.T, request func(issuer string) (token string, err error)) {
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		t.Error("another server received the token request")
	}))
	defer other.Close()
	for _, c := range cases(other.URL) {
		server := httptest.NewServer(provider(c.handler))
		token, err := request(server.URL)
		server.Close()
		text := fmt.Sprint(err)
		switch {
		case c.failure == "" && (err != nil || token != "granted"), !strings.Contains(text, c.failure):
			t.Errorf("%s: got %.20q and error %.200s, want error %q", c.name, token, text, c.failure)
		case strings.Contains(text, "planted"), strings.Contains(text, "granted"), len(text) > 2000:
			t.Errorf("%s: the error contains a secret or is too long: %.200s", c.name, text)
		}
	}
}

func provider(token http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/moved", authenticated(respond(200, granted+`}`)))
	mux.Handle("/token", authenticated(token))
	mux.HandleFunc("/.well-known/openid-configuration", func(w http.ResponseWriter, r *http.Request) {
		issuer := "http://" + r.Host
		fmt.Fprintf(w, `{"issuer":%q,"authorization_endpoint":%[1]q,"token_endpoint":"%[1]s/token"}`, issuer)
	})
	return mux
}

func authenticated(next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		known := password == url.QueryEscape(Secret) || r.PostFormValue("client_secret") == Secret
		if !known || r.PostFormValue("grant_type") == "" {
			http.Error(w, `{"error":"invalid_request"}`, http.StatusBadRequest)
			return
		}
		next.ServeHTTP(w, r)
	}
}
