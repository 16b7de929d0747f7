package services

import (
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/service"
)

// httpsListener is the prefix of the TLS properties of a service's HTTPS listener. Without it, the
// service would also present the node's certificate to the brokers, and could become a super user.
const httpsListener = "listener.name.https."

// keystoreProperties returns the names of the properties that configure a key and its certificate.
func keystoreProperties() []string {
	return []string{"ssl.keystore.location", "ssl.keystore.password", "ssl.keystore.type", "ssl.keystore.key", "ssl.keystore.certificate.chain", "ssl.key.password"}
}

// inherit returns the properties that a service takes from a listener of its node if
// moldau.services.inherit is set. given has the properties of its connection, and own has those of its
// file. A service whose callers do not authenticate inherits no address, and so stays on loopback.
func (s *Login) inherit(def *service.Definition, l config.Listener, given, own []properties.Property) (inherited []properties.Property) {
	if !s.Config.ServicesInherit || def.Port == 0 {
		return nil
	}
	add := func(name, value string) {
		if value != "" {
			inherited = append(inherited, properties.Property{Name: name, Value: value})
		}
	}
	if !l.SASL() && lastValue(given, "ssl.keystore.location")+lastValue(given, "ssl.keystore.key") != "" {
		add("authentication.method", "CERTIFICATE")
		for _, name := range []string{"ssl.principal.mapping.rules", "super.users", "allow.everyone.if.no.acl.found"} {
			add(name, s.Config.ListenerValue(l.Name, name))
		}
	}
	method := lastValue(slices.Concat(given, inherited, own), "authentication.method")
	listeners := lastValue(own, "listeners")
	if listeners == "" {
		if method == "" || strings.EqualFold(method, "NONE") {
			return nil
		}
		scheme := "http://"
		if l.TLS() {
			scheme = "https://"
		}
		listeners = scheme + net.JoinHostPort(l.Host, strconv.Itoa(def.Port))
		add("listeners", listeners)
	}
	if lastValue(own, "listeners") == "" || listensEverywhere(listeners) {
		add("host.name", s.advertised(l).Host)
	}
	hasKeystore := slices.ContainsFunc(own, func(p properties.Property) bool {
		return strings.Contains(p.Name, "ssl.keystore.") && (def.Prefix == "" || !strings.HasPrefix(p.Name, def.Prefix))
	})
	if l.TLS() && strings.Contains(listeners, "https://") && !hasKeystore {
		for _, name := range keystoreProperties() {
			add(httpsListener+name, s.Config.ListenerValue(l.Name, name))
		}
	}
	return inherited
}

// advertised returns the address that the node advertises for a listener. It has no host if there is none.
func (s *Login) advertised(l config.Listener) config.Listener {
	i := slices.IndexFunc(s.Config.Advertised, func(a config.Listener) bool { return a.Name == l.Name })
	if i < 0 {
		return config.Listener{}
	}
	return s.Config.Advertised[i]
}

// listensEverywhere reports whether the first of a service's listeners binds all interfaces.
func listensEverywhere(listeners string) bool {
	first, _, _ := strings.Cut(listeners, ",")
	u, err := url.Parse(strings.TrimSpace(first))
	return err == nil && (u.Hostname() == "" || net.ParseIP(u.Hostname()).IsUnspecified())
}

// lastValue returns the value of a property, or "". The last of several values applies.
func lastValue(list []properties.Property, name string) string {
	for _, p := range slices.Backward(list) {
		if p.Name == name {
			return strings.TrimSpace(p.Value)
		}
	}
	return ""
}
