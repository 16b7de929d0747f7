package access

import (
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/policy/sasl"
	"github.com/moldau/moldau/broker/request/internal/errorresponse"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/clock"
)

// Clients authenticate with SaslHandshake and SaslAuthenticate (keys 17 and 36, KIP-152, KIP-368).
// Until a client has authenticated, a SASL listener accepts no other request except ApiVersions.

// Logins performs SASL authentication for the clients of a node's listeners.
type Logins struct {
	cfg LoginsConfig
	own sasl.Memo
	// tokens caches the credentials of delegation tokens, because the tasks of a job share one token.
	tokens   sasl.Memo
	counters map[loginKind]*loginCounters
}

// LoginsConfig configures Logins.
type LoginsConfig struct {
	// Of holds the configuration of each listener that requires SASL.
	Of map[string]config.Login
	// Image returns the metadata image, which contains the SCRAM users.
	Image func() *metaimage.Image
	// Token validates an OAUTHBEARER token and returns its user and expiration time. If it is nil,
	// all tokens are rejected.
	Token func(listener, token string) (user string, ends time.Time, err error)
	// TokenWithGroups replaces Token if it is not nil.
	TokenWithGroups func(listener, token string) (user string, groups acl.Groups, ends time.Time, err error)
	// Kerberos starts a GSSAPI exchange. It is required if a listener enables that mechanism.
	Kerberos func(listener string) sasl.Server
	// TokenSecret is the key that signs delegation tokens. If it is empty, they are rejected.
	TokenSecret string
	Clock       clock.Clock
	Entropy     clock.Entropy
	Events      event.Sink
	// Notice receives an audit entry for each successful or failed authentication. It must not
	// block. It may be nil.
	Notice func(audit.Entry)
	// MayJoin reports whether a caller may act as a node of the cluster.
	MayJoin func(acl.Caller) bool
	// CheckAccount returns an error if a user must not authenticate with a mechanism. It may be nil.
	CheckAccount func(listener, mechanism, user string) error
}

// Decoder decodes SaslHandshake and SaslAuthenticate requests. Its errors close the connection.
type Decoder interface {
	DecodeSASL(*server.Request) (kmsg.Request, error)
}

// NewLogins returns a Logins with the given configuration.
func NewLogins(cfg LoginsConfig) *Logins {
	return &Logins{cfg: cfg, counters: newLoginCounters(cfg.Of)}
}

// Wants reports whether a listener requires SASL authentication.
func (l *Logins) Wants(listener string) bool {
	if l == nil {
		return false
	}
	_, ok := l.cfg.Of[listener]
	return ok
}

// login is the authentication state of a connection.
type login struct {
	of        config.Login
	mechanism string     // empty before the handshake
	user      string     // the user name that the client last presented
	token     string     // the id of the delegation token that the client last presented
	byToken   bool       // the client has authenticated with a delegation token
	groups    acl.Groups // of the OAuth token that the client last presented
	exchange  sasl.Server
	expires   time.Time  // expiration of the credential; zero if it does not expire
	until     clock.Mono // reauthentication deadline; 0 if there is none
	node      bool       // the client claims to be another node
}

// Gate intercepts every request before the handler. It returns taken == false if the handler should
// process the request. If l is nil, no listener requires SASL.
func (l *Logins) Gate(d Decoder, req *server.Request) (body server.Body, taken bool, err error) {
	c := req.Conn
	if !l.Wants(c.Listener.Name) || c.Plain {
		if req.Key == keySASLHandshake || req.Key == keySASLAuthenticate {
			return l.unexpectedSASL(d, req)
		}
		return nil, false, nil
	}
	in, _ := c.Login.(*login)
	if in == nil {
		in = &login{of: l.cfg.Of[c.Listener.Name]}
		c.Login = in
	}
	switch req.Key {
	case keySASLHandshake:
		if !c.Unproven && in.until == 0 {
			return l.unexpectedSASL(d, req)
		}
		in.node = string(req.ClientID) == kafka.NodeClientID
		return l.handshake(d, req, in)
	case keySASLAuthenticate:
		if in.exchange == nil {
			return l.unexpectedSASL(d, req)
		}
		return l.authenticate(d, req, in)
	case keyAPIVersions:
		if c.Unproven && in.mechanism == "" {
			return nil, false, nil
		}
	}
	if c.Unproven {
		return nil, true, server.Refused{Text: fmt.Sprintf("received %s before authentication: listener %s requires SASL", kmsg.NameForKey(req.Key), c.Listener.Name)}
	}
	if in.until != 0 && l.cfg.Clock.Mono() > in.until {
		return nil, true, server.Refused{Text: "the SASL session expired and the client did not reauthenticate"}
	}
	if account := c.Account.Load(); account != nil {
		account.ChangesUsers.Store(req.Key == keyAlterUserSCRAMCredentials)
	}
	return nil, false, nil
}

