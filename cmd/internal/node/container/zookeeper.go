package container

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/broker/config"
)

// RejectZooKeeper returns an error with the variables to use instead if the properties locate the cluster
// only through ZooKeeper. The node does not apply these variables itself, because it cannot know the other
// brokers, and each would bootstrap its own cluster.
func RejectZooKeeper(properties []config.Property) error {
	c := &Config{Properties: properties}
	_, set := c.get("zookeeper.connect")
	if !set || c.text("process.roles")+c.text(votersSetting)+c.text(serversSetting) != "" {
		return nil
	}
	var obsolete []string
	for _, p := range properties {
		if strings.HasPrefix(p.Name, "zookeeper.") || slices.Contains([]string{"broker.id", "advertised.host.name", "advertised.port"}, p.Name) {
			if p.Line > 0 || p.File == "" {
				obsolete = append(obsolete, p.Name)
			} else {
				obsolete = append(obsolete, p.File)
			}
		}
	}
	prefix := " KAFKA_"
	if strings.HasPrefix(c.source("zookeeper.connect"), "KAFKA_CFG_") {
		prefix = " KAFKA_CFG_"
	}
	return fmt.Errorf("zookeeper.connect is not supported because ZooKeeper is not used: remove the ZooKeeper container and %s, and set%s "+
		"(with several brokers, give all of them the same comma-separated list of voters)",
		strings.Join(obsolete, ", "), prefix+strings.Join(c.kraftVariables(), prefix))
}

// text returns the value of a property without white space, which YAML's folded lists contain.
func (c *Config) text(setting string) string {
	value, _ := c.get(setting)
	return strings.Join(strings.Fields(value), "")
}

// kraftVariables returns the variables, without their prefix, that make a broker a controller as well.
func (c *Config) kraftVariables() []string {
	id := cmp.Or(c.text("node.id"), c.text("broker.id"))
	if id == "" || id == "-1" { // ZooKeeper assigned the ID
		id = "1"
	}
	listeners := slices.DeleteFunc(strings.Split(c.text("listeners"), ","), func(l string) bool { return strings.HasPrefix(l, "CONTROLLER:") })
	port := 29093
	for strings.Contains(c.text("listeners"), ":"+strconv.Itoa(port)) {
		port++
	}
	out := []string{
		"NODE_ID=" + id, "PROCESS_ROLES=broker,controller", "CONTROLLER_LISTENER_NAMES=CONTROLLER",
		fmt.Sprintf("CONTROLLER_QUORUM_VOTERS=%s@%s", id, net.JoinHostPort(c.internalHost(), strconv.Itoa(port))),
		fmt.Sprintf("LISTENERS=%s,CONTROLLER://:%d", strings.Join(listeners, ","), port),
	}
	out = append(out, c.controllerSecurity(listeners)...)
	if c.source("advertised.listeners") == "" && c.text("advertised.listeners")+c.text("advertised.host.name") != "" { // the default ends when listeners is set
		host := cmp.Or(c.text("advertised.host.name"), "localhost")
		out = append(out, "ADVERTISED_LISTENERS=PLAINTEXT://"+net.JoinHostPort(host, cmp.Or(c.text("advertised.port"), "9092")))
	}
	return out
}

// controllerSecurity returns the variables that give the controller's listener the protocol of the
// inter-broker listener.
func (c *Config) controllerSecurity(listeners []string) []string {
	protocols := c.text("listener.security.protocol.map")
	if strings.Contains(protocols, "CONTROLLER:") {
		return nil
	}
	entries := strings.Split(protocols, ",")
	if protocols == "" { // each listener has the name of its protocol
		entries = nil
		for _, listener := range listeners {
			name, _, _ := strings.Cut(listener, ":")
			entries = append(entries, name+":"+name)
		}
	}
	protocol := "PLAINTEXT"
	for _, entry := range entries {
		if name, value, _ := strings.Cut(entry, ":"); strings.EqualFold(name, c.internalListener()) {
			protocol = strings.ToUpper(value)
		}
	}
	out := []string{"LISTENER_SECURITY_PROTOCOL_MAP=" + strings.Join(entries, ",") + ",CONTROLLER:" + protocol}
	if strings.HasPrefix(protocol, "SASL_") {
		out = append(out, "SASL_MECHANISM_CONTROLLER_PROTOCOL="+cmp.Or(c.text("sasl.mechanism.inter.broker.protocol"), "GSSAPI"))
	}
	return out
}

func (c *Config) internalListener() string {
	return cmp.Or(c.text("inter.broker.listener.name"), c.text("security.inter.broker.protocol"), "PLAINTEXT")
}

// internalHost returns the host name by which other brokers reach this broker.
func (c *Config) internalHost() string {
	internal := c.internalListener()
	for listener := range strings.SplitSeq(c.text("advertised.listeners"), ",") {
		name, address, _ := strings.Cut(listener, "://")
		if host, _, err := net.SplitHostPort(address); err == nil && host != "" && strings.EqualFold(name, internal) {
			return host
		}
	}
	return "localhost"
}
