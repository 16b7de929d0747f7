package broker

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/policy/sasl"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/security/tlshost"
	"github.com/moldau/moldau/net/tlsnet"
	"github.com/moldau/moldau/net/transport"
)

// Security supplies the TLS configuration and the callbacks that identify clients. The embedding
// program provides them, because they involve reading key and certificate files and contacting
// token issuers.
type Security struct {
	// ServerTLS returns a listener's TLS configuration and is called for each connection. ClientTLS
	// returns the configuration for connections to the listener of that name on other nodes.
	ServerTLS, ClientTLS func(listener string) (*tls.Config, error)
	// UserOf returns the user name for a client certificate.
	UserOf func(listener string, state *tls.ConnectionState) (string, error)
	// Token validates an OAUTHBEARER token and returns its user and expiration time. If Token is
	// nil, all tokens are rejected.
	Token func(listener, token string) (user string, ends time.Time, err error)
	// TokenWithGroups replaces Token, and also returns the user's groups. It is required if a listener
	// has a groups claim.
	TokenWithGroups func(listener, token string) (user string, groups acl.Groups, ends time.Time, err error)
	// KerberosServer starts a GSSAPI exchange with a client of a listener. KerberosClient starts one
	// with the listener of that name on another host. They are required if GSSAPI is configured.
	KerberosServer func(listener string) sasl.Server
	KerberosClient func(listener, host string) (sasl.Client, error)
}

const (
	// handshakeTimeout is the time limit for a client's TLS handshake.
	handshakeTimeout = 10 * time.Second
	// rejectedLinger is how long a rejected client's connection stays open so that the client can
	// read the error.
	rejectedLinger = 100 * time.Millisecond
)

// checkSecurity returns an error if the configured listeners need TLS or Kerberos and s does not
// provide it.
func checkSecurity(set *config.Broker, s *Security) error {
	need := set.ToControllers().TLS || set.ToBrokers().TLS
	for _, l := range set.Listeners {
		need = need || l.TLS()
	}
	if need && (s == nil || s.ServerTLS == nil || s.ClientTLS == nil) {
		return errors.New("broker config: a listener uses TLS, but Config.Security provides no keys")
	}
	if set.UsesKerberos() && (s == nil || s.KerberosServer == nil || s.KerberosClient == nil) {
		return errors.New("broker config: a listener uses GSSAPI, but Config.Security does not provide Kerberos")
	}
	return nil
}

// newLogins creates the authentication state for all listeners.
func (b *Broker) newLogins() (*access.Logins, error) {
	cfg := access.LoginsConfig{Of: map[string]config.Login{}, Clock: b.cfg.Clock, Entropy: b.cfg.Entropy, Events: b.cfg.Events, Image: b.imageIfAny, Notice: b.cfg.Notice, MayJoin: b.mayJoin}
	cfg.CheckAccount = b.checkAccount
	cfg.TokenSecret = b.cfg.Settings.Tokens().Secret
	if b.cfg.Security != nil {
		cfg.Token, cfg.Kerberos = b.cfg.Security.Token, b.cfg.Security.KerberosServer
		cfg.TokenWithGroups = b.cfg.Security.TokenWithGroups
	}
	for _, l := range b.cfg.Settings.Listeners {
		if !l.SASL() {
			continue
		}
		login, err := b.cfg.Settings.Login(l.Name)
		if err != nil {
			return nil, err
		}
		if login.Groups && cfg.TokenWithGroups == nil {
			return nil, fmt.Errorf("broker config: listener %s has a groups claim, but Config.Security does not provide TokenWithGroups", l.Name)
		}
		cfg.Of[l.Name] = login
	}
	return access.NewLogins(cfg), nil
}

// imageIfAny returns the current metadata image, or nil if there is none yet.
func (b *Broker) imageIfAny() *metaimage.Image {
	if h := b.published.Load(); h != nil {
		return h.Load()
	}
	return nil
}

// checkAccount returns an error if a user must not authenticate with a mechanism.
func (b *Broker) checkAccount(listener, mechanism, user string) error {
	nodes := access.NodeAccounts{Settings: b.cfg.Settings, Image: b.imageIfAny(), CertificateUser: b.certificateUser}
	return cmp.Or(access.CheckAccount(nodes.Settings, nodes.Image, listener, mechanism, user), nodes.Check(mechanism, user))
}

