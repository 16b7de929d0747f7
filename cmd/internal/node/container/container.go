package container

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/client/admin"
)

// MountedFile is the path at which the Apache Kafka image expects a properties file.
const MountedFile = "/mnt/shared/config/server.properties"

// DefaultHTTPListen is the default of moldau.http.listen in a container. It uses all interfaces,
// because metrics and health checks are accessed from outside. As with any default, the node picks
// another port if this one is in use.
const DefaultHTTPListen = ":9644"

// StartedLine returns the line that a node prints when it serves clients. It has the three log messages
// of Kafka for which Testcontainers' modules and other scripts wait.
func StartedLine(nodeID int32) string {
	return fmt.Sprintf("[KafkaServer id=%d] started. Transitioning from RECOVERY to RUNNING. Kafka Server started.", nodeID)
}

// javaVariables are the variables of the Apache Kafka image that configure its scripts and the JVM.
var javaVariables = []string{
	"KAFKA_VERSION", "KAFKA_HEAP_OPTS", "KAFKA_LOG4J_OPTS", "KAFKA_JMX_OPTS", "KAFKA_JMX_PORT", "KAFKA_JMX_HOSTNAME",
	"KAFKA_JVM_PERFORMANCE_OPTS", "KAFKA_GC_LOG_OPTS", "KAFKA_LOG4J_ROOT_LOGLEVEL", "KAFKA_LOG4J_LOGGERS", "KAFKA_TOOLS_LOG4J_LOGLEVEL",
}

// cliVariables are the MOLDAU_ variables that configure the command line and are not broker
// properties.
var cliVariables = []string{
	"MOLDAU_BROKERS", "MOLDAU_CHILD", "MOLDAU_CHILD_MEMORY", "MOLDAU_CHILD_SHARING", "MOLDAU_COMMAND_CONFIG", "MOLDAU_CONNECT", "MOLDAU_PASSWORD",
	"MOLDAU_PASSWORD_FILE", "MOLDAU_REGISTRY", "MOLDAU_SASL_MECHANISM", "MOLDAU_TLS_CA", "MOLDAU_USER",
}

// Config is the configuration of a node in a container. Properties holds the properties of the file
// followed by those of the variables.
type Config struct {
	Properties []config.Property
	Warnings   []string
	read       func(file string) ([]byte, error)
}

// Load adds the properties from environ, a list of NAME=value, to the properties of a file. It also
// derives the defaults that the Apache Kafka image derives. It calls read to read other files.
func Load(file []config.Property, environ []string, read func(string) ([]byte, error)) (*Config, error) {
	c := &Config{Properties: slices.Clone(file), read: read}
	variables := withoutServiceLinks(slices.Sorted(slices.Values(environ)))
	// Order matters. An explicit property overrides one that is derived from a secret, and the
	// format arguments are applied to the complete set.
	for _, take := range []func(name, value string) (taken bool, err error){c.secret, c.property, c.format} {
		var rest []string
		for _, variable := range variables {
			name, value, _ := strings.Cut(variable, "=")
			taken, err := take(name, value)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
			if !taken {
				rest = append(rest, variable)
			}
		}
		variables = rest
	}
	if err := c.askKubernetes(environ); err != nil {
		return nil, err
	}
	c.defaultListeners()
	c.defaultLogDirs()
	return c, nil
}

func (c *Config) add(variable, setting, value string) {
	c.Properties = append(c.Properties, config.Property{Name: setting, Value: value, File: variable})
}

func (c *Config) warn(format string, args ...any) {
	c.Warnings = append(c.Warnings, fmt.Sprintf(format, args...))
}

// get returns the current value of a property.
func (c *Config) get(setting string) (value string, set bool) {
	for _, p := range c.Properties {
		if p.Name == setting {
			value, set = p.Value, true
		}
	}
	return value, set
}

