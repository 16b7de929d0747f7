package tool

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/security/providers"
	"github.com/moldau/moldau/internal/security/secprops"
)

// The defaults of default.api.timeout.ms and request.timeout.ms.
const (
	apiTimeout     = 60 * time.Second
	requestTimeout = 30 * time.Second
)

// BootstrapServer returns the option --bootstrap-server.
func BootstrapServer() options.Option {
	return options.String("bootstrap-server", "HOST:PORT,...", "brokers to connect to")
}

// BootstrapController returns the option --bootstrap-controller.
func BootstrapController() options.Option {
	return options.String("bootstrap-controller", "HOST:PORT,...", "controllers to connect to, instead of brokers")
}

// CommandConfig returns the option --command-config.
func CommandConfig() options.Option {
	return options.String("command-config", "FILE", "client properties, such as security.protocol, ssl.* and sasl.*")
}

// Properties are Kafka client properties by name.
type Properties map[string]string

// LoadProperties reads a client properties file and resolves its config providers. It returns empty
// Properties if path is empty.
func LoadProperties(path string) (Properties, error) {
	if path == "" {
		return Properties{}, nil
	}
	list, err := ReadProperties(path)
	if err != nil {
		return nil, err
	}
	if list, err = providers.Resolve(list, providers.System{ReadFile: os.ReadFile, LookupEnv: os.LookupEnv}); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	for _, p := range list {
		if err := checkClientProperty(p); err != nil {
			return nil, fmt.Errorf("%s: %w", p.Place(), err)
		}
	}
	return secprops.Read(list)
}

// checkClientProperty checks the properties that every tool uses, while their lines are known.
func checkClientProperty(p properties.Property) error {
	switch p.Name {
	case "default.api.timeout.ms", "request.timeout.ms":
		_, err := Properties{p.Name: p.Value}.Millis(p.Name, 0)
		return err
	}
	return nil
}

// Millis returns a property that is a number of milliseconds, or fallback if it is not set.
func (p Properties) Millis(name string, fallback time.Duration) (time.Duration, error) {
	text, ok := p[name]
	if !ok {
		return fallback, nil
	}
	n, err := strconv.ParseUint(strings.TrimSpace(text), 10, 31)
	if err != nil {
		return 0, fmt.Errorf("invalid value %q for %s: must be a number of milliseconds", text, name)
	}
	return time.Duration(n) * time.Millisecond, nil
}

// ParseSeeds parses bootstrap addresses. As in Kafka, an address may start with a listener name, as
// in PLAINTEXT://host:9092, and must have a port.
func ParseSeeds(list string) (seeds []string, err error) {
	for address := range strings.SplitSeq(list, ",") {
		if _, rest, found := strings.Cut(address, "://"); found {
			address = rest
		}
		if address = strings.TrimSpace(address); address == "" {
			continue
		}
		if !strings.Contains(address, ":") {
			return nil, &admin.SeedError{Value: address, Reason: "must be host:port"}
		}
		if strings.HasPrefix(address, ":") {
			address = "localhost" + address
		}
		seeds = append(seeds, address)
	}
	if len(seeds) == 0 {
		return nil, errors.New("no bootstrap address is given: expected host:port")
	}
	return admin.ParseSeeds(strings.Join(seeds, ","))
}

// Connector returns a connector with the security settings of the properties and of KAFKA_OPTS. It
// does not connect. A setting that cannot be honored is reported, and the error is then an Exit, so
// that even a tool that exits with status 0 after other errors fails.
func (c *Call) Connector(seeds []string, p Properties, timeout time.Duration) (*admin.Connector, error) {
	p, err := c.securityProperties(p)
	var connector *admin.Connector
	if err == nil {
		connector, err = admin.NewConnector(admin.Config{Seeds: seeds, Timeout: timeout, Properties: p})
	}
	if err != nil {
		c.Warnf("%v", err)
		return nil, Exit(1)
	}
	return connector, nil
}

// Admin returns a client for --bootstrap-server or --bootstrap-controller, with the properties of
// --command-config. The client connects when it sends its first request. Main closes it.
func (c *Call) Admin() (*adminclient.Client, error) {
	p, err := LoadProperties(c.String("command-config"))
	if err != nil {
		return nil, err
	}
	return c.AdminWith(p)
}

// AdminWith is like Admin, but uses the given properties.
func (c *Call) AdminWith(p Properties) (*adminclient.Client, error) {
	cfg := adminclient.Config{
		Controllers: c.Has("bootstrap-controller"), ClientID: cmp.Or(p["client.id"], "adminclient-1"),
		Waiting: func(err error) { c.Warnf("WARN %v; retrying", err) },
	}
	var seedsErr, requestErr, apiErr error
	cfg.Seeds, seedsErr = ParseSeeds(cmp.Or(c.String("bootstrap-controller"), c.String("bootstrap-server")))
	cfg.RequestTimeout, requestErr = p.Millis("request.timeout.ms", requestTimeout)
	cfg.Timeout, apiErr = p.Millis("default.api.timeout.ms", max(apiTimeout, cfg.RequestTimeout))
	err := cmp.Or(seedsErr, requestErr, apiErr)
	if err != nil {
		return nil, err
	}
	if cfg.Connector, err = c.Connector(cfg.Seeds, p, max(cfg.Timeout, time.Second)); err != nil {
		return nil, err
	}
	client := adminclient.New(cfg)
	c.clients = append(c.clients, client)
	return client, nil
}