// certificateUser returns the user of the certificate that this node presents to a listener of the other
// nodes. It returns "" if the node cannot authenticate with a certificate.
func (b *Broker) certificateUser(listener string) string {
	cfg, err := b.cfg.Security.ClientTLS(listener)
	if err != nil || len(cfg.Certificates) == 0 || b.cfg.Security.UserOf == nil {
		return ""
	}
	leaf := cfg.Certificates[0].Leaf
	if leaf == nil {
		leaf, err = x509.ParseCertificate(cfg.Certificates[0].Certificate[0])
		if err != nil {
			return ""
		}
	}
	user, _ := b.cfg.Security.UserOf(listener, &tls.ConnectionState{PeerCertificates: []*x509.Certificate{leaf}}) // empty after an error
	return user
}

// mayJoin reports whether a caller may act as another node of the cluster.
func (b *Broker) mayJoin(who acl.Caller) bool { return b.access.MayAct(who, b.imageIfAny()) }

// listenSecured wraps ln with TLS if the listener is configured for it.
func (b *Broker) listenSecured(l config.Listener, ln transport.Listener) transport.Listener {
	if !l.TLS() {
		return ln
	}
	secured := &securedListener{Listener: ln, name: l.Name, layer: b.tls, security: b.cfg.Security, plainToo: l.Controller && b.cfg.Settings.ControllerPlain}
	if !l.SASL() {
		secured.notice = b.cfg.Notice
		secured.checkAccount = b.checkAccount
	}
	return secured
}

type securedListener struct {
	transport.Listener
	name     string
	layer    *tlsnet.Layer
	security *Security
	// plainToo is set if the listener also accepts plaintext connections.
	plainToo bool
	// notice receives an audit entry for each client that authenticates with a certificate. It is
	// nil if clients must also authenticate with SASL.
	notice func(audit.Entry)
	// checkAccount is nil if SASL decides who the client is.
	checkAccount func(listener, mechanism, user string) error
}

// Accept does not wait for the client. The connection's own goroutine performs the handshake.
func (l *securedListener) Accept() (transport.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	config, err := l.security.ServerTLS(l.name)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("TLS configuration of listener %s: %w", l.name, err), c.Close())
	}
	if l.plainToo {
		return &dualModeConn{Conn: c, of: l, config: config}, nil
	}
	return &securedConn{Conn: l.layer.Server(c, config), listener: l}, nil
}

// securedConn is a client's TLS connection. It implements server.Entering.
type securedConn struct {
	*tlsnet.Conn
	listener *securedListener
}

// Enter performs the TLS handshake and returns the principal in the client's certificate.
func (c *securedConn) Enter() (who acl.Principal, plain bool, err error) {
	state, err := c.Handshake(handshakeTimeout)
	if err != nil {
		c.Linger(rejectedLinger)
		return acl.Anonymous, false, fmt.Errorf("TLS handshake: %w", err)
	}
	if len(state.PeerCertificates) == 0 || c.listener.security.UserOf == nil {
		return acl.Anonymous, false, nil
	}
	user, err := c.listener.security.UserOf(c.listener.name, &state)
	if err != nil {
		return acl.Anonymous, false, err
	}
	if c.listener.checkAccount != nil {
		err = c.listener.checkAccount(c.listener.name, access.Certificate, user)
	}
	if c.listener.notice != nil {
		c.listener.notice(audit.Entry{Principal: acl.User(user).String(), Host: server.HostOf(c.RemoteAddr()), Request: "TLSHandshake", Allowed: err == nil})
	}
	return acl.User(user), false, err
}

// peerNetwork is the network through which a node reaches other nodes. It adds TLS and SASL if
// their listeners require them.
type peerNetwork struct {
	transport.Network
	to       config.Between
	layer    *tlsnet.Layer
	security *Security
	entropy  clock.Entropy
	own      *sasl.Memo
	expected string // replaces the dialed address as the server's identity, unless it is empty
}

// toBrokers and toControllers return the networks for the inter-broker and controller listeners.
func (b *Broker) toBrokers() transport.Network     { return b.secureTo(b.cfg.Settings.ToBrokers()) }
func (b *Broker) toControllers() transport.Network { return b.secureTo(b.cfg.Settings.ToControllers()) }

func (b *Broker) secureTo(to config.Between) transport.Network {
	if !to.TLS && !to.SASL {
		return b.toNodes
	}
	return &peerNetwork{Network: b.toNodes, to: to, layer: b.tls, security: b.cfg.Security, entropy: b.cfg.Entropy, own: &b.salted}
}

// Expecting implements transport.Verifying.
func (n *peerNetwork) Expecting(address string) transport.Network {
	pinned := *n
	pinned.expected = address
	return &pinned
}

// Dial connects and authenticates. The timeout applies to each step.
func (n *peerNetwork) Dial(address string, timeout time.Duration, stop <-chan struct{}) (transport.Conn, error) {
	c, err := n.Network.Dial(address, timeout, stop)
	if err != nil {
		return nil, err
	}
	secured, err := n.enter(c, cmp.Or(n.expected, address), max(timeout, time.Second))
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", address, err), c.Close())
	}
	return secured, nil
}

