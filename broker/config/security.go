package config

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/protocol/usergroups"
	"github.com/moldau/moldau/internal/security/jaas"
)

// TLS reports whether the listener encrypts connections.
func (l Listener) TLS() bool { return strings.HasSuffix(l.Protocol, "SSL") }

// SASL reports whether the listener requires SASL authentication.
func (l Listener) SASL() bool { return strings.HasPrefix(l.Protocol, "SASL_") }

// mechanisms are the supported SASL mechanisms.
var mechanisms = []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "GSSAPI"}

// Login is the SASL configuration of a listener: how clients authenticate to this node, and how
// this node authenticates to other nodes.
type Login struct {
	Mechanisms []string
	// Passwords holds the PLAIN users defined in the configuration. All other users are stored in
	// the cluster metadata.
	Passwords map[string]string
	// Own holds this node's credentials for each mechanism.
	Own map[string]Credentials
	// Kerberos holds the JAAS options for GSSAPI, such as keyTab and principal.
	Kerberos map[string]string
	// Groups is true if OAuth tokens give users their groups.
	Groups bool
	// ReauthMax is the time after which a client must reauthenticate. Zero disables
	// reauthentication.
	ReauthMax time.Duration
	// ReauthMaxBy overrides ReauthMax for individual mechanisms.
	ReauthMaxBy map[string]time.Duration
	// FailedDelay is how long the node delays its response to a failed authentication.
	FailedDelay time.Duration
}

// Credentials are a user and a password.
type Credentials struct{ User, Password string }

// ListenerValue returns the value of a property for a listener. A per-listener value takes
// precedence over the node's value and the default.
func (b *Broker) ListenerValue(listener, name string) string {
	if text, ok := b.OfListeners["listener.name."+strings.ToLower(listener)+"."+name]; ok {
		return text
	}
	l := b.Layers()
	if e := table.byBroker[name]; e != nil {
		return l.effective(e).Text
	}
	return ""
}

// MechanismValue returns the value of a property for one SASL mechanism of a listener. It falls
// back to ListenerValue.
func (b *Broker) MechanismValue(listener, mechanism, name string) string {
	if text, ok := b.mechanismOverride(listener, mechanism, name); ok {
		return text
	}
	return b.ListenerValue(listener, name)
}

// mechanismOverride returns listener.name.<listener>.<mechanism>.<name>, if it is set.
func (b *Broker) mechanismOverride(listener, mechanism, name string) (text string, set bool) {
	text, set = b.OfListeners["listener.name."+strings.ToLower(listener+"."+mechanism)+"."+name]
	return text, set
}

// mechanismSetting returns the value of a property that selects SASL mechanisms. Kafka's default
// is GSSAPI, so Kerberos configurations often omit these properties. That default applies if the
// listener has a Kerberos login and no SCRAM login.
func (b *Broker) mechanismSetting(listener, name string) string {
	_, own := b.OfListeners["listener.name."+strings.ToLower(listener)+"."+name]
	has := func(mechanism, module string) bool {
		return strings.Contains(b.MechanismValue(listener, mechanism, "sasl.jaas.config"), module)
	}
	if _, set := b.Static.Get(name); !set && !own && has("GSSAPI", "Krb5LoginModule") && !has("SCRAM-SHA-512", "ScramLoginModule") {
		return "GSSAPI"
	}
	return b.ListenerValue(listener, name)
}