const (
	keySASLHandshake    = 17
	keyAPIVersions      = 18
	keySASLAuthenticate = 36

	keyAlterUserSCRAMCredentials = 51
)

// unexpectedSASL responds to a SASL request on a listener that does not use SASL, or on a
// connection that has already authenticated. The client reports the error code to its user. If the
// connection were closed instead, the client would retry indefinitely.
func (l *Logins) unexpectedSASL(d Decoder, req *server.Request) (server.Body, bool, error) {
	r, err := d.DecodeSASL(req)
	if err != nil {
		return nil, true, err
	}
	resp := errorresponse.New(r, kafka.ErrIllegalSASLState, "SASL authentication is not expected on this connection")
	resp.SetVersion(req.Version)
	return resp, true, nil
}

// handshake starts a SASL exchange with the mechanism that the client chose.
func (l *Logins) handshake(d Decoder, req *server.Request, in *login) (server.Body, bool, error) {
	r, err := d.DecodeSASL(req)
	if err != nil {
		return nil, true, err
	}
	resp := kmsg.NewPtrSASLHandshakeResponse()
	resp.Version, resp.SupportedMechanisms = req.Version, in.of.Mechanisms
	mechanism := r.(*kmsg.SASLHandshakeRequest).Mechanism
	again := !req.Conn.Unproven
	switch {
	case !slices.Contains(in.of.Mechanisms, mechanism):
		resp.ErrorCode, req.Last = int16(kafka.ErrUnsupportedSASLMechanism), true
		return resp, true, nil
	case again && mechanism != in.mechanism:
		resp.ErrorCode, req.Last = int16(kafka.ErrIllegalSASLState), true
		return resp, true, nil
	}
	in.user, in.token, in.groups, in.expires = "", "", "", time.Time{}
	in.mechanism, in.exchange = mechanism, l.newExchange(req.Conn, in, mechanism)
	if req.Version == 0 { // version 0 is followed by raw tokens until authentication completes
		conn := req.Conn
		conn.Raw = func(token []byte) ([]byte, error) {
			out, done, err := in.exchange.Step(token)
			if err == nil && done {
				err = l.complete(conn, in)
				conn.Raw = nil
			}
			if err != nil {
				l.report(conn, in, err)
				return nil, server.Refused{Text: "authentication failed: " + err.Error()}
			}
			if out == nil && mechanism != sasl.GSSAPI { // only GSSAPI ends without a response
				out = []byte{}
			}
			return out, nil
		}
	}
	return resp, true, nil
}

