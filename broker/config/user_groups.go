package config

import (
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/protocol/usergroups"
)

// checkUserGroups rejects a groups claim that would have no effect. A controller may share the brokers'
// properties, although it receives the groups from the brokers.
func (l *loader) checkUserGroups(b *Broker) {
	const claim = usergroups.ClaimProperty
	var with, without []string // the listeners that accept tokens
	for _, o := range b.Listeners {
		switch login, _ := b.Login(o.Name); { // the caller reports the error
		case !o.SASL():
		case login.Groups:
			with = append(with, o.Name)
		case slices.Contains(login.Mechanisms, "OAUTHBEARER"):
			without = append(without, o.Name)
		}
	}
	for _, p := range l.prefixed {
		prefix, isClaim := strings.CutSuffix(p.Name, "."+claim)
		listener := strings.TrimSuffix(strings.TrimPrefix(prefix, "listener.name."), ".oauthbearer")
		if isClaim && b.IsBroker && trim(p.Value) != "" && !slices.Contains(with, strings.ToUpper(listener)) {
			l.fail("%s is set, but does not apply to a listener with OAUTHBEARER in sasl.enabled.mechanisms", p.Name)
		}
	}
	switch {
	case len(with) == 0 && b.IsBroker && trim(l.static[claim]) != "":
		l.fail("%s is set, but no listener has OAUTHBEARER in sasl.enabled.mechanisms", claim)
	case len(with) > 0 && !b.Authorize:
		l.fail("%s requires an authorizer: set authorizer.class.name=%s, otherwise all requests are allowed", claim, StandardAuthorizer)
	case len(with) > 0 && len(without) > 0:
		l.warn("listener %s accepts tokens without %s, so the Deny ACLs of groups do not apply to its clients", without[0], claim)
	}
}
