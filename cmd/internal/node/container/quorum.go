package container

import (
	"cmp"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/config"
)

const (
	votersSetting  = "controller.quorum.voters"
	serversSetting = "controller.quorum.bootstrap.servers"
)

// format handles STORAGE_FORMAT_ARGS, which the Apache Kafka image uses to format the storage of a
// dynamic quorum. Moldau does not format storage. However, only this variable states whether the
// cluster is new and which nodes are its initial controllers. Nodes that have only
// controller.quorum.bootstrap.servers would wait for each other indefinitely.
func (c *Config) format(name, value string) (taken bool, err error) {
	if name != "STORAGE_FORMAT_ARGS" {
		return false, nil
	}
	var arguments []string
	for _, argument := range strings.Fields(value) {
		if strings.HasPrefix(argument, "-") { // --name=value; the value may contain more equals signs, and passwords
			argument = strings.Replace(argument, "=", " ", 1)
		}
		arguments = append(arguments, strings.Fields(argument)...)
	}
	for i, argument := range arguments {
		switch argument {
		case "--standalone", "-s":
			c.drop(serversSetting)
		case "--initial-controllers", "-I":
			c.drop(serversSetting)
			voters := ""
			if i+1 < len(arguments) {
				voters = initialVoters(arguments[i+1])
			}
			c.add(name, votersSetting, voters)
		case "--no-initial-controllers", "-N", "--ignore-formatted", "-g":
		default:
			if strings.HasPrefix(argument, "-") {
				c.warn("%s: %s has no effect: Moldau does not format storage", name, argument)
			}
		}
	}
	return true, nil
}

// initialVoters converts each id@host:port:directory to id@host:port, because nodes generate their
// own directory IDs.
func initialVoters(list string) string {
	voters := strings.Split(strings.Trim(list, `"'`), ",")
	for i, voter := range voters {
		address := strings.LastIndexByte(voter, ']') + 1 // an IPv6 host also contains colons
		if strings.Count(voter[address:], ":") > 1 {
			voters[i] = voter[:strings.LastIndexByte(voter, ':')]
		}
	}
	return strings.Join(voters, ",")
}

// drop removes a property, regardless of its source.
func (c *Config) drop(setting string) {
	c.Properties = slices.DeleteFunc(c.Properties, func(p config.Property) bool { return p.Name == setting })
}

// defaultListeners sets listeners if it is not configured. Like the Apache Kafka image, it uses the
// ports of advertised.listeners, or else 9092. The controller listener uses this node's port in the
// list of voters, or else 9093.
func (c *Config) defaultListeners() {
	if _, set := c.get("listeners"); set {
		return
	}
	broker, controller := c.roles()
	advertised, _ := c.get("advertised.listeners")
	names, _ := c.get("controller.listener.names")
	own, _, _ := strings.Cut(cmp.Or(names, "CONTROLLER"), ",")
	from, listeners := "", []string(nil)
	switch {
	case strings.TrimSpace(advertised) != "":
		from = c.source("advertised.listeners")
		for listener := range strings.SplitSeq(advertised, ",") {
			name, address, _ := strings.Cut(strings.TrimSpace(listener), "://")
			listeners = append(listeners, name+"://:"+address[strings.LastIndexByte(address, ':')+1:])
			controller = controller && !strings.EqualFold(name, own)
		}
	case broker:
		listeners = append(listeners, "PLAINTEXT://:9092")
		if _, set := c.get("advertised.listeners"); !set { // an empty value is reported as an error later
			c.add("", "advertised.listeners", "PLAINTEXT://localhost:9092") // reachable through a published port
		}
	}
	if controller {
		listeners = append(listeners, own+"://:"+cmp.Or(c.voterPort(), "9093"))
	}
	c.add(from, "listeners", strings.Join(listeners, ","))
}

// source returns the variable or the file that sets a property.
func (c *Config) source(setting string) (file string) {
	for _, p := range c.Properties {
		if p.Name == setting {
			file = p.File
		}
	}
	return file
}

// roles returns the configured or default roles of the node.
func (c *Config) roles() (broker, controller bool) {
	roles, set := c.get("process.roles")
	voters, _ := c.get(votersSetting)
	if !set { // a node that joins may have been a voter, or may become one
		return true, voters == "" || c.voterPort() != ""
	}
	return strings.Contains(roles, "broker"), strings.Contains(roles, "controller")
}

// voterPort returns this node's port in the list of voters, or "" if it is not a voter.
func (c *Config) voterPort() string {
	id, _ := c.get("node.id")
	older, _ := c.get("broker.id")
	voters, _ := c.get(votersSetting)
	for voter := range strings.SplitSeq(voters, ",") {
		if node, address, _ := strings.Cut(strings.TrimSpace(voter), "@"); node == cmp.Or(id, older, "1") {
			return address[strings.LastIndexByte(address, ':')+1:]
		}
	}
	return ""
}