// authenticate performs the next step of the SASL exchange.
func (l *Logins) authenticate(d Decoder, req *server.Request, in *login) (server.Body, bool, error) {
	r, err := d.DecodeSASL(req)
	if err != nil {
		return nil, true, err
	}
	resp := kmsg.NewPtrSASLAuthenticateResponse()
	resp.Version = req.Version
	out, done, err := in.exchange.Step(r.(*kmsg.SASLAuthenticateRequest).SASLAuthBytes)
	if err == nil && done {
		err = l.complete(req.Conn, in)
	}
	if err != nil {
		l.report(req.Conn, in, err)
		l.cfg.Clock.Sleep(in.of.FailedDelay, req.Conn.Closed())
		in.exchange, req.Last = nil, true
		resp.ErrorCode, resp.ErrorMessage = int16(kafka.ErrSASLAuthenticationFailed), new(authFailureText(in.mechanism, err))
		return resp, true, nil
	}
	resp.SASLAuthBytes = out
	if resp.SASLAuthBytes == nil {
		resp.SASLAuthBytes = []byte{}
	}
	if done && in.until != 0 {
		resp.SessionLifetimeMillis = in.until.Sub(l.cfg.Clock.Mono()).Milliseconds()
	}
	return resp, true, nil
}

func authFailureText(mechanism string, err error) string {
	text := "Authentication failed during authentication due to invalid credentials with SASL mechanism " + mechanism
	if !errors.Is(err, sasl.ErrRefused) {
		text += ": " + err.Error()
	}
	return text
}

// complete admits a client that has authenticated. A client that reauthenticates must keep the same
// principal, and gets the groups of its new token.
func (l *Logins) complete(c *server.Conn, in *login) (err error) {
	who, entry := acl.User(in.exchange.User()), audit.Entry{Host: c.Host, Allowed: true}
	if in.token != "" {
		if who, in.expires, err = l.tokenUser(in.token); err != nil {
			return err
		}
		entry.Resource, entry.Name = acl.DelegationToken.String(), in.token
	}
	if l.cfg.CheckAccount != nil {
		err = l.cfg.CheckAccount(c.Listener.Name, in.mechanism, who.Name)
		if err != nil {
			return err
		}
	}
	if !c.Unproven && who != c.Principal {
		return errors.New("the principal cannot change during reauthentication")
	}
	if isPassword(in.mechanism) {
		c.Account.Store(&server.Account{Name: who.Name})
		if l.removedDuringExchange(in, who.Name) { // a later removal finds the account
			return sasl.ErrRefused
		}
	}
	c.Principal, c.Unproven, in.exchange, in.byToken = who, false, nil, in.token != ""
	c.Groups = in.groups
	if in.byToken && l.AssignsGroups() { // the owner may have joined a group since the token was issued
		c.Groups = acl.UnknownGroups
	}
	entry.Principal, entry.Groups = who.String(), c.Groups.String()
	l.notice(entry)
	l.counters[loginKind{c.Listener.Name, in.mechanism}].succeeded.Add(1)
	now := l.cfg.Clock.Mono()
	life, own := in.of.ReauthMaxBy[in.mechanism]
	if !own {
		life = in.of.ReauthMax
	}
	if in.node && l.cfg.MayJoin(c.Caller()) {
		life = 0 // nodes never reauthenticate, because an expired session would stop replication
	}
	if !in.expires.IsZero() {
		left := in.expires.Sub(time.UnixMilli(l.cfg.Clock.Wall()))
		if life <= 0 || left < life {
			life = max(left, time.Millisecond)
		}
	}
	if in.until = 0; life > 0 {
		in.until = now.Add(life)
	}
	return nil
}

func (l *Logins) removedDuringExchange(in *login, user string) bool {
	if in.token != "" {
		return l.storedToken(in.token) == nil
	}
	return !l.userExists(in, user)
}

// notice writes an authentication attempt to the audit log.
func (l *Logins) notice(e audit.Entry) {
	if l.cfg.Notice != nil {
		e.Request = "SaslAuthenticate"
		l.cfg.Notice(e)
	}
}

// userExists reports whether a user with a password exists.
func (l *Logins) userExists(in *login, user string) bool {
	if _, ok := in.of.Passwords[user]; ok {
		return true
	}
	for _, own := range in.of.Own {
		if own.User == user {
			return true
		}
	}
	_, long := l.storedCredential(sasl.ScramSHA512, user)
	_, short := l.storedCredential(sasl.ScramSHA256, user)
	return long || short
}

