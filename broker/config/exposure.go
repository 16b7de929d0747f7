package config

import (
	"net/netip"
	"slices"
	"strings"
)

// exposure warns about listeners that other hosts can reach without authentication. Kafka's sample
// configuration has such a listener: PLAINTEXT://:9092 binds to all interfaces.
func (l *loader) exposure(b *Broker) {
	var open []string
	for _, o := range b.Listeners {
		if exposed(o, b.ListenerValue(o.Name, "ssl.client.auth")) {
			open = append(open, o.String())
		}
	}
	if len(open) > 0 {
		l.warn("listeners are open to the network without authentication: %s; any client that can connect can read, write and delete all data", strings.Join(open, ", "))
	}
	switch host, _, err := splitHostPort(b.HTTPListen); {
	case err != nil || local(host):
	case b.HTTPTokenFile == "" && b.Secured() && !b.HTTPMetricsPublic:
		l.warn("moldau.http.listen=%s serves metrics without names: set moldau.http.metrics.token.file", b.HTTPListen)
	case b.HTTPTokenFile == "" && b.HTTPDiagnostics == "network" && !b.Secured():
		l.warn("moldau.http.listen=%s is open to the network without authentication; any client that can connect can read metrics and profiles", b.HTTPListen)
	case b.HTTPTokenFile == "" || b.HTTPMetricsPublic:
		l.warn("moldau.http.listen=%s is open to the network without authentication; any client that can connect can read metrics", b.HTTPListen)
	case b.HTTPTLSListener == "":
		l.warn("moldau.http.listen=%s receives its token without encryption: set moldau.http.tls.listener", b.HTTPListen)
	}
}

// unadvertised warns about a listener that nodes are about to use among themselves, but cannot find.
func (l *loader) unadvertised(b *Broker) {
	for _, o := range b.ClientListeners() {
		if slices.Contains(b.InterBrokerToo, o.Name) && !slices.ContainsFunc(b.Advertised, func(a Listener) bool { return a.Name == o.Name }) {
			l.warn("listener %s is missing from advertised.listeners: add it before clients or inter.broker.listener.name use it", o.Name)
		}
	}
}

// Exposed returns the listeners of a broker that other hosts can reach without authentication. The
// setting function returns a property as the broker describes it.
func Exposed(setting func(name string) string) (open []string) {
	listeners, err := parseListeners("listeners", splitList(setting("listeners")))
	if err != nil {
		return nil
	}
	protocols, err := parseProtocols(setting("listener.security.protocol.map"))
	if err != nil {
		return nil
	}
	for _, o := range listeners {
		auth := setting("listener.name." + strings.ToLower(o.Name) + ".ssl.client.auth")
		if auth == "" {
			auth = setting("ssl.client.auth")
		}
		if o.Protocol = protocols[o.Name]; exposed(o, auth) {
			open = append(open, o.String())
		}
	}
	return open
}

// Secured reports whether the node has an authorizer, or authenticates the clients of a listener.
func (b *Broker) Secured() bool {
	return b.Authorize || slices.ContainsFunc(b.Listeners, func(o Listener) bool {
		return authenticates(o, b.ListenerValue(o.Name, "ssl.client.auth"))
	})
}

func authenticates(o Listener, clientAuth string) bool {
	return o.SASL() || (o.TLS() && strings.EqualFold(trim(clientAuth), "required"))
}

func exposed(o Listener, clientAuth string) bool {
	return !authenticates(o, clientAuth) && !local(o.Host)
}

// local reports whether host is reachable only from this host. Every name other than localhost is
// assumed to be reachable from other hosts.
func local(host string) bool {
	address, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && address.IsLoopback()
}
