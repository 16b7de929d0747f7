package masterkey

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/base/longlock"
)

const (
	podTokenFile = "/var/run/secrets/kubernetes.io/serviceaccount/token"
	// loginInterval is the time between Kubernetes logins, which prove that the node could start again.
	loginInterval = time.Hour
	// lockoutPause is the time before a rejected secret ID is tried again. By default, Vault locks a role
	// for all nodes after five failures that are less than 15 minutes apart. The pause doubles up to
	// lockoutPauseMax, because the failures of several nodes add up.
	lockoutPause    = 16 * time.Minute
	lockoutPauseMax = 24 * time.Hour
	// lockedPause is the time between the logins to a role that may be locked. They do not extend the lock.
	lockedPause = 30 * time.Second
)

// login obtains tokens from the Kubernetes or the AppRole auth method.
type login struct {
	server  *vaultServer
	options url.Values
	appRole bool
	mount   string

	mu       longlock.Lock
	current  lease // as it was issued
	loggedIn time.Time
	renewAt  time.Time // zero if the token does not expire
	// denied means that the token has replaced a denied one. Another login would then not help.
	denied  bool
	refusal refusal
}

// refusal is an AppRole login that the server has rejected.
type refusal struct {
	proof proof
	until time.Time
	pause time.Duration // the last pause after an invalid secret ID
	err   error
}

// proof is the body of a login request.
type proof struct {
	Role     string `json:"role,omitempty"`
	JWT      string `json:"jwt,omitempty"`
	RoleID   string `json:"role_id,omitempty"`
	SecretID string `json:"secret_id,omitempty"`
}

func newLogin(server *vaultServer, options url.Values) (vaultAuth, error) {
	method := options.Get("auth")
	l := &login{server: server, options: options, appRole: method == "approle", mount: cmp.Or(options.Get("auth-mount"), method)}
	l.mount = path.Join("auth", strings.TrimPrefix(l.mount, "auth/"))
	switch {
	case !l.appRole && options.Get("role") == "":
		return nil, errors.New("auth=kubernetes needs role=NAME")
	case l.appRole && (options.Get("role-id") == "") == (options.Get("role-id-file") == ""):
		return nil, errors.New("auth=approle needs either role-id=ID or role-id-file=PATH")
	}
	return l, nil
}

// proof reads the files, which may have been replaced.
func (l *login) proof() (p proof, err error) {
	p = proof{Role: l.options.Get("role"), RoleID: l.options.Get("role-id")}
	if !l.appRole {
		p.JWT, err = readSecret("jwt-file", cmp.Or(l.options.Get("jwt-file"), podTokenFile))
		if err != nil {
			err = fmt.Errorf("%w; mount the pod's service account token, or set jwt-file=PATH", err)
		}
		return p, err
	}
	if p.RoleID == "" {
		p.RoleID, err = readSecret("role-id-file", l.options.Get("role-id-file"))
	}
	if file := l.options.Get("secret-id-file"); file != "" && err == nil { // a role may need none
		p.SecretID, err = readSecret("secret-id-file", file)
	}
	if err != nil {
		err = fmt.Errorf("%w; save the ID in that file", err)
	}
	return p, err
}

// token reports a rejected login as temporary, so that a starting node waits for new credentials. If the
// node exited, its supervisor would restart it, and it would forget its pause.
func (l *login) token(ctx context.Context, rejected string) (string, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	token, err := l.obtain(ctx, rejected)
	if rejection(err) != 0 || err != nil && l.refusal.err != nil { // the file may be empty while it is replaced
		err = unavailable{err}
	}
	return token, err
}

func (l *login) obtain(ctx context.Context, rejected string) (string, error) {
	if rejected == "" || rejected != l.current.Auth.Token {
		err := l.refresh(ctx)
		if l.current.Auth.Token != "" && !isTemporary(err) {
			err = nil // the token may still be valid; renew reports the failed login
		}
		return l.current.Auth.Token, err
	}
	if l.denied && time.Since(l.loggedIn) < loginInterval && l.alive(ctx) {
		return rejected, nil
	}
	err := l.logIn(ctx)
	l.denied = err == nil
	return l.current.Auth.Token, err
}

// alive reports whether the server still knows the token.
func (l *login) alive(ctx context.Context) bool {
	return l.server.do(ctx, vaultRequest{route: "auth/token/lookup-self", token: l.current.Auth.Token}, new(any)) == nil
}