func (n *peerNetwork) enter(c transport.Conn, address string, timeout time.Duration) (transport.Conn, error) {
	if n.to.TLS {
		cfg, err := n.security.ClientTLS(n.to.Listener)
		if err != nil {
			return nil, err
		}
		host, _, _ := net.SplitHostPort(address)
		over := n.layer.Client(c, tlshost.For(cfg, cmp.Or(cfg.ServerName, host)))
		if _, err := over.Handshake(timeout); err != nil {
			return nil, fmt.Errorf("TLS handshake: %w", err)
		}
		c = over
	}
	if !n.to.SASL {
		return c, nil
	}
	err := errors.Join(c.SetReadTimeout(timeout), c.SetWriteTimeout(timeout))
	if err == nil {
		err = n.authenticate(c, address)
	}
	if err == nil {
		err = errors.Join(c.SetReadTimeout(0), c.SetWriteTimeout(0))
	}
	return c, err
}

// authenticate performs the SASL exchange with the mechanism configured for connections between
// nodes.
func (n *peerNetwork) authenticate(c transport.Conn, address string) error {
	talk, err := n.newExchange(address)
	if err != nil {
		return err
	}
	hello := kmsg.NewPtrSASLHandshakeRequest()
	hello.Version, hello.Mechanism = 1, n.to.Mechanism
	resp, err := roundTrip(c, hello)
	if err != nil {
		return err
	}
	if code := kafka.ErrorCode(resp.(*kmsg.SASLHandshakeResponse).ErrorCode); code != kafka.ErrNone {
		return fmt.Errorf("authenticate with %s: %w", n.to.Mechanism, code)
	}
	var in []byte
	for {
		out, done, err := talk.Step(in)
		if err != nil || done && out == nil {
			return err
		}
		step := kmsg.NewPtrSASLAuthenticateRequest()
		step.Version, step.SASLAuthBytes = 1, out
		resp, err := roundTrip(c, step)
		if err != nil {
			return err
		}
		r := resp.(*kmsg.SASLAuthenticateResponse)
		if r.ErrorCode != 0 && r.ErrorMessage != nil && n.to.Mechanism == sasl.GSSAPI { // the message names the cause
			return fmt.Errorf("the remote node rejected this node's ticket: %w: %s", kafka.ErrorCode(r.ErrorCode), *r.ErrorMessage)
		}
		if r.ErrorCode != 0 {
			return fmt.Errorf("the remote node rejected this node's %s authentication: %w", n.to.Mechanism, kafka.ErrorCode(r.ErrorCode))
		}
		if done {
			return nil
		}
		in = r.SASLAuthBytes
	}
}

// newExchange returns the client side of a SASL exchange with the node at an address.
func (n *peerNetwork) newExchange(address string) (sasl.Client, error) {
	switch n.to.Mechanism {
	case sasl.Plain:
		return sasl.NewPlainClient(n.to.Login.User, n.to.Login.Password), nil
	case sasl.GSSAPI:
		host, _, _ := net.SplitHostPort(address)
		return n.security.KerberosClient(n.to.Listener, host)
	}
	var nonce [24]byte
	n.entropy.Read(nonce[:])
	return n.own.NewScramClient(n.to.Mechanism, n.to.Login.User, n.to.Login.Password, base64.StdEncoding.EncodeToString(nonce[:])), nil
}

// saslResponseBytesMax is the maximum size of a SASL response.
const saslResponseBytesMax = 64 << 10

// roundTrip sends one request of a SASL exchange and returns the response.
func roundTrip(c transport.Conn, req kmsg.Request) (kmsg.Response, error) {
	if _, err := c.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID(kafka.NodeClientID)).AppendRequest(nil, req, 1)); err != nil {
		return nil, fmt.Errorf("authenticate: %w", err)
	}
	var size [4]byte
	if _, err := io.ReadFull(c, size[:]); err != nil {
		return nil, fmt.Errorf("authenticate: %w", err)
	}
	n := binary.BigEndian.Uint32(size[:])
	if n < 4 || n > saslResponseBytesMax {
		return nil, fmt.Errorf("authenticate: invalid response size of %d bytes", n)
	}
	body := make([]byte, n)
	if _, err := io.ReadFull(c, body); err != nil {
		return nil, fmt.Errorf("authenticate: %w", err)
	}
	resp := req.ResponseKind()
	resp.SetVersion(req.GetVersion())
	return resp, resp.ReadFrom(body[4:])
}