func (l *Logins) report(c *server.Conn, in *login, err error) {
	e := audit.Entry{Principal: acl.Anonymous.String(), Host: c.Host}
	if in.user != "" {
		e.Resource = acl.UserResource.String()
		if l.userExists(in, in.user) { // an unknown name may be a password that was typed in the wrong field
			e.Name = in.user
		}
	}
	if in.token != "" {
		e.Resource = acl.DelegationToken.String()
		if l.storedToken(in.token) != nil {
			e.Name = in.token
		}
	}
	l.notice(e)
	l.counters[loginKind{c.Listener.Name, in.mechanism}].failed.Add(1)
	l.cfg.Events.Emit(LoginFailed{Listener: c.Listener.Name, Host: c.Host, Mechanism: in.mechanism, Err: err})
}

// newExchange returns the server side of a SASL exchange for the mechanism.
func (l *Logins) newExchange(c *server.Conn, in *login, mechanism string) sasl.Server {
	switch mechanism {
	case sasl.Plain:
		return sasl.NewPlain(func(user, password string) bool { return l.checkPassword(in, user, password) })
	case sasl.GSSAPI:
		return l.cfg.Kerberos(c.Listener.Name)
	case sasl.OAuthBearer:
		return sasl.NewBearer(func(token string) (string, error) {
			return l.checkBearer(c.Listener.Name, in, token)
		})
	}
	var nonce [24]byte
	l.cfg.Entropy.Read(nonce[:])
	return sasl.NewScram(mechanism, base64.StdEncoding.EncodeToString(nonce[:]),
		func(user string) (sasl.Credential, bool) { return l.credential(in, mechanism, user) },
		func(id string) (sasl.Credential, bool) { return l.tokenCredential(in, mechanism, id) })
}

// checkPassword verifies a PLAIN password against the configuration, or else against the user's
// SCRAM credentials. The password must match every SCRAM credential of the user. Kafka's tools can
// change the credential of a single mechanism. In that case neither password is accepted, so an old
// password that was meant to be revoked does not work.
func (l *Logins) checkPassword(in *login, user, password string) bool {
	in.user = user
	if want, ok := in.of.Passwords[user]; ok {
		return subtle.ConstantTimeCompare([]byte(want), []byte(password)) == 1
	}
	if own := in.of.Own[sasl.Plain]; own.User == user && len(in.of.Passwords) == 0 {
		return subtle.ConstantTimeCompare([]byte(own.Password), []byte(password)) == 1
	}
	known := false
	for _, mechanism := range []string{sasl.ScramSHA512, sasl.ScramSHA256} {
		if c, ok := l.storedCredential(mechanism, user); ok {
			if !c.Proves(mechanism, password) {
				return false
			}
			known = true
		}
	}
	return known
}

// ownIterations is the SCRAM iteration count of the credential that is derived from this node's own
// password.
const ownIterations = 4096

// credential returns a user's SCRAM credential. This node's own credential is available before
// there is any metadata. All nodes of a cluster share it and use it to authenticate to each other.
func (l *Logins) credential(in *login, mechanism, user string) (sasl.Credential, bool) {
	in.user = user
	if c, ok := l.storedCredential(mechanism, user); ok {
		return c, true
	}
	own := in.of.Own[mechanism]
	if own.User != user || user == "" {
		return sasl.Credential{}, false
	}
	salt := []byte("moldau " + strings.ToLower(mechanism) + " " + user)
	c, err := l.own.Derive(mechanism, own.Password, salt, ownIterations)
	return c, err == nil
}

// storedCredential returns a SCRAM credential from the metadata.
func (l *Logins) storedCredential(mechanism, user string) (sasl.Credential, bool) {
	img := l.cfg.Image()
	if img == nil {
		return sasl.Credential{}, false
	}
	number := int8(1)
	if mechanism == sasl.ScramSHA512 {
		number = 2
	}
	c := img.Scram(user, number)
	if c == nil {
		return sasl.Credential{}, false
	}
	return sasl.Credential{Salt: c.Salt, StoredKey: c.StoredKey, ServerKey: c.ServerKey, Iterations: int(c.Iterations)}, true
}