// property handles a variable that maps to one property. The name is converted to lower case, with
// _ for a dot, __ for an underscore and ___ for a hyphen. For example, MOLDAU_HTTP_LISTEN sets
// moldau.http.listen, and Bitnami's KAFKA_CFG_LOG_DIRS sets log.dirs.
func (c *Config) property(name, value string) (taken bool, err error) {
	own := strings.HasPrefix(name, "MOLDAU_")
	setting, isKafka := strings.CutPrefix(name, "KAFKA_")
	switch {
	case slices.Contains([]string{"CLUSTER_ID", "KAFKA_CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID"}, name):
		c.warn("%s has no effect: a new cluster generates a random ID, so that a node that has lost its disk is not mistaken for its former self", name)
	case strings.HasPrefix(name, restPrefix): // see LoadService
	case name == "KAFKA_TLS_CLIENT_AUTH" && value == "none": // Bitnami's name for the default of ssl.client.auth
	case slices.Contains(javaVariables, name):
		c.warn("%s has no effect: it configures Java or Log4j", name)
	case name == "KAFKA_SECURITY_PROTOCOL" && c.usesProtocol(value):
		c.warn("%s has no effect: it is a client property; listeners use listener.security.protocol.map", name)
	case slices.Contains([]string{nodeVariable, rackLabelVariable, loadBalancerVariable}, name): // see askKubernetes
	case bitnamiError(name) != "":
		return true, errors.New(bitnamiError(name))
	case own && config.Lookup(config.ScopeBroker, propertyName(name)) != nil:
		c.add(name, propertyName(name), value)
	case own && !slices.Contains(cliVariables, name) && !injected(strings.TrimPrefix(name, "MOLDAU_")):
		c.add(name, propertyName(name), value) // the node warns about the unknown property
	case isKafka && !injected(setting):
		c.add(name, propertyName(strings.TrimPrefix(setting, "CFG_")), value)
	default:
		return false, nil
	}
	return true, nil
}

func propertyName(variable string) string {
	return strings.NewReplacer("___", "-", "__", "_", "_", ".").Replace(strings.ToLower(variable))
}

// injected reports whether Kubernetes sets this variable because a service is named kafka or
// moldau. The argument is the name without its prefix, as in KAFKA_SERVICE_HOST and
// KAFKA_PORT_9092_TCP.
func injected(setting string) bool {
	return setting == "PORT" || strings.HasPrefix(setting, "PORT_") || strings.HasPrefix(setting, "SERVICE_")
}

// withoutServiceLinks removes the variables that Kubernetes sets for a service
// of any name. Examples are KAFKA_UI_SERVICE_HOST,
// KAFKA_SSL_PORT=tcp://10.0.0.1:9093 and KAFKA_UI_PORT_8080_TCP_ADDR.
func withoutServiceLinks(variables []string) []string {
	link := regexp.MustCompile(`_SERVICE_(HOST|PORT(_[A-Z0-9_]+)?)$|_PORT_[0-9]+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?$`)
	address := regexp.MustCompile(`^(tcp|udp|sctp)://`)
	return slices.DeleteFunc(variables, func(variable string) bool {
		name, value, _ := strings.Cut(variable, "=")
		return link.MatchString(name) || strings.HasSuffix(name, "_PORT") && address.MatchString(value)
	})
}

// usesProtocol reports whether a listener has the protocol, either as its name or through the
// protocol map.
func (c *Config) usesProtocol(protocol string) bool {
	for _, p := range c.Properties {
		if slices.Contains([]string{"listeners", "advertised.listeners", "listener.security.protocol.map"}, p.Name) && strings.Contains(p.Value, protocol) {
			return true
		}
	}
	return false
}

// IgnoredVariables returns a warning for each MOLDAU_ variable that names a broker property. Call
// it when the node does not read its configuration from the environment.
func IgnoredVariables(environ []string) (warnings []string) {
	for _, variable := range slices.Sorted(slices.Values(environ)) {
		name, _, _ := strings.Cut(variable, "=")
		if strings.HasPrefix(name, "MOLDAU_") && config.Lookup(config.ScopeBroker, propertyName(name)) != nil {
			warnings = append(warnings, name+" has no effect: add --env to read properties from environment variables")
		}
	}
	return warnings
}

// ReadFile reads a file and returns a concise error. Pass it to Load.
func ReadFile(file string) ([]byte, error) {
	b, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", file, admin.Cause(err))
	}
	return b, nil
}
