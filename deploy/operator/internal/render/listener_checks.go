package render

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/secure"

	"github.com/moldau/moldau/deploy/operator/internal/api"
)

const mappingRules = "ssl.principal.mapping.rules"

// claims maps each name, port or address that must be unique to its user.
type claims map[string]string

func (c claims) take(what, user string) error {
	if other, taken := c[what]; taken {
		return fmt.Errorf("%s is already used by %s", what, other)
	}
	c[what] = user
	return nil
}

// checkListeners rejects listeners that cannot work, and fields that would have no effect.
func (c *Cluster) checkListeners() error {
	taken := claims{"the name clients": "the operator", "the name controller": "the operator"}
	for _, port := range []int{ClientPort, ControllerPort, httpPort} {
		taken[fmt.Sprint("port ", port)] = "the operator"
	}
	var problems []error
	for _, l := range c.Spec.Listeners {
		user := "listener " + l.Name
		err := cmp.Or(
			taken.take("the name "+l.Name, "another listener"), taken.take(fmt.Sprint("port ", l.Port), user),
			c.checkListener(l), checkListenerConfig(l), c.checkEndpoints(l, taken))
		if err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", user, err))
		}
	}
	return errors.Join(problems...)
}

func isExternal(l api.Listener) bool { return l.Type == api.NodePort || l.Type == api.LoadBalancer }

func (c *Cluster) checkListener(l api.Listener) error {
	a := l.Authentication
	customized := l.Domain != "" || len(l.Brokers) > 0 || !reflect.ValueOf(l.Bootstrap).IsZero() || !reflect.ValueOf(l.Service).IsZero()
	switch {
	case l.Type == api.Internal && customized:
		return errors.New("the type internal has no Services for domain, bootstrap, brokers and service: use the type cluster-ip")
	case l.Type != api.LoadBalancer && (l.Service.LoadBalancerClass != nil || len(l.Service.LoadBalancerSourceRanges) > 0):
		return errors.New("loadBalancerClass and loadBalancerSourceRanges require the type loadbalancer")
	case !isExternal(l) && l.Service.ExternalTrafficPolicy != "":
		return errors.New("externalTrafficPolicy requires the type nodeport or loadbalancer")
	case HasKeyPair(l) && l.TLSSecretName == "" && c.Spec.TLS.SecretName != "":
		return errors.New("tlsSecretName is required, because a cluster with spec.tls.secretName has no CA that could issue the certificate")
	case a.Type == api.OAuth && (strings.TrimSpace(a.Issuer) == "" || strings.Trim(a.Audience, ", ") == ""):
		return errors.New("the authentication type oauth requires issuer and audience")
	case a.Type != api.OAuth && a.Issuer+a.Audience != "":
		return errors.New("issuer and audience require the authentication type oauth")
	case a.Type != api.MutualTLS && a.ClientCASecretName != "":
		return errors.New("clientCASecretName requires the authentication type tls")
	case l.AllowFrom != nil && c.Spec.NetworkPolicy == nil:
		return errors.New("allowFrom requires spec.networkPolicy")
	}
	return nil
}

func checkListenerConfig(l api.Listener) error {
	general := []string{"ssl.cipher.suites", "ssl.enabled.protocols", "connections.max.reauth.ms", "max.connections", "max.connection.creation.rate", mappingRules}
	for _, name := range l.Config.Names() {
		entry, value, oauth := config.Lookup(config.ScopeBroker, name), l.Config[name], strings.Contains(name, "sasl.oauthbearer.")
		switch {
		case entry == nil:
			return errors.New(cmp.Or(config.Unknown(config.ScopeBroker, name), "remove the prefix of "+name))
		case value.ValueFrom != nil:
			return fmt.Errorf("%s cannot have valueFrom", name)
		case strings.HasPrefix(name, "sasl.oauthbearer.expected."):
			return fmt.Errorf("set authentication.issuer and authentication.audience instead of %s", name)
		case oauth && l.Authentication.Type != api.OAuth:
			return fmt.Errorf("%s requires the authentication type oauth", name)
		case !oauth && !slices.Contains(general, name):
			return fmt.Errorf("config cannot set %s: it accepts the OAuth properties, %s", name, strings.Join(general, ", "))
		case name == mappingRules && l.Authentication.ClientCASecretName == "":
			return fmt.Errorf("%s requires clientCASecretName, because the ACLs of a KafkaUser name the whole subject of its certificate", name)
		}
		if _, err := entry.Parse(value.Text); err != nil {
			return err
		}
	}
	_, err := secure.ParseNames(l.Config[mappingRules].Text)
	return err
}

// checkEndpoints accepts entries for brokers outside the pools, because a broker needs its address while it drains.
func (c *Cluster) checkEndpoints(l api.Listener, taken claims) error {
	for _, id := range append([]int32{AnyBroker}, slices.Sorted(maps.Keys(l.Brokers))...) {
		e, user := c.Endpoint(l, id), "the Service "+c.ListenerServiceName(l, id)
		switch {
		case e.Host != "" && net.ParseIP(e.Host) == nil && len(validation.IsDNS1123Subdomain(strings.ToLower(e.Host))) > 0:
			return fmt.Errorf("invalid host %q: must be a host name or an IP address, without a port", e.Host)
		case e.LoadBalancerIP != "" && l.Type != api.LoadBalancer:
			return errors.New("loadBalancerIP requires the type loadbalancer")
		case e.NodePort != 0 && !isExternal(l):
			return errors.New("nodePort requires the type nodeport or loadbalancer")
		}
		if e.NodePort != 0 {
			if err := taken.take(fmt.Sprint("node port ", e.NodePort), user); err != nil {
				return err
			}
		}
		a := Address{strings.ToLower(cmp.Or(e.Host, e.LoadBalancerIP)), cmp.Or(e.Port, l.Port)}
		if l.Type == api.NodePort {
			a.Port = cmp.Or(e.Port, e.NodePort)
		}
		if a.Host != "" && a.Port != 0 {
			if err := taken.take("the address "+a.String(), user); err != nil {
				return fmt.Errorf("%w: give each Service its own host or port", err)
			}
		}
	}
	return nil
}