// Login returns the SASL configuration of a listener.
func (b *Broker) Login(listener string) (Login, error) {
	l := Login{Passwords: map[string]string{}, Own: map[string]Credentials{}, ReauthMaxBy: map[string]time.Duration{}}
	for _, m := range splitList(b.mechanismSetting(listener, "sasl.enabled.mechanisms")) {
		if m = strings.ToUpper(trim(m)); m != "" {
			l.Mechanisms = append(l.Mechanisms, m)
		}
		if !slices.Contains(mechanisms, m) {
			return l, fmt.Errorf("sasl.enabled.mechanisms includes %s, which is not supported: the supported mechanisms are %s", m, strings.Join(mechanisms, ", "))
		}
	}
	if len(l.Mechanisms) == 0 {
		return l, fmt.Errorf("sasl.enabled.mechanisms is empty, but listener %s requires SASL authentication", listener)
	}
	l.Groups = slices.Contains(l.Mechanisms, "OAUTHBEARER") && trim(b.MechanismValue(listener, "OAUTHBEARER", usergroups.ClaimProperty)) != ""
	ms, _ := parseInt(trim(b.ListenerValue(listener, "connections.max.reauth.ms")), 64)
	l.ReauthMax = time.Duration(ms) * time.Millisecond
	ms, _ = parseInt(trim(b.ListenerValue(listener, "connection.failed.authentication.delay.ms")), 64)
	l.FailedDelay = time.Duration(ms) * time.Millisecond
	for _, m := range mechanisms {
		if text, set := b.mechanismOverride(listener, m, "connections.max.reauth.ms"); set {
			ms, _ := parseInt(trim(text), 64)
			l.ReauthMaxBy[m] = time.Duration(ms) * time.Millisecond
		}
		text, _ := b.mechanismOverride(listener, m, "sasl.jaas.config")
		if text == "" {
			text = b.ListenerValue(listener, "sasl.jaas.config")
		}
		if trim(text) == "" {
			continue
		}
		logins, err := jaas.ParseAll(text)
		if err != nil {
			return l, fmt.Errorf("cannot parse sasl.jaas.config of listener %s: %w", listener, err)
		}
		login := jaas.Of(logins, m)
		if m == "GSSAPI" {
			l.Kerberos = login.Options
		}
		if user := login.Options["username"]; user != "" {
			l.Own[m] = Credentials{user, login.Options["password"]}
		}
		for name, password := range login.Options {
			if user, ok := strings.CutPrefix(name, "user_"); ok && m == "PLAIN" {
				l.Passwords[user] = password
			}
		}
	}
	return l, nil
}

// UsesKerberos reports whether a listener accepts GSSAPI, or the node uses it to connect to other
// nodes.
func (b *Broker) UsesKerberos() bool {
	return b.ToBrokers().Mechanism == "GSSAPI" || b.ToControllers().Mechanism == "GSSAPI" || slices.ContainsFunc(b.Listeners, func(l Listener) bool {
		login, _ := b.Login(l.Name) // validated at startup
		return l.SASL() && slices.Contains(login.Mechanisms, "GSSAPI")
	})
}

// securesListener reports whether a security property can also be set per listener.
func securesListener(setting string) bool {
	e, _ := prefixedEntry("listener.name.x." + setting)
	return e != nil && e.Support != Ignored && (strings.HasPrefix(e.Name, "ssl.") || isSASLProperty(e.Name))
}

// isSASLProperty reports whether a property configures SASL authentication.
func isSASLProperty(name string) bool {
	return strings.HasPrefix(name, "sasl.") || strings.HasPrefix(name, "moldau.sasl.") || name == "connections.max.reauth.ms"
}

// security validates the security configuration of the listeners. A security property that applies
// to no listener prevents startup, because the node would be insecure while its configuration looks
// secure.
func (l *loader) security(b *Broker) {
	b.OfListeners = map[string]string{}
	for _, p := range l.prefixed {
		b.OfListeners[p.Name] = trim(p.Value)
	}
	for _, o := range b.Listeners {
		if o.SASL() {
			_, err := b.Login(o.Name)
			l.failErr(err)
		}
	}
	if of := (Listener{Protocol: b.ControllerProtocol}); b.ControllerPlain && !of.TLS() {
		l.fail("moldau.controller.plaintext is set, but the controller listener does not use TLS: map it to SSL or SASL_SSL in listener.security.protocol.map, or remove the property")
	} else if b.ControllerPlain {
		l.warn("the controller listener accepts connections without TLS and authentication: remove moldau.controller.plaintext after all nodes have migrated")
	}
	l.checkNodeCredentials(b)
	l.checkUserGroups(b)
	for _, e := range table.brokers {
		text, set := l.static[e.Name]
		if !set || !e.Protects {
			continue
		}
		if v, err := e.Parse(text); err == nil && !e.isDefaultOrEmpty(v) && !b.secures(e.Name, "") {
			l.fail("%s", e.unusedMessage())
		}
	}
	for _, p := range l.prefixed {
		e, _ := prefixedEntry(p.Name)
		name, _, _ := strings.Cut(strings.TrimPrefix(p.Name, "listener.name."), ".")
		if e == nil || !e.Protects {
			continue
		}
		if v, err := e.Parse(p.Value); err == nil && !e.isDefaultOrEmpty(v) && !b.secures(e.Name, strings.ToUpper(name)) {
			l.fail("%s: %s", p.Name, e.unusedMessage())
		}
	}
}

