package tool

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/security/jaas"
	"github.com/moldau/moldau/internal/security/mskiam"
	"github.com/moldau/moldau/internal/security/secprops"
)

// securityProperties returns the properties with the settings of KAFKA_OPTS added. It fails if a
// property that applies to the security protocol cannot be honored.
func (c *Call) securityProperties(given Properties) (Properties, error) {
	p, err := secprops.ReadMap(given) // options can have added properties to those of a file
	if err != nil {
		return nil, err
	}
	for _, name := range secprops.Unknown(p) {
		c.Warnf("WARN %s is not a Kafka client property and has no effect", name)
	}
	system := systemProperties(c.Getenv("KAFKA_OPTS"))
	if store := system["javax.net.ssl.trustStore"]; store != "" && p["ssl.truststore.location"]+p["ssl.truststore.certificates"] == "" {
		p["ssl.truststore.location"], p["ssl.truststore.password"] = store, system["javax.net.ssl.trustStorePassword"]
	}
	if !strings.HasPrefix(strings.ToUpper(p["security.protocol"]), "SASL_") {
		return p, nil
	}
	if file := system["java.security.krb5.conf"]; file != "" {
		if err := os.Setenv("KRB5_CONFIG", file); err != nil {
			return nil, err
		}
	}
	if file := system["java.security.auth.login.config"]; file != "" && p["sasl.jaas.config"] == "" {
		if p["sasl.jaas.config"], err = clientLogin(strings.TrimPrefix(file, "=")); err != nil {
			return nil, err
		}
	}
	return p, checkLogin(p)
}

// systemProperties returns the -Dname=value options of a JVM command line.
func systemProperties(line string) map[string]string {
	system := map[string]string{}
	for _, option := range strings.Fields(line) {
		if option, ok := strings.CutPrefix(option, "-D"); ok {
			name, value, _ := strings.Cut(option, "=")
			system[name] = value
		}
	}
	return system
}

// clientLogin returns the section KafkaClient of a JAAS file.
func clientLogin(path string) (string, error) {
	text, err := readFile(path)
	if err != nil {
		return "", err
	}
	sections, err := jaas.Sections(text)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	if sections["KafkaClient"] == "" {
		return "", fmt.Errorf("%s has no KafkaClient section", path)
	}
	return sections["KafkaClient"], nil
}

// checkLogin rejects a JAAS line that the tools would not apply as Kafka does.
func checkLogin(p Properties) error {
	if p["sasl.jaas.config"] == "" && !slices.Contains([]string{"OAUTHBEARER", mskiam.Mechanism}, strings.ToUpper(p["sasl.mechanism"])) {
		return errors.New("SASL requires sasl.jaas.config, or -Djava.security.auth.login.config=FILE in KAFKA_OPTS")
	}
	login, err := jaas.Parse(p["sasl.jaas.config"])
	if err != nil {
		return nil // package internal/secure/client reports the error
	}
	module := login.Module[strings.LastIndex(login.Module, ".")+1:]
	if !slices.Contains([]string{"PlainLoginModule", "ScramLoginModule", "OAuthBearerLoginModule", "Krb5LoginModule", "IAMLoginModule", "moldau"}, module) {
		return fmt.Errorf("the login module %s is not supported, because it requires Java code", login.Module)
	}
	if cmp.Or(p["sasl.mechanism"], "GSSAPI") == "GSSAPI" && login.Options["password"] != "" {
		return errors.New("sasl.jaas.config has a password, but sasl.mechanism is GSSAPI, its default: set it to PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512")
	}
	for _, name := range slices.Sorted(maps.Keys(login.Options)) {
		if strings.HasPrefix(name, "extension_") || strings.HasPrefix(name, "ssl.") {
			return fmt.Errorf("the option %s in sasl.jaas.config is not supported", name)
		}
	}
	return nil
}
