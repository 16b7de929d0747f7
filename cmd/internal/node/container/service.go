package container

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/service"
)

// Image describes the Confluent image that a service replaces.
type Image struct {
	// Prefix starts the names of the service's variables.
	Prefix string
	// Started is the log message for which users of that image wait.
	Started string

	brokers   string // the variable with the bootstrap servers
	zookeeper string // the variable that older files have instead
}

const restPrefix = "KAFKA_REST_"

// ImageOf returns the image that a service replaces. ok is false if the service reads no variables.
func ImageOf(def *service.Definition) (image Image, ok bool) {
	const listening = "Server started, listening for requests"
	switch def.Name {
	case "registry":
		return Image{"SCHEMA_REGISTRY_", listening, "SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS", "SCHEMA_REGISTRY_KAFKASTORE_CONNECTION_URL"}, true
	case "connect":
		return Image{"CONNECT_", "Kafka Connect started", "CONNECT_BOOTSTRAP_SERVERS", "CONNECT_ZOOKEEPER_CONNECT"}, true
	case "sql":
		return Image{"KSQL_", "Server up and running", "KSQL_BOOTSTRAP_SERVERS", "KSQL_ZOOKEEPER_CONNECT"}, true
	case "rest":
		return Image{restPrefix, listening, "KAFKA_REST_BOOTSTRAP_SERVERS", "KAFKA_REST_ZOOKEEPER_CONNECT"}, true
	}
	return Image{}, false
}

// Service is the configuration of a service in a container.
type Service struct {
	// Properties holds the properties of the file followed by those of the variables.
	Properties []properties.Property
	Warnings   []string

	def   *service.Definition
	table []service.Setting
	env   variables
}

