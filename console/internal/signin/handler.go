package signin

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/console/internal/public"
	"github.com/moldau/moldau/internal/httpclient/oauthtoken"
	"github.com/moldau/moldau/internal/service"
)

const (
	routePrefix   = "/api/sign-"
	attemptCookie = "moldau-sign-in" // ties the provider's callback to the browser that started the sign-in
	attemptTime   = 10 * time.Minute
	// requestBytesMax limits a sign-in request. The client is not authenticated yet, and the
	// session stores the username and password.
	requestBytesMax = 4 << 10
)

// Config configures the sign-in methods.
type Config struct {
	// Passwords enables sign-in with a cluster username and password.
	Passwords bool
	Provider  *Provider // nil disables OpenID Connect
	// URL is the address at which browsers reach the console. If it is empty, the request's Host
	// and X-Forwarded headers are used.
	URL     string
	Clock   clock.Clock
	Entropy clock.Entropy
	Logger  *slog.Logger
	// Life is canceled when the process shuts down.
	Life context.Context
}

// Door serves the sign-in routes and manages sessions. It implements service.Visitors for the
// console.
type Door struct {
	Config
	sessions sessions
	mux      *http.ServeMux
}

// New returns a Door for the given configuration.
func New(c Config) (*Door, error) {
	d := &Door{Config: c, sessions: sessions{clock: c.Clock, entropy: c.Entropy, all: map[string]session{}}, mux: http.NewServeMux()}
	if c.Provider != nil {
		if err := c.Provider.open(c.Life); err != nil {
			return nil, err
		}
		d.mux.HandleFunc("GET /api/sign-in/provider", d.toProvider)
		d.mux.HandleFunc("GET /api/sign-in/back", d.callback)
	}
	d.mux.HandleFunc("GET /api/sign-in", d.methods)
	d.mux.HandleFunc("POST /api/sign-in", d.password)
	d.mux.HandleFunc("POST /api/sign-out", d.signOut)
	return d, nil
}

func (d *Door) ServeHTTP(w http.ResponseWriter, r *http.Request) { d.mux.ServeHTTP(w, r) }

// Open implements service.Visitors. The static pages contain no cluster data, so only the API
// requires authentication, except for the sign-in routes.
func (d *Door) Open(r *http.Request) bool {
	return !strings.HasPrefix(r.URL.Path, "/api/") || strings.HasPrefix(r.URL.Path, routePrefix)
}

// SignedIn reports whether a request belongs to a session. Requests that authenticate with a client
// certificate or an Authorization header have no session.
func (d *Door) SignedIn(r *http.Request) bool {
	_, _, ok := d.sessions.of(r)
	return ok
}

// Authorization implements service.Visitors. It first refreshes a token that is about to expire.
func (d *Door) Authorization(r *http.Request) (header, name string) {
	id, one, ok := d.sessions.of(r)
	if !ok {
		return "", ""
	}
	if one.expires == 0 || d.Clock.Mono().Add(skew) < one.expires {
		return one.header, one.name
	}
	one.renewing.Lock()
	defer one.renewing.Unlock()
	if _, now, ok := d.sessions.of(r); ok && now.expires != one.expires { // another request has refreshed the token
		return now.header, now.name
	}
	if one.refreshToken == "" || d.Provider == nil {
		d.sessions.end(id)
		return "", ""
	}
	fresh, err := d.Provider.renew(r.Context(), one)
	if oauthtoken.Temporary(err) { // the next request tries again
		d.Logger.Warn("cannot refresh the token of a session", "user", one.name, "error", err)
		if d.Clock.Mono() < one.expires {
			return one.header, one.name
		}
		return "", ""
	}
	if err != nil {
		d.Logger.Info("session ended because its token could not be refreshed", "user", one.name, "error", err)
		d.sessions.end(id)
		return "", ""
	}
	d.sessions.renew(id, fresh)
	return fresh.header, one.name
}

// Rejected implements service.Visitors. It ends all sessions with the credentials, so that they stay
// closed if the password returns.
func (d *Door) Rejected(header string) { d.sessions.endAll(header) }

// methods lists the available sign-in methods.
func (d *Door) methods(w http.ResponseWriter, _ *http.Request) {
	body := map[string]any{"password": d.Passwords}
	if d.Provider != nil {
		body["provider"] = d.Provider.Issuer
	}
	reply(w, http.StatusOK, body)
}

func reply(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has disconnected
}

