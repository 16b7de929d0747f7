package service

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/secure/oauth"
	"github.com/moldau/moldau/secure"
)

// callerHeader names the original caller of a request that another service forwards. Its value is
// an address, a URL-encoded user name and the URL-encoded groups, if any. It is accepted only if the
// connection's certificate belongs to a super user.
const callerHeader = "X-Moldau-Caller"

// formatCaller returns the value of callerHeader.
func formatCaller(who acl.Caller) string {
	return strings.TrimSpace(cmp.Or(who.Host, "-") + " " + url.QueryEscape(who.Principal.Name) + " " + url.QueryEscape(string(who.Groups)))
}

// parseCaller is the inverse of formatCaller. It rejects a caller without a name.
func parseCaller(header string) (who acl.Caller, ok bool) {
	host, rest, _ := strings.Cut(header, " ")
	name, groups, _ := strings.Cut(rest, " ")
	name, nameErr := url.QueryUnescape(name)
	groups, groupsErr := url.QueryUnescape(groups)
	return acl.Caller{Principal: acl.User(name), Host: host, Groups: acl.Groups(groups)}, name != "" && nameErr == nil && groupsErr == nil
}

// credentials holds the unverified identity that a request presents.
type credentials struct {
	key    [sha256.Size]byte // cache key; equal for requests with the same credentials
	name   string
	as     []kgo.Opt // client options that present the credentials to the cluster
	host   string    // the caller's address, if this service authorizes the caller
	header string    // the Authorization header; empty for a certificate
	rules  *aclCache // replaces the service's ACL cache if it is not nil
	// verify checks the credentials locally and returns how long they remain valid. If it is nil,
	// the cluster checks them.
	verify func() (user string, groups acl.Groups, left time.Duration, err error)
}

func (c *callers) byCertificate() bool { return c.method == "CERTIFICATE" }

// credentialsOf returns the credentials of a request or of its session.
func (c *callers) credentialsOf(r *http.Request, session bool) (credentials, error) {
	header := r.Header.Get("Authorization")
	name, password, basic := r.BasicAuth()
	if basic && c.passwords != nil {
		if !c.passwords.admits(name, password) {
			return credentials{}, errUnknownCaller
		}
		host, _, _ := net.SplitHostPort(r.RemoteAddr)
		return credentials{key: sha256.Sum256([]byte(host + " " + header)), header: header, host: host, rules: c.passwordRules, verify: func() (string, acl.Groups, time.Duration, error) {
			if !c.passwords.admits(name, password) {
				return "", "", 0, errUnknownCaller
			}
			return name, "", callerTTL, nil
		}}, nil
	}
	if (c.method == "BASIC" || session) && basic {
		mechanism, err := c.host.clients.security.password(name, password)
		return credentials{key: sha256.Sum256([]byte(header)), header: header, name: name, as: []kgo.Opt{kgo.SASL(mechanism)}}, err
	}
	kind, token, ok := strings.Cut(header, " ")
	switch token = strings.TrimSpace(token); {
	case (c.method == "BEARER" || session) && ok && strings.EqualFold(kind, "bearer"):
		if c.tokens == nil {
			return credentials{key: sha256.Sum256([]byte(header)), header: header, as: []kgo.Opt{kgo.SASL(tokenMechanism(token))}}, nil
		}
		host, _, _ := net.SplitHostPort(r.RemoteAddr)
		return credentials{key: sha256.Sum256([]byte(host + " " + header)), header: header, host: host, rules: c.tokenRules, verify: func() (string, acl.Groups, time.Duration, error) {
			user, groups, ends, err := c.tokens.CheckWithGroups(token)
			if err == nil {
				err = c.checkAccount(user)
			}
			return user, groups, ends.Sub(c.host.now()), err
		}}, nil
	case c.byCertificate() && r.TLS != nil && len(r.TLS.VerifiedChains) > 0:
		return c.certificateCredentials(r)
	}
	return credentials{}, errUnknownCaller
}

