package clikit

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"strings"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/codec/textfile"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/security/mskiam"
	"github.com/moldau/moldau/internal/security/providers"
	"github.com/moldau/moldau/internal/security/secprops"
)

// securityFlags are the global flags for TLS and SASL.
type securityFlags struct {
	admin.Security
	config       string // a Kafka client.properties file
	passwordFile string
	kerberos     admin.Kerberos

	// file holds the properties in config after their first use. A pipe can be read only once.
	file    map[string]string
	fileErr error
}

func (s *securityFlags) register(f *pflag.FlagSet, getenv func(string) string) {
	f.StringVar(&s.config, "command-config", getenv("MOLDAU_COMMAND_CONFIG"), "Kafka client properties file, for Java or librdkafka, with bootstrap.servers, security.protocol, ssl.* and sasl.* (env MOLDAU_COMMAND_CONFIG)")
	f.StringVar(&s.User, "user", getenv("MOLDAU_USER"), "SASL user name (env MOLDAU_USER)")
	f.StringVar(&s.passwordFile, "password-file", getenv("MOLDAU_PASSWORD_FILE"), "file that contains the SASL password (env MOLDAU_PASSWORD_FILE, or set the password in MOLDAU_PASSWORD)")
	f.StringVar(&s.Mechanism, "sasl-mechanism", getenv("MOLDAU_SASL_MECHANISM"), "SASL mechanism: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, GSSAPI or AWS_MSK_IAM (default SCRAM-SHA-512, env MOLDAU_SASL_MECHANISM)")
	f.StringVar(&s.kerberos.Keytab, "keytab", getenv("MOLDAU_KEYTAB"), "Kerberos keytab of the principal in --user; implies GSSAPI, which otherwise uses the ticket from kinit (env MOLDAU_KEYTAB)")
	f.StringVar(&s.kerberos.Service, "kerberos-service", getenv("MOLDAU_KERBEROS_SERVICE"), "Kerberos service name of the brokers (default kafka, env MOLDAU_KERBEROS_SERVICE)")
	f.StringVar(&s.CAFile, "tls-ca", getenv("MOLDAU_TLS_CA"), "CA certificate file used to verify brokers; implies --tls (env MOLDAU_TLS_CA)")
	f.BoolVar(&s.TLS, "tls", false, "connect with TLS and trust the system's certificate authorities")
	s.Password = getenv("MOLDAU_PASSWORD")
}

// properties returns the Kafka client properties. Flags override --command-config.
func (s *securityFlags) properties() (map[string]string, error) {
	set, err := s.fileProperties()
	if err != nil {
		return nil, err
	}
	s.Mechanism = strings.TrimSpace(s.Mechanism)
	err = secprops.CheckValue("sasl.mechanism", s.Mechanism)
	if err != nil {
		return nil, Usagef("--sasl-mechanism: %v", err)
	}
	if s.kerberos.Keytab != "" || strings.EqualFold(s.Mechanism, "GSSAPI") {
		return set, s.applyKerberos(set)
	}
	switch {
	case strings.EqualFold(s.Mechanism, mskiam.Mechanism):
		if s.User != "" {
			return nil, Usagef("the mechanism AWS_MSK_IAM uses AWS credentials: remove --user")
		}
		set["security.protocol"], set["sasl.mechanism"] = "SASL_SSL", mskiam.Mechanism
	case s.User == "" && s.wouldRevealPassword(set):
		return nil, Usagef("--sasl-mechanism applies only to --user: set sasl.mechanism=%s in %s", s.Mechanism, s.config)
	case s.User == "":
	case s.passwordFile != "":
		if s.Password, err = ReadPassword(s.passwordFile); err != nil {
			return nil, err
		}
	case s.Password == "":
		return nil, errors.New("--user requires a password: use --password-file or set MOLDAU_PASSWORD")
	}
	s.Apply(set)
	return set, nil
}

// wouldRevealPassword reports whether the properties send their password with PLAIN, although the flag
// names another mechanism. Other differences are harmless, and common if the flag comes from a variable.
func (s *securityFlags) wouldRevealPassword(set map[string]string) bool {
	if set["sasl.jaas.config"] == "" || s.Mechanism == "" || strings.EqualFold(s.Mechanism, "PLAIN") {
		return false
	}
	return set["sasl.mechanism"] == "" || strings.EqualFold(set["sasl.mechanism"], "PLAIN")
}

// fileProperties returns a copy of the properties in the file of --command-config.
func (s *securityFlags) fileProperties() (map[string]string, error) {
	if s.config == "" {
		return map[string]string{}, nil
	}
	if s.file == nil && s.fileErr == nil {
		s.file, s.fileErr = readClientFile(s.config)
	}
	return maps.Clone(s.file), s.fileErr
}

// readClientFile returns the properties in a file for the Java client or for librdkafka.
func readClientFile(name string) (map[string]string, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, fmt.Errorf("read --command-config: %w", err)
	}
	defer file.Close()
	list, err := secprops.Parse(name, file)
	if err != nil {
		return nil, err
	}
	list, err = providers.Resolve(list, providers.System{ReadFile: os.ReadFile, LookupEnv: os.LookupEnv})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	err = CheckRegistryProperties(list)
	if err != nil {
		return nil, err
	}
	list, err = fromLibrdkafka(list)
	if err != nil {
		return nil, err
	}
	set, err := secprops.Read(list)
	if err != nil {
		return nil, err
	}
	return set, checkLogin(list, set)
}

