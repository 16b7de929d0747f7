package clikit

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/security/jaas"
	"github.com/moldau/moldau/internal/security/pemfile"
)

// fileBrokers returns the brokers that the file of --command-config names, or "".
func (a *App) fileBrokers() string {
	set, _ := a.security.fileProperties() // the connection reports the error
	var brokers []string
	for _, address := range strings.Fields(strings.ReplaceAll(cmp.Or(set["bootstrap.servers"], set["metadata.broker.list"]), ",", " ")) {
		if _, bare, hasProtocol := strings.Cut(address, "://"); hasProtocol { // Kafka's clients ignore it
			address = bare
		}
		brokers = append(brokers, address)
	}
	return strings.Join(brokers, ",")
}

// applyFileBrokers uses the brokers in the file of --command-config if nothing else names a cluster.
func (a *App) applyFileBrokers() {
	if a.flags == nil || a.flags.Changed("brokers") || a.Getenv("MOLDAU_BROKERS") != "" {
		return
	}
	if brokers := a.fileBrokers(); brokers != "" {
		a.Brokers, a.brokersFromFile = brokers, true
	}
}

// namesNoBrokers reports whether the brokers are only the default.
func (a *App) namesNoBrokers() bool {
	return a.brokersSource() == "--brokers" && (a.flags == nil || !a.flags.Changed("brokers"))
}

// checkLogin names the position of an invalid sasl.jaas.config. set holds the values that apply.
func checkLogin(list []properties.Property, set map[string]string) error {
	const name = "sasl.jaas.config"
	if set[name] == "" || !strings.HasPrefix(strings.ToUpper(set["security.protocol"]), "SASL_") {
		return nil
	}
	_, err := jaas.Parse(set[name])
	for _, p := range slices.Backward(list) {
		if err != nil && p.Name == name {
			return fmt.Errorf("%s: invalid %s: %w", p.Place(), name, err)
		}
	}
	return nil
}

// warnOfOtherBrokers reports that the file of --command-config seems to belong to another cluster. A
// context's own file is exempt, because its author has paired it with the brokers.
func (a *App) warnOfOtherBrokers(seeds []string) {
	brokers := a.fileBrokers()
	inFile, _ := admin.ParseSeeds(brokers) // an invalid list differs too
	if brokers == "" || a.security.config == a.context.CommandConfig || slices.ContainsFunc(inFile, func(seed string) bool { return slices.Contains(seeds, seed) }) {
		return
	}
	fmt.Fprintf(a.Err, "warning: bootstrap.servers=%s in %s is ignored: connecting to %s, from %s\n", Printable(brokers), a.security.config, a.Brokers, a.brokersSource())
}

// librdkafkaNames maps the properties of librdkafka, and therefore of kcat and of many other clients, to
// those of the Java client.
var librdkafkaNames = map[string]string{
	"sasl.mechanisms":                "sasl.mechanism",
	"sasl.username":                  "sasl.jaas.config",
	"sasl.oauthbearer.client.id":     "sasl.oauthbearer.client.credentials.client.id",
	"sasl.oauthbearer.client.secret": "sasl.oauthbearer.client.credentials.client.secret",
	"ssl.ca.location":                "ssl.truststore.location",
	"ssl.ca.pem":                     "ssl.truststore.certificates",
	"ssl.certificate.location":       "ssl.keystore.certificate.chain",
	"ssl.certificate.pem":            "ssl.keystore.certificate.chain",
	"ssl.key.location":               "ssl.keystore.key",
	"ssl.key.pem":                    "ssl.keystore.key",
}

// fromLibrdkafka translates a file for librdkafka. A file with the Java client's credentials or stores
// stays unchanged, because that client ignores the other names.
func fromLibrdkafka(list []properties.Property) (translated []properties.Property, err error) {
	set, hasOwnName := map[string]string{}, false
	for _, p := range list {
		set[p.Name] = strings.TrimSpace(p.Value)
		hasOwnName = hasOwnName || librdkafkaNames[p.Name] != "" && p.Name != "sasl.mechanisms" // which may be a typing error
	}
	if !hasOwnName || cmp.Or(set["sasl.jaas.config"], set["ssl.truststore.location"], set["ssl.truststore.certificates"], set["ssl.keystore.key"]) != "" {
		return list, nil
	}
	for _, p := range list {
		switch p.Name {
		case "sasl.password":
			if set[p.Name] != "" && set["sasl.username"] == "" && strings.HasPrefix(strings.ToUpper(set["security.protocol"]), "SASL_") {
				return nil, fmt.Errorf("%s: sasl.password requires sasl.username", p.Place())
			}
			continue
		case "sasl.oauthbearer.method":
			continue
		case "sasl.username":
			p.Value = admin.JAASConfig(set[p.Name], set["sasl.password"])
		case "ssl.endpoint.identification.algorithm":
			if set[p.Name] == "none" {
				p.Value = ""
			}
		case "ssl.ca.location":
			if set[p.Name] == "probe" { // the system's certificate authorities
				continue
			}
		case "ssl.certificate.location", "ssl.key.location":
			pem, err := pemfile.Read(os.ReadFile, set[p.Name])
			if err != nil {
				return nil, fmt.Errorf("%s: %w", p.Place(), err)
			}
			p.Value = string(pem)
		}
		p.Name = cmp.Or(librdkafkaNames[p.Name], p.Name)
		translated = append(translated, p)
	}
	return translated, nil
}
