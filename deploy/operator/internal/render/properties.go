package render

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/config"

	"github.com/moldau/moldau/deploy/operator/internal/decide"
)

// The mount points in the pods.
const (
	dataDir        = "/var/lib/kafka/data"
	tlsDir         = "/etc/moldau/tls"
	credentialsDir = "/etc/moldau/credentials"
	listenersDir   = "/etc/moldau/listeners"
)

const (
	advertisedListeners = "advertised.listeners"
	groupPrefix         = "Group:"
)

// JAAS returns the value of sasl.jaas.config for a generated password.
func JAAS(user, password string) string {
	return fmt.Sprintf("org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q;", user, password)
}

// isReserved reports whether the operator manages a property of a node or of a service.
func isReserved(name string) bool {
	return slices.ContainsFunc([]string{
		"node.id", "broker.id", "broker.rack", "process.roles", "listener", "advertised.", "inter.broker.listener", "controller.listener",
		"controller.quorum.voters", "controller.quorum.bootstrap", "log.dir.", "log.dirs", "metadata.log.dir", "cordoned.",
		"security.", "ssl.key", "ssl.trust", "ssl.client.auth", "sasl.", "authorizer.", "super.users",
		"moldau.http.listen", "moldau.services", "moldau.controller.plaintext", "bootstrap.servers", "host.name", "authentication.",
	}, func(prefix string) bool { return strings.HasPrefix(name+".", prefix) })
}

// isDynamic reports whether a property can change for the whole cluster while it runs.
func isDynamic(name string) bool {
	return config.Lookup(config.ScopeBroker, name) != nil && config.ValidateBrokerChange(name, true) == nil
}

// Dynamic returns the properties that the operator sets as cluster-wide dynamic configuration. They
// are not in the pods, so a change or a removal needs no restart.
func (c *Cluster) Dynamic() map[string]string {
	dynamic := map[string]string{}
	for name, value := range c.Spec.Config {
		if isDynamic(name) {
			plain, _ := config.WithoutUnit(name, value.Text) // the cluster reports an invalid value
			dynamic[name] = cmp.Or(plain, value.Text)
		}
	}
	return dynamic
}

// properties returns the static properties of a node, except for its rack, its password and the
// addresses of the controllers.
func (c *Cluster) properties(n Node) map[string]string {
	superUsers := "User:" + NodeUser + ";User:" + OperatorUser
	for _, name := range c.Spec.SuperUsers {
		if !strings.HasPrefix(name, groupPrefix) {
			name = "User:" + name
		}
		superUsers += ";" + name
	}
	p := map[string]string{
		"node.id": fmt.Sprint(n.ID), "process.roles": n.Roles.String(),
		"log.dirs":           dataDir + "/log", // the root of a volume can contain lost+found
		"moldau.http.listen": fmt.Sprintf(":%d", httpPort),

		"controller.listener.names": "CONTROLLER", "listener.security.protocol.map": "CLIENTS:SASL_SSL,CONTROLLER:SASL_SSL",
		"ssl.keystore.location": tlsDir + "/" + KeyKeyPair, "ssl.truststore.location": tlsDir + "/" + KeyTrusted,
		"sasl.enabled.mechanisms": "SCRAM-SHA-512,SCRAM-SHA-256",
		"authorizer.class.name":   config.StandardAuthorizer, "super.users": superUsers,

		// A CPU limit can pause a container for longer than the default timeouts.
		"moldau.raft.heartbeat.ms": "1000", "moldau.raft.lease.ms": "1000", "controller.quorum.election.timeout.ms": "1000",
		"broker.session.timeout.ms": "3000",
	}
	var listeners, advertised []string
	listen := func(name string, port int) {
		listeners, advertised = append(listeners, fmt.Sprintf("%s://:%d", name, port)), append(advertised, name+"://"+c.Address(n.ID, port))
	}
	if n.Roles.Has(decide.Broker) {
		p["inter.broker.listener.name"] = "CLIENTS"
		listen("CLIENTS", ClientPort)
	}
	if n.Roles.Has(decide.Controller) {
		listen("CONTROLLER", ControllerPort)
	}
	p["listeners"], p[advertisedListeners] = strings.Join(listeners, ","), strings.Join(advertised, ",")
	c.addListenerProperties(p, n)
	if topic := c.schemasTopic(); topic != defaultSchemasTopic { // brokers read the schemas from that topic
		p["moldau.schema.registry.topic"] = topic
	}
	for name, value := range c.Spec.Config {
		if !isDynamic(name) {
			p[name] = value.Text
		}
	}
	for name, value := range n.Pool.Config {
		p[name] = value.Text
	}
	return p
}

// Discovery describes how a node finds its cluster. It does not affect the revision of a pod, so a
// change of the quorum restarts no other nodes.
type Discovery struct {
	Controllers []int32 // the nodes that hold the controller role
	Formed      bool
}

// property returns the property that names the controllers. After the bootstrap, nodes only join,
// so that nodes with empty volumes cannot form a second cluster.
func (d Discovery) property(c *Cluster, self int32) (name, value string) {
	var voters, others []string
	for _, id := range d.Controllers {
		voters = append(voters, fmt.Sprintf("%d@%s", id, c.Address(id, ControllerPort)))
		if id != self {
			others = append(others, c.Address(id, ControllerPort))
		}
	}
	if d.Formed && len(others) > 0 {
		return "controller.quorum.bootstrap.servers", strings.Join(others, ",")
	}
	return "controller.quorum.voters", strings.Join(voters, ",")
}

// arguments returns the --set flags for properties. It escapes $, which the kubelet would expand.
func arguments(properties map[string]string) (args []string) {
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		arg := "--set=" + name + "=" + properties[name]
		if name != advertisedListeners { // its only $ is that of NodeAddress
			arg = strings.ReplaceAll(arg, "$", "$$")
		}
		args = append(args, arg)
	}
	return args
}
