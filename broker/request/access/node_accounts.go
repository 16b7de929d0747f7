package access

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/policy/sasl"
)

// NodeAccounts recognizes the names of nodes that authenticate with certificates or Kerberos.
type NodeAccounts struct {
	Settings *config.Broker
	// Image may be nil.
	Image *metaimage.Image
	// CertificateUser returns the user of the certificate that this node presents to a listener, or "".
	CertificateUser func(listener string) string
}

// Check rejects a client to which the issuer of another mechanism has given the name of a node. Only an
// administrator of the cluster can create a password, so passwords are always accepted.
func (n NodeAccounts) Check(mechanism, user string) error {
	if isPassword(mechanism) || !n.Settings.ExclusiveAccounts {
		return nil
	}
	required := ""
	for _, to := range []config.Between{n.Settings.ToBrokers(), n.Settings.ToControllers()} {
		if !n.isNode(to, user) {
			continue
		}
		required = mechanismOf(to)
		if required == mechanism {
			return nil
		}
	}
	if required == "" {
		return nil
	}
	return fmt.Errorf("the user %s is an account of the cluster, which authenticates with %s and not with %s: %s", user, required, mechanism, accountRemedy)
}

// isNode reports whether a user is this node or another one on the connections between nodes. No node knows
// the certificates of the others, so it assumes that they are super users with names like its own.
func (n NodeAccounts) isNode(to config.Between, user string) bool {
	own := n.ownName(to)
	switch {
	case own == "":
		return false
	case user == own:
		return true
	case !slices.Contains(n.Settings.SuperUsers, acl.User(user)):
		return false
	}
	return withoutDigits(user) == withoutDigits(own) || (!to.SASL && (strings.Contains(user, "CN=") || n.isHost(user)))
}

// ownName returns the user of this node, or "" if it has neither a certificate nor a Kerberos principal.
func (n NodeAccounts) ownName(to config.Between) string {
	switch {
	case to.Mechanism == sasl.GSSAPI:
		login, _ := n.Settings.Login(to.Listener) // validated at startup
		primary, _, _ := strings.Cut(login.Kerberos["principal"], "/")
		primary, _, _ = strings.Cut(primary, "@")
		return cmp.Or(primary, n.Settings.MechanismValue(to.Listener, sasl.GSSAPI, "sasl.kerberos.service.name"))
	case to.TLS && !to.SASL:
		return n.CertificateUser(to.Listener)
	}
	return ""
}

// isHost reports whether a registered node has a host name, with or without its domain.
func (n NodeAccounts) isHost(name string) bool {
	if n.Image == nil {
		return false
	}
	matches := func(host string) bool { return host == name || strings.HasPrefix(host, name+".") }
	for _, b := range n.Image.Brokers() {
		if slices.ContainsFunc(b.EndPoints, func(e metarecord.BrokerEndpoint) bool { return matches(e.Host) }) {
			return true
		}
	}
	for _, c := range n.Image.Controllers() {
		if slices.ContainsFunc(c.EndPoints, func(e metarecord.ControllerEndpoint) bool { return matches(e.Host) }) {
			return true
		}
	}
	return false
}

func withoutDigits(name string) string {
	return strings.Join(strings.FieldsFunc(name, unicode.IsDigit), "")
}