// checkNodeCredentials checks that this node can authenticate to the other nodes, if there are any.
func (l *loader) checkNodeCredentials(b *Broker) {
	if len(l.problems) > 0 || len(b.Voters) < 2 && len(b.Join) == 0 {
		return
	}
	for _, to := range []Between{b.ToBrokers(), b.ToControllers()} {
		switch {
		case !to.SASL:
		case to.Mechanism == "OAUTHBEARER" || !slices.Contains(mechanisms, to.Mechanism):
			l.fail("nodes authenticate to each other with PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or GSSAPI, not %s: set sasl.mechanism.inter.broker.protocol and sasl.mechanism.controller.protocol", to.Mechanism)
			return
		case to.Login.User == "" && to.Mechanism != "GSSAPI":
			l.fail("listener %s requires authentication, but this node has no credentials for other nodes: set them in sasl.jaas.config", to.Listener)
			return
		}
	}
}

// isDefaultOrEmpty reports whether v is empty or equal to Kafka's default.
func (e *Entry) isDefaultOrEmpty(v Value) bool { return e.isDefault(v) || trim(v.Text) == "" }

// unusedMessage returns the error message for a security property that no listener uses.
func (e *Entry) unusedMessage() string {
	protocol := "SSL or SASL_SSL"
	if isSASLProperty(e.Name) {
		protocol = "SASL_SSL or SASL_PLAINTEXT"
	}
	return fmt.Sprintf("%s is set, but no listener uses it: map a listener to %s in listener.security.protocol.map, or remove the property", e.Name, protocol)
}

// secures reports whether a property applies to the named listener, or to any listener if the name
// is empty. It considers this node's listeners and the controller listener that the node connects
// to.
func (b *Broker) secures(setting, listener string) bool {
	all := append(slices.Clone(b.Listeners), Listener{Name: b.ControllerListener, Protocol: b.ControllerProtocol})
	return slices.ContainsFunc(all, func(o Listener) bool {
		if listener != "" && o.Name != listener {
			return false
		}
		switch {
		case strings.HasPrefix(setting, "ssl."):
			return o.TLS()
		case isSASLProperty(setting):
			return o.SASL()
		}
		return listener == "" // authorization is node-wide and is validated separately
	})
}

// Between describes how this node connects to other nodes: the listener whose properties apply, and
// the SASL mechanism.
type Between struct {
	Listener  string
	TLS, SASL bool
	Mechanism string
	Login     Credentials
}

// ToBrokers returns the configuration for connections to brokers. ToControllers does the same for
// controllers.
func (b *Broker) ToBrokers() Between {
	for _, l := range b.Listeners {
		if l.Name == b.InterBroker {
			return b.between(l, "sasl.mechanism.inter.broker.protocol")
		}
	}
	return Between{}
}

func (b *Broker) ToControllers() Between {
	if b.ToControllersPlain {
		return Between{Listener: b.ControllerListener}
	}
	return b.between(Listener{Name: b.ControllerListener, Protocol: b.ControllerProtocol}, "sasl.mechanism.controller.protocol")
}

func (b *Broker) between(l Listener, setting string) Between {
	out := Between{Listener: l.Name, TLS: l.TLS(), SASL: l.SASL()}
	if out.SASL {
		out.Mechanism = strings.ToUpper(trim(b.mechanismSetting(l.Name, setting)))
		login, _ := b.Login(l.Name) // validated at startup
		out.Login = login.Own[out.Mechanism]
	}
	return out
}
