package container

import (
	"fmt"
	"path"
	"strings"

	"github.com/moldau/moldau/internal/security/jaas"
)

// Some variables of the Apache Kafka and Confluent images are not properties. The scripts in those
// images convert them to properties or Java options. This file performs the same conversion.

// secretsDir is the directory of the files that these variables name.
const secretsDir = "/etc/kafka/secrets"

// secretFile returns the property for a variable that names a file, or "". If
// content is true, the property receives the file's content instead of its path.
func secretFile(variable string) (property string, content bool) {
	switch variable {
	case "KAFKA_SSL_KEYSTORE_FILENAME":
		return "ssl.keystore.location", false
	case "KAFKA_SSL_KEYSTORE_CREDENTIALS":
		return "ssl.keystore.password", true
	case "KAFKA_SSL_KEY_CREDENTIALS":
		return "ssl.key.password", true
	case "KAFKA_SSL_TRUSTSTORE_FILENAME":
		return "ssl.truststore.location", false
	case "KAFKA_SSL_TRUSTSTORE_CREDENTIALS":
		return "ssl.truststore.password", true
	}
	return "", false
}

// bitnamiError returns an error message for a variable with which Bitnami's
// scripts create users and passwords, or "". Ignoring such a variable could lock
// out all clients or admit any client.
func bitnamiError(variable string) string {
	const prefix = "this variable is specific to the Bitnami image: "
	switch variable {
	case "KAFKA_CLIENT_USERS", "KAFKA_CLIENT_PASSWORDS", "KAFKA_INTER_BROKER_USER", "KAFKA_INTER_BROKER_PASSWORD", "KAFKA_CONTROLLER_USER", "KAFKA_CONTROLLER_PASSWORD":
		return prefix + `set KAFKA_SASL_JAAS_CONFIG=org.apache.kafka.common.security.plain.PlainLoginModule required username="NODES" password="..." user_NODES="..." user_CLIENT="...";`
	case "KAFKA_CERTIFICATE_PASSWORD":
		return prefix + "set KAFKA_SSL_KEYSTORE_LOCATION and KAFKA_SSL_KEYSTORE_PASSWORD, and the equivalent TRUSTSTORE variables"
	}
	return ""
}

// secret handles the variables that refer to files.
func (c *Config) secret(name, value string) (taken bool, err error) {
	property, content := secretFile(name)
	switch {
	case property != "" && value == "":
	case property != "":
		value = path.Join(secretsDir, value)
		if content {
			b, err := c.read(value)
			if err != nil {
				return true, err
			}
			value = strings.TrimRight(string(b), "\r\n")
		}
		c.add(name, property, value)
	case name == "KAFKA_OPTS":
		return true, c.javaOptions(name, value)
	default:
		return false, nil
	}
	return true, nil
}

// ignoredOption returns the warning about a Java option. name is the text before the equals sign.
func ignoredOption(variable, name string) string {
	if !strings.HasPrefix(name, "-") {
		name = "an argument that is not an option"
	}
	return fmt.Sprintf("%s: %s has no effect: it configures Java", variable, name)
}

// readJAAS returns the sections of a JAAS file.
func readJAAS(file string, read func(string) ([]byte, error)) (sections map[string]string, err error) {
	b, err := read(file)
	if err != nil {
		return nil, err
	}
	sections, err = jaas.Sections(b)
	if err != nil {
		return nil, fmt.Errorf("cannot parse %s: %w", file, err)
	}
	return sections, nil
}

// javaOptions reads the JAAS file that the Java options name, and warns about all other options.
func (c *Config) javaOptions(variable, options string) error {
	const login = "-Djava.security.auth.login.config="
	for _, option := range strings.Fields(options) {
		file, ok := strings.CutPrefix(strings.Trim(option, `"'`), login)
		if !ok {
			name, _, _ := strings.Cut(strings.Trim(option, `"'`), "=") // the value may be a password
			c.Warnings = append(c.Warnings, ignoredOption(variable, name))
			continue
		}
		sections, err := readJAAS(strings.Trim(strings.TrimPrefix(file, "="), `"'`), c.read)
		if err != nil {
			return err
		}
		found := false
		for name, text := range sections { //det:ok each section sets a different property
			listener, one := strings.CutSuffix(name, ".KafkaServer")
			switch {
			case name == "KafkaServer":
				c.add(variable, "sasl.jaas.config", text)
			case one:
				c.add(variable, "listener.name."+strings.ToLower(listener)+".sasl.jaas.config", text)
			}
			found = found || one || name == "KafkaServer"
		}
		if !found {
			return fmt.Errorf("%s has no KafkaServer section, which must contain the broker's credentials", file)
		}
	}
	return nil
}