// CheckRegistryProperties rejects a mistyped TLS property that has the prefix of Confluent's registry clients.
func CheckRegistryProperties(list []properties.Property) error {
	var own []properties.Property
	for _, p := range list {
		name, hasPrefix := strings.CutPrefix(p.Name, "schema.registry.")
		if hasPrefix {
			p.Name = name
			own = append(own, p)
		}
	}
	_, err := secprops.Read(own)
	return err
}

// applyKerberos writes the flags into the client properties if they select GSSAPI.
func (s *securityFlags) applyKerberos(set map[string]string) error {
	switch {
	case s.Mechanism != "" && !strings.EqualFold(s.Mechanism, "GSSAPI"):
		return Usagef("--keytab requires the mechanism GSSAPI, but --sasl-mechanism is %s", s.Mechanism)
	case s.kerberos.Keytab != "" && s.User == "":
		return Usagef("--keytab requires a Kerberos principal: set --user")
	}
	s.kerberos.Principal = s.User
	s.kerberos.Apply(set)
	admin.Security{TLS: s.TLS, CAFile: s.CAFile}.Apply(set)
	return nil
}

// ReadPassword returns the first line of a file.
func ReadPassword(file string) (string, error) {
	b, err := os.ReadFile(file)
	if err != nil {
		return "", fmt.Errorf("read the password: %w", err)
	}
	text, err := textfile.Decode(b)
	if err != nil {
		const remedy = "if a version before 0.6.0 has set a password from this file, " +
			"pass its unchanged bytes in MOLDAU_PASSWORD, and change the password"
		return "", fmt.Errorf("read the password: %s: %w; %s", file, err, remedy)
	}
	line, _, _ := strings.Cut(text, "\n")
	if line = strings.TrimSuffix(line, "\r"); line == "" {
		return "", fmt.Errorf("read the password: the first line of %s is empty", file)
	}
	return line, nil
}

// Connector returns the connector that the global flags describe. It is nil
// until Dial has been called.
func (a *App) Connector() *admin.Connector { return a.connector }

// ClientProperties returns the Kafka client properties that the context and the global flags describe.
func (a *App) ClientProperties() (map[string]string, error) {
	if err := a.applyContext(); err != nil {
		return nil, err
	}
	return a.security.properties()
}

// Dial connects to the cluster. The caller must close the client.
func (a *App) Dial(ctx context.Context, opts ...kgo.Opt) (*kgo.Client, error) {
	if a.connector == nil {
		var err error
		if a.connector, err = a.newConnector(); err != nil {
			return nil, err
		}
	}
	client, err := a.connector.Dial(ctx, opts...)
	if errors.As(err, new(*admin.ControllerListenerError)) {
		err = fmt.Errorf("%w: %s must be a broker's client listener, shown as kafka= in the node's \"ready\" line", err, a.brokersSource())
	}
	if err != nil && a.security.config != "" && a.Brokers == DefaultBrokers && a.namesNoBrokers() {
		err = fmt.Errorf("%w (%s has no bootstrap.servers: add it, or set --brokers)", err, a.security.config)
	}
	return client, a.inContext(err)
}

// seeds returns the bootstrap servers.
func (a *App) seeds() ([]string, error) {
	seeds, err := admin.ParseSeeds(a.Brokers)
	if invalid := (*admin.SeedError)(nil); errors.As(err, &invalid) {
		return nil, Usagef("invalid value %q for %s: %s", invalid.Value, a.brokersSource(), invalid.Reason)
	}
	if len(seeds) == 0 {
		return nil, Usagef("no broker given: set %s to host:port", a.brokersSource())
	}
	return seeds, nil
}

func (a *App) newConnector() (*admin.Connector, error) {
	if err := a.applyContext(); err != nil {
		return nil, err
	}
	seeds, err := a.seeds()
	if err != nil {
		return nil, err
	}
	set, err := a.security.properties()
	if err != nil {
		return nil, a.inContext(err)
	}
	for _, name := range secprops.Unknown(set) {
		fmt.Fprintf(a.Err, "warning: %s in %s is not a Kafka client property and has no effect\n", Printable(name), a.security.config)
	}
	a.warnOfOtherBrokers(seeds)
	return admin.NewConnector(admin.Config{Seeds: seeds, Timeout: a.Timeout, Properties: set})
}

// brokersSource returns the name of the flag or variable that set the brokers.
func (a *App) brokersSource() string {
	if a.brokersFromFile {
		return "bootstrap.servers in " + a.security.config
	}
	if a.context != nil && a.context.name != "" && a.Brokers == a.context.Brokers {
		return "the brokers of context " + a.context.name
	}
	if a.Brokers == a.Getenv("MOLDAU_BROKERS") {
		return "MOLDAU_BROKERS"
	}
	return "--brokers"
}

// WithAdmin connects to the cluster and calls f. The context is canceled after
// --timeout, or by an interrupt.
func (a *App) WithAdmin(f func(ctx context.Context, client *admin.Client) error) error {
	ctx, stop := Interruptible()
	defer stop()
	client, err := a.Dial(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, a.Timeout)
	defer cancel()
	return f(ctx, admin.NewClient(client, a.Timeout))
}