// refresh renews the token after half of its life. It logs in if the token cannot get a full life again.
func (l *login) refresh(ctx context.Context) error {
	if l.current.Auth.Token == "" {
		return l.logIn(ctx)
	}
	if l.renewAt.IsZero() || time.Now().Before(l.renewAt) {
		return nil
	}
	renewed, err := l.server.renewSelf(ctx, l.current.Auth.Token)
	if err != nil && rejection(err) == 0 {
		return err
	}
	if renewed.lifetime() < l.current.lifetime() {
		return l.logIn(ctx)
	}
	l.renewAt = time.Now().Add(renewed.lifetime() / 2)
	return nil
}

func (l *login) logIn(ctx context.Context) error {
	p, err := l.proof()
	if err != nil {
		return err
	}
	if p == l.refusal.proof && time.Now().Before(l.refusal.until) {
		return l.refusal.err
	}
	var issued lease
	err = l.server.do(ctx, vaultRequest{route: path.Join(l.mount, "login"), body: p, secret: p.JWT + p.SecretID}, &issued)
	response, _ := errors.AsType[*vaultError](err)
	switch {
	case response != nil && response.message == "": // a load balancer's page says nothing about the credentials
		return err
	case rejection(err) != 0 && l.appRole:
		return l.pauseAfter(p, err)
	case rejection(err) != 0:
		return fmt.Errorf("%w; check auth-mount, that the role is bound to the pod's service account, and that Vault can reach the Kubernetes API", err)
	case err != nil:
		return err
	case issued.Auth.Token == "":
		return fmt.Errorf("the login at %s returned no token; check auth-mount, and that the role needs no MFA", l.mount)
	}
	if old := l.current.Auth.Token; old != "" && old != issued.Auth.Token { // a caching proxy returns the same token
		_ = l.server.do(ctx, vaultRequest{route: "auth/token/revoke-self", token: old, body: struct{}{}}, new(any)) // otherwise it expires
	}
	l.current, l.loggedIn, l.renewAt, l.denied = issued, time.Now(), time.Time{}, false
	l.refusal = refusal{}
	if issued.lifetime() > 0 {
		l.renewAt = l.loggedIn.Add(issued.lifetime() / 2)
	}
	return nil
}

// pauseAfter records a rejected AppRole login, and adds the remedy to its error. Vault responds to an
// invalid secret ID with status 400, and only those failures count toward a lock.
func (l *login) pauseAfter(p proof, err error) error {
	r := &l.refusal
	if p != r.proof {
		*r = refusal{proof: p}
	}
	if rejection(err) == http.StatusBadRequest {
		r.pause = min(max(2*r.pause, lockoutPause), lockoutPauseMax)
		r.until = time.Now().Add(r.pause)
		r.err = fmt.Errorf("%w; check the role ID, and put a valid secret ID into secret-id-file", err)
	} else {
		r.until = time.Now().Add(lockedPause)
		r.err = fmt.Errorf("%w; check auth-mount, and whether the failed logins of another node have locked the role (sys/locked-users)", err)
	}
	return r.err
}

func (l *login) renew(ctx context.Context) (r Renewal, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	err = l.refresh(ctx)
	switch {
	case err != nil:
		return r, err
	case l.appRole:
		r.Expires, err = l.secretExpiry(ctx)
	case time.Since(l.loggedIn) >= loginInterval:
		err = l.logIn(ctx)
	}
	r.Due = l.renewAt
	return r, err
}

// secretExpiry looks up the secret ID, because a login would count as one of its uses. The result is zero
// if the secret ID does not expire, or if the policy does not allow the request.
func (l *login) secretExpiry(ctx context.Context) (time.Time, error) {
	p, err := l.proof()
	role := l.current.Auth.Metadata["role_name"]
	if p.SecretID == "" || role == "" {
		return time.Time{}, err
	}
	var out struct {
		Data struct {
			Expires time.Time `json:"expiration_time"`
		}
	}
	route := path.Join(l.mount, "role", role, "secret-id/lookup")
	err = l.server.do(ctx, vaultRequest{route: route, token: l.current.Auth.Token, body: proof{SecretID: p.SecretID}, secret: p.SecretID}, &out)
	switch rejection(err) {
	case http.StatusForbidden:
		err = nil
	case http.StatusNoContent, http.StatusNotFound:
		err = errors.New("the secret ID has expired or is used up, so the node could not start again; put a new one into secret-id-file")
	}
	return out.Data.Expires, err
}
