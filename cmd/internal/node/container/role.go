package container

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/service"
)

// variables holds an environment without Kubernetes' service links.
type variables map[string]string

func parseVariables(environ []string) variables {
	env := variables{}
	for _, variable := range withoutServiceLinks(slices.Clone(environ)) {
		name, value, _ := strings.Cut(variable, "=")
		env[name] = value
	}
	return env
}

func (v variables) names() []string { return slices.Sorted(maps.Keys(v)) }

// first returns the first of the names that is set, or "".
func (v variables) first(names ...string) string {
	for _, name := range names {
		if _, set := v[name]; set {
			return name
		}
	}
	return ""
}

// Role returns the service that the variables of a container describe, or nil for a node. One image
// replaces several, so only the variables show which of them a Compose file means. Variables of a node
// take precedence, because files for Confluent's confluent-local image also configure a REST Proxy.
func Role(available []service.Definition, environ []string) (*service.Definition, error) {
	env := parseVariables(environ)
	for _, name := range []string{
		"PROCESS_ROLES", "NODE_ID", "BROKER_ID", "LISTENERS", "ADVERTISED_LISTENERS", "LOG_DIRS", "ZOOKEEPER_CONNECT",
		"CONTROLLER_QUORUM_VOTERS", "CONTROLLER_QUORUM_BOOTSTRAP_SERVERS",
	} {
		if env.first("KAFKA_"+name, "KAFKA_CFG_"+name, "MOLDAU_SERVICES") != "" {
			return nil, nil
		}
	}
	var role *service.Definition
	var found []string
	for i := range available {
		image, ok := ImageOf(&available[i])
		name := env.first(image.brokers, image.zookeeper, image.Prefix+"LISTENERS", image.Prefix+"HOST_NAME", image.Prefix+"GROUP_ID")
		if ok && name != "" {
			role = &available[i]
			found = append(found, name)
		}
	}
	switch {
	case len(found) > 1:
		return nil, fmt.Errorf("%s select different services: set the container's command, such as moldau registry --env", strings.Join(found, " and "))
	case role != nil:
		return role, nil
	case env.first("ZOOKEEPER_CLIENT_PORT", "ZOO_MY_ID", "ALLOW_ANONYMOUS_LOGIN") != "":
		return nil, errors.New("the variables configure ZooKeeper, which is not used: remove this container")
	case env.first("CONFIG_STORAGE_TOPIC") != "":
		return nil, errors.New("the variables are those of Debezium's Connect image: add the prefix CONNECT_ to each, as in CONNECT_BOOTSTRAP_SERVERS")
	}
	return nil, nil
}