// LoadService adds the properties from environ to those of a service's file. It leaves their validation
// to service.Load, so a security setting is enforced or rejected as it is in a file.
//
// If alone is false, the service shares the environment of its node. It then leaves KAFKA_OPTS and the
// MOLDAU_ variables to the node, and keeps its default address on loopback.
func LoadService(def *service.Definition, file []properties.Property, environ []string, alone bool, read func(string) ([]byte, error)) (*Service, error) {
	s := &Service{Properties: slices.Clone(file), def: def, table: service.Table(def), env: parseVariables(environ)}
	image, ok := ImageOf(def)
	if !ok {
		return s, nil
	}
	if alone && s.env[image.zookeeper] != "" && s.env[image.brokers] == "" {
		return nil, fmt.Errorf("%s is not supported because ZooKeeper is not used: set %s=HOST:PORT to the address of a broker instead", image.zookeeper, image.brokers)
	}
	for _, name := range s.env.names() {
		if alone && strings.HasPrefix(name, "MOLDAU_") && s.defines(propertyName(name)) {
			s.add(name, propertyName(name), s.env[name])
		}
	}
	for _, name := range s.env.names() {
		if rest, ok := strings.CutPrefix(name, image.Prefix); ok && name != def.OptionsVariable {
			s.take(name, propertyName(rest))
		}
	}
	options := []string{def.OptionsVariable}
	if alone {
		options = append(options, "KAFKA_OPTS")
	}
	for _, name := range options {
		if err := s.javaOptions(name, read); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	if alone {
		s.defaultListener()
	}
	return s, nil
}

func (s *Service) add(variable, name, value string) {
	s.Properties = append(s.Properties, properties.Property{Name: name, Value: value, File: variable})
}

func (s *Service) defines(name string) bool {
	return slices.ContainsFunc(s.table, func(row service.Setting) bool { return row.Name == name })
}

// get returns the last value of a property, with or without the prefix of the service's clients.
func (s *Service) get(name string) (value string) {
	for _, p := range s.Properties {
		if strings.TrimPrefix(p.Name, s.def.Prefix) == name {
			value = strings.TrimSpace(p.Value)
		}
	}
	return value
}

// take adds the property of a variable.
func (s *Service) take(variable, name string) {
	switch {
	case s.defines(name):
	case configuresJava(name):
		s.Warnings = append(s.Warnings, variable+" has no effect: it configures Java or the scripts of Confluent's image")
		return
	case name == "rest.advertised.host.name":
		name = "host.name"
	case s.def.Name == "sql" && s.defines(s.def.Prefix+name): // ksqlDB accepts Kafka Streams properties without their prefix
		name = s.def.Prefix + name
	case s.belongsToUser(variable, name):
		s.Warnings = append(s.Warnings, variable+" is not a setting: it has no effect unless a configuration provider reads it")
		return
	}
	s.add(variable, name, s.env[variable])
}

// configuresJava reports whether a name belongs to the JVM, to Log4j, to the scripts of an image, or to
// the interceptors that report to Confluent Control Center.
func configuresJava(name string) bool {
	first, _, _ := strings.Cut(name, ".")
	return slices.Contains([]string{"log4j", "jmx", "cub", "classpath"}, first) ||
		slices.Contains([]string{"heap.opts", "jvm.performance.opts", "gc.log.opts", "config.dir", "properties.dir"}, name) ||
		strings.Contains(name, "confluent.monitoring.interceptor.")
}

// javaOptions applies the Java options in a variable, and warns about those that have no equivalent.
func (s *Service) javaOptions(variable string, read func(string) ([]byte, error)) error {
	for option := range strings.FieldsSeq(s.env[variable]) {
		flag, value, _ := strings.Cut(strings.Trim(option, `"'`), "=")
		value = strings.Trim(value, `"'`)
		name, isProperty := strings.CutPrefix(flag, "-D")
		owner, _, _ := strings.Cut(name, ".")
		forJVM := slices.Contains([]string{"java", "javax", "jdk", "sun", "com", "org", "io", "log4j", "log4j2", "user", "file"}, owner)
		switch {
		case flag == "-Djava.security.auth.login.config": // the service reads the section for its callers itself
			if err := s.clientLogin(variable, strings.TrimPrefix(value, "="), read); err != nil {
				return err
			}
		case flag == "-Djava.security.krb5.conf":
			s.add(variable, name, value)
		case variable == "KSQL_OPTS" && isProperty && !forJVM: // system properties override ksqlDB's file
			s.add(variable, name, value)
		default:
			s.Warnings = append(s.Warnings, ignoredOption(variable, flag))
		}
	}
	return nil
}

// clientLogin takes the credentials for the cluster from a JAAS file, if the service needs them.
func (s *Service) clientLogin(variable, file string, read func(string) ([]byte, error)) error {
	if s.get("sasl.jaas.config") != "" || !strings.HasPrefix(strings.ToUpper(s.get("security.protocol")), "SASL_") {
		return nil
	}
	sections, err := readJAAS(file, read)
	if err != nil {
		return err
	}
	if sections["KafkaClient"] == "" {
		return fmt.Errorf("%s has no KafkaClient section, which must contain the service's credentials", file)
	}
	s.add(variable, "sasl.jaas.config", sections["KafkaClient"])
	return nil
}

// defaultListener listens on all interfaces, as Confluent's images do, unless listeners is set. It
// replaces the older properties for the host and the port.
func (s *Service) defaultListener() {
	if s.get("listeners") != "" {
		return
	}
	host := cmp.Or(s.get("rest.host.name"), "0.0.0.0")
	port := cmp.Or(s.get("rest.port"), s.get("port"), strconv.Itoa(s.def.Port))
	s.Properties = slices.DeleteFunc(s.Properties, func(p properties.Property) bool {
		return slices.Contains([]string{"rest.host.name", "rest.port", "port"}, p.Name)
	})
	s.add("", "listeners", "http://"+net.JoinHostPort(host, port))
}

// UnreadVariables returns a warning if environ configures a service. Call it when nothing reads these
// variables, with the remedy.
func UnreadVariables(def *service.Definition, environ []string, remedy string) []string {
	image, ok := ImageOf(def)
	if !ok || !slices.ContainsFunc(environ, func(v string) bool { return strings.HasPrefix(v, image.Prefix) }) {
		return nil
	}
	env := parseVariables(environ)
	for _, name := range env.names() {
		rest, ok := strings.CutPrefix(name, image.Prefix)
		if ok && rest != "URL" && name != def.OptionsVariable { // clients have SCHEMA_REGISTRY_URL and CONNECT_URL
			return []string{fmt.Sprintf("%s and the other %s* variables have no effect: %s", name, image.Prefix, remedy)}
		}
	}
	return nil
}