// password starts a session for a cluster user. The cluster verifies the password on the next
// request.
func (d *Door) password(w http.ResponseWriter, r *http.Request) {
	var credentials struct{ User, Password string }
	data, err := io.ReadAll(http.MaxBytesReader(w, r.Body, requestBytesMax))
	if err == nil {
		err = service.DecodeBody(data, &credentials, 0)
	}
	if err != nil || !d.Passwords || credentials.User == "" || strings.Contains(credentials.User, ":") {
		service.Refuse(w, http.StatusBadRequest, http.StatusBadRequest, "a username and a password are required")
		return
	}
	header := "Basic " + base64.StdEncoding.EncodeToString([]byte(credentials.User+":"+credentials.Password))
	d.startSession(w, r, session{name: credentials.User, header: header})
	reply(w, http.StatusOK, struct{}{})
}

// startSession starts a session and ends the browser's previous session.
func (d *Door) startSession(w http.ResponseWriter, r *http.Request, one session) {
	if id, _, ok := d.sessions.of(r); ok {
		d.sessions.end(id)
	}
	http.SetCookie(w, d.cookie(r, cookieName, d.sessions.add(one), 0))
}

func (d *Door) signOut(w http.ResponseWriter, r *http.Request) {
	if id, _, ok := d.sessions.of(r); ok {
		d.sessions.end(id)
	}
	http.SetCookie(w, d.cookie(r, cookieName, "", -1))
	reply(w, http.StatusOK, struct{}{})
}

// cookie returns a cookie that scripts cannot read and cross-site forms do not send. Browsers do
// not send it to other applications below other paths of the same host.
func (d *Door) cookie(r *http.Request, name, value string, age int) *http.Cookie {
	base := public.URL(d.URL, r)
	return &http.Cookie{Name: name, Value: value, Path: cmp.Or(base.Path, "/"), MaxAge: age, HttpOnly: true, SameSite: http.SameSiteLaxMode, Secure: base.Scheme == "https"}
}

// redirectURI returns the URL to which the provider sends the browser back.
func (d *Door) redirectURI(r *http.Request) string {
	return public.URL(d.URL, r).String() + "/api/sign-in/back"
}

// toProvider redirects the browser to the provider.
func (d *Door) toProvider(w http.ResponseWriter, r *http.Request) {
	state, verifier := secret(d.Entropy), secret(d.Entropy)
	to, err := d.Provider.begin(r.Context(), d.redirectURI(r), state, verifier)
	if err != nil {
		d.fail(w, r, err)
		return
	}
	attempt := url.Values{"state": {state}, "verifier": {verifier}, "to": {r.URL.Query().Get("to")}}
	http.SetCookie(w, d.cookie(r, attemptCookie, base64.RawURLEncoding.EncodeToString([]byte(attempt.Encode())), int(attemptTime.Seconds())))
	http.Redirect(w, r, to, http.StatusSeeOther)
}

// callback handles the redirect from the provider and sends the browser to the page that it
// originally requested.
func (d *Door) callback(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	attempt, err := d.attempt(r)
	switch {
	case err == nil && q.Get("error") != "":
		err = errors.New("the identity provider denied the sign-in: " + q.Get("error") + " " + q.Get("error_description"))
	case err == nil && (q.Get("state") == "" || q.Get("state") != attempt.Get("state")):
		err = errors.New("the response belongs to a different sign-in attempt")
	}
	var one session
	if err == nil {
		one, err = d.Provider.redeem(r.Context(), d.redirectURI(r), q.Get("code"), attempt.Get("verifier"))
	}
	http.SetCookie(w, d.cookie(r, attemptCookie, "", -1))
	if err != nil {
		d.fail(w, r, err)
		return
	}
	d.startSession(w, r, one)
	http.Redirect(w, r, localPath(public.URL(d.URL, r).Path, attempt.Get("to")), http.StatusSeeOther)
}

func (d *Door) attempt(r *http.Request) (url.Values, error) {
	cookie, err := r.Cookie(attemptCookie)
	if err != nil {
		return nil, errors.New("the sign-in timed out, or cookies are disabled in this browser")
	}
	text, err := base64.RawURLEncoding.DecodeString(cookie.Value)
	if err != nil {
		return nil, err
	}
	return url.ParseQuery(string(text))
}

// fail redirects to the sign-in page with an error message.
func (d *Door) fail(w http.ResponseWriter, r *http.Request, err error) {
	d.Logger.Info("OpenID Connect sign-in failed", "error", err)
	http.Redirect(w, r, public.URL(d.URL, r).Path+"/?sign-in="+url.QueryEscape(err.Error()), http.StatusSeeOther)
}

// localPath returns to if it is a path below the console's prefix, and the console's first page
// otherwise. This prevents open redirects.
func localPath(prefix, to string) string {
	u, err := url.Parse(to)
	if err != nil || u.IsAbs() || u.Host != "" || !strings.HasPrefix(u.Path, prefix+"/") || strings.HasPrefix(u.Path, "//") || strings.ContainsRune(to, '\\') {
		return prefix + "/"
	}
	return u.RequestURI()
}