// certificateCredentials returns the user that a request's certificate identifies. If a super user
// forwarded the request, it returns the original caller.
func (c *callers) certificateCredentials(r *http.Request) (creds credentials, err error) {
	shown := r.TLS.PeerCertificates[0]
	if creds.host, _, err = net.SplitHostPort(r.RemoteAddr); err != nil {
		return creds, err
	}
	if creds.name, err = c.names.User(secure.DN(shown.RawSubject)); err != nil || creds.name == "" {
		c.host.Logger.Info("cannot map a certificate to a user", "error", err)
		return creds, errUnknownCaller
	}
	var groups acl.Groups
	if other := r.Header.Get(callerHeader); other != "" {
		original, ok := parseCaller(other)
		if !ok || !slices.Contains(c.rules.superUsers, acl.User(creds.name)) {
			c.host.Logger.Warn("rejected a forwarded request: the forwarding user must be listed in super.users", "by", creds.name)
			return creds, errUnknownCaller
		}
		creds.host, creds.name, groups = original.Host, original.Principal.Name, original.Groups
	}
	creds.key = sha256.Sum256(append(fmt.Appendf(nil, "%q %q %q", creds.host, creds.name, string(groups)), shown.Raw...))
	user := creds.name
	creds.verify = func() (string, acl.Groups, time.Duration, error) {
		left := shown.NotAfter.Sub(c.host.now())
		if left <= 0 { // the certificate was valid when the connection was opened
			return "", "", 0, errors.New("the certificate has expired")
		}
		return user, groups, left, c.checkAccount(user)
	}
	return creds, nil
}

// checkAccount rejects a token or a certificate that has the name of a password account, whose
// permissions it would get. A service cannot list the cluster's accounts. If its own account has the
// prefix of those that nodes and the operator create, all names with that prefix are taken as theirs.
func (c *callers) checkAccount(user string) error {
	const managedPrefix = "moldau-"
	own := c.host.clients.security.user
	if own != "" && (user == own || (strings.HasPrefix(own, managedPrefix) && strings.HasPrefix(user, managedPrefix))) {
		return fmt.Errorf("the user %s is an account of the cluster, which authenticates only with a password", user)
	}
	return nil
}

// authenticateLocally authenticates a caller whose credentials the cluster cannot check. The
// caller's client uses the service's own credentials and sends only the requests that the ACLs
// allow for the caller.
func (c *callers) authenticateLocally(caller *Caller, creds credentials) error {
	user, groups, left, err := creds.verify()
	if err != nil {
		c.host.Logger.Info("rejected a caller's credentials", "error", err)
		return errUnknownCaller
	}
	caller.Name, caller.rules = cmp.Or(caller.Name, user), cmp.Or(creds.rules, c.rules)
	caller.who = acl.Caller{Principal: acl.User(user), Host: creds.host, Groups: groups}
	if err := caller.rules.checkForwarding(); err != nil {
		return err
	}
	caller.isAdmitted = func() bool {
		_, _, _, err := creds.verify()
		return err == nil
	}
	ends := c.host.Clock.Mono().Add(left)
	c.mu.Lock()
	caller.expires = min(caller.expires, ends)
	c.mu.Unlock()
	dial := c.host.clients.security.dialer(c.host.Dial)
	caller.as = append(slices.Clone(c.host.clients.security.own), kgo.DisableClientMetrics(), kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &authorizingConn{Conn: conn, caller: caller, life: c.host.Life}, nil
	}))
	caller.Client, err = c.host.client(caller.as, c.clientOpts())
	return err
}

func (h *Host) now() time.Time { return time.UnixMilli(h.Clock.Wall()) }

// tokenChecker returns a token validator that is configured by the same properties as a broker's.
func (h *Host) tokenChecker() (*oauth.Checker, error) {
	config, err := oauth.Read(h.Settings.plain)
	if err != nil {
		return nil, err
	}
	client := h.HTTP()
	client.Timeout = callerTimeout
	config.Now = h.now
	config.Get = func(url string) ([]byte, error) { return httpclient.GetDocument(h.Life, client, url) }
	return oauth.New(config)
}
