package service

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/base/units"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/security/providers"
)

// Kind is the type of a setting.
type Kind int

// The types of settings.
const (
	Text    Kind = iota
	Number       // an integer
	Bool         // true or false
	List         // a comma-separated list
	Millis       // a duration in milliseconds
	Ignored      // accepted for compatibility with the replaced system, but has no effect
	// Unsupported is a protection of the replaced system that the service cannot provide. Any value
	// that is not empty or in OneOf prevents startup. Doc describes the alternative.
	Unsupported
)

// Setting describes one configuration property.
type Setting struct {
	Name    string
	Kind    Kind
	Default string
	Doc     string   // a short description that includes the unit
	OneOf   []string // the allowed values of a Text setting (case-insensitive) or a List setting, if limited
}

// commonSettings returns the settings of every service. The names match those of Confluent Schema
// Registry and Kafka Connect.
func commonSettings() []Setting {
	return append([]Setting{
		{Name: "bootstrap.servers", Kind: List, Doc: "Bootstrap brokers, as host:port."},
		{Name: "listeners", Kind: List, Doc: "Addresses to listen on, as http://host:port or https://host:port. The default is the service's standard port on 127.0.0.1."},
		{Name: "host.name", Doc: "Host name by which other instances reach this instance. The default is the listener's address or the name of the host."},
		{Name: "authentication.method", Default: "NONE", OneOf: []string{"NONE", "BASIC", "BEARER", "CERTIFICATE"},
			Doc: "How callers authenticate: NONE, BASIC (a user of the cluster or of a password file), " +
				"BEARER (a token) or CERTIFICATE (a TLS client certificate). " +
				"Passwords and tokens are forwarded to the cluster. " +
				"A service that has credentials and listens beyond loopback does not start unless this is set."},
		{Name: "super.users", Doc: "Users with all permissions, as User:name;User:name. Applies when the service evaluates the cluster's ACLs itself, which it does for certificates and for tokens that it validates."},
		{Name: "allow.everyone.if.no.acl.found", Kind: Bool, Default: "false", Doc: "Whether to allow access to resources without ACLs when the service evaluates the ACLs itself. Use the same value as the brokers."},
		{Name: "access.control.allow.origin", Kind: List, Doc: "Origins that may send cross-origin requests, as https://host:port. * allows all origins."},
		{Name: "access.control.allow.methods", Kind: List, Default: "GET,POST,PUT,DELETE,HEAD", Doc: "HTTP methods allowed in cross-origin requests."},
		{Name: "moldau.http.hosts", Kind: List, Doc: "Additional host names that browsers may use for this service. localhost, IP addresses and the host's own name are always allowed."},
		{Name: "moldau.http.log", Default: "changes", OneOf: []string{"changes", "all", "none"}, Doc: "Which requests to log: changes (requests that modify something or fail), all or none."},
		{Name: "moldau.log.format", Default: "text", OneOf: []string{"text", "json"}, Doc: "Format of the log on stderr."},
		{Name: "moldau.log.level", Default: "info", OneOf: []string{"debug", "info", "warn", "error"}, Doc: "Minimum log level."},
		{Name: "moldau.http.stop.ms", Kind: Millis, Default: "5000", Doc: "How long to wait for running requests at shutdown."},
		{Name: "moldau.stop.timeout.ms", Kind: Millis, Default: "20000",
			Doc: "How long a shutdown may take, in addition to the waits that other properties configure. " +
				"After that, the process exits with status 1."},
		{Name: "listener.protocol.map", Kind: List, Doc: "Protocols of named listeners, as name:http or name:https."},
		{Name: "authentication.realm", Doc: "Section of the JAAS file that names the password file for BASIC."},
		{Name: "authentication.roles", Kind: List, Default: "*", Doc: "Roles in the password file that may use the service. * admits all users."},
		{Name: jaasSetting, Doc: "JAAS file with a PropertyFileLoginModule. The default is the Java option of this name in KAFKA_OPTS or, for the registry, SCHEMA_REGISTRY_OPTS."},
		{Name: "moldau.http.password.file", Doc: "File with the users for BASIC, one per line as name: password,role,role. If it is empty, the cluster verifies the passwords."},
		{Name: "moldau.http.password.acls", Kind: Bool, Default: "false", Doc: "Whether the cluster's ACLs apply to the users of the password file. Otherwise these users have the service's permissions."},
		{Name: "moldau.http.metrics.public", Kind: Bool, Default: "false", Doc: "Whether unauthenticated scrapes receive the metrics that name groups, topics and connectors, although other requests require authentication."},
		{Name: "moldau.http.metrics.token.file", Doc: "File with the bearer tokens that may read all metrics, one per line. A service that a node starts uses the node's file by default."},
		{Name: "moldau.http.trust.system", Kind: Bool, Default: "false", Doc: "Whether to accept certificates of other services from the system's certificate authorities, although a truststore is set."},
		{Name: "moldau.audit.file", Doc: "File for the audit log of changes and denied requests. A service that a node starts writes to the node's audit log by default."},
		{Name: "access.control.allow.headers", Kind: List, Default: "Accept,Authorization,Content-Type", Doc: "Request headers allowed in cross-origin requests."},
		{Name: "access.control.skip.options", Kind: Ignored},
		{Name: "response.http.headers.config", Doc: "Headers for all responses, as a comma-separated list of set NAME: VALUE or add NAME: VALUE."},
		{Name: "hsts.header.enable", Kind: Bool, Default: "false", Doc: "Whether responses have the header Strict-Transport-Security."},
		{Name: "nosniff.prevention.enable", Kind: Bool, Default: "false", Doc: "Whether responses have the header X-Content-Type-Options: nosniff."},
	}, slices.Concat(profilingSettings(), unsupportedSettings())...)
}

// Table returns a service's own settings followed by the common settings. The security settings of
// Kafka clients are also accepted, but are not listed. A service's own setting replaces a common setting
// with the same name.
func Table(def *Definition) []Setting {
	replaced := func(common Setting) bool {
		return slices.ContainsFunc(def.Settings, func(own Setting) bool { return own.Name == common.Name })
	}
	return slices.Concat(def.Settings, slices.DeleteFunc(commonSettings(), replaced))
}

// Settings holds the validated settings of a service.
type Settings struct {
	prefix  string
	remotes []string
	table   map[string]Setting
	given   map[string]string

	stopWait string // Definition.StopWaitSetting
}

// Load validates properties against a service's settings. If a property is repeated, the last value
// applies. Unknown properties produce warnings, unless they resemble security settings. Those and
// invalid values produce one error that lists all of them.
func Load(def *Definition, given []properties.Property) (s *Settings, warnings []string, err error) {
	s = &Settings{prefix: def.Prefix, remotes: def.Remotes, table: map[string]Setting{}, given: map[string]string{}}
	s.stopWait = def.StopWaitSetting
	for _, row := range Table(def) {
		s.table[row.Name] = row
	}
	given = slices.Clone(given)
	for i := range given {
		p := &given[i]
		name := s.canonical(p.Name)
		plain, err := units.Plain(name, p.Value) // check reports an invalid value
		if kind := s.table[name].Kind; err == nil && (kind == Number || kind == Millis) {
			p.Value = plain
		}
		s.given[name] = strings.TrimSpace(p.Value)
	}
	var wrong []error
	inFile := map[[2]string]string{} // values by file and name
	for _, p := range given {
		name, where := s.canonical(p.Name), ""
		if p.File != "" && p.Line == 0 { // File names an environment variable
			where = " (" + p.File + ")"
		} else if p.File != "" {
			where = " (" + p.Place() + ")"
		}
		var err error
		row, known := s.table[name]
		switch {
		case known && row.Kind == Ignored:
			warnings = append(warnings, fmt.Sprintf("setting %s has no effect here%s", name, where))
		case known && row.Kind == Unsupported:
			err = row.check(s.given[name])
		case known:
			err = cmp.Or(row.check(strings.TrimSpace(p.Value)), s.checkSyntax(name))
		default:
			near := s.suggestion(name)
			if known, err = s.checkUnlisted(name, near); known {
				err = cmp.Or(err, s.checkSyntax(name))
				break
			}
			text := fmt.Sprintf("unknown setting %q%s", name, where)
			if near != "" {
				text += fmt.Sprintf(": did you mean %q?", near)
			}
			warnings = append(warnings, text)
		}
		if err == nil && def.Check != nil {
			err = def.Check(Property{Name: name, Value: strings.TrimSpace(p.Value), Known: known, Replaced: inFile[[2]string{p.File, name}]})
		}
		if p.Line > 0 {
			inFile[[2]string{p.File, name}] = p.Value
		}
		if err != nil {
			wrong = append(wrong, fmt.Errorf("%w%s", err, where))
		}
	}
	return s, warnings, errors.Join(wrong...)
}

// canonical returns the name under which a property is stored.
func (s *Settings) canonical(name string) string {
	name = strings.TrimSpace(name)
	if _, known := s.table[name]; known {
		return name
	}
	if row, known := s.table[strings.TrimPrefix(name, s.prefix)]; known {
		return row.Name
	}
	if strings.HasPrefix(name, listenerPrefix) { // listener names are case-insensitive
		return strings.ToLower(name)
	}
	return name
}

// Providers returns the configuration providers that config.providers declares, or nil if that
// setting is not given. The result resolves a reference ${name:path:key}.
// checkVariable is that of providers.System.
func (s *Settings) Providers(
	readFile func(string) ([]byte, error), lookupEnv func(string) (string, bool), checkVariable func(string) error,
) func(name, path, key string) (string, error) {
	if !s.Given("config.providers") {
		return nil
	}
	set, err := s.providers(providers.System{ReadFile: readFile, LookupEnv: lookupEnv, CheckVariable: checkVariable})
	if err != nil {
		return func(_, _, _ string) (string, error) { return "", err }
	}
	return set.Lookup
}

// ProviderLists returns the paths and the variables that the parameters of the declared providers list.
func (s *Settings) ProviderLists() (paths []string, listsVariable func(name string) bool) {
	set, err := s.providers(providers.System{})
	if err != nil { // each reference reports it
		set = new(providers.Set)
	}
	return set.ListedPaths(), set.ListsVariable
}

func (s *Settings) providers(system providers.System) (*providers.Set, error) {
	var given []properties.Property
	for _, name := range s.withPrefix("config.providers") {
		given = append(given, properties.Property{Name: name, Value: s.given[name]})
	}
	return providers.New(given, system)
}

// check returns an error if the value is invalid for the setting.
func (row *Setting) check(value string) error {
	want := ""
	switch row.Kind {
	case Number, Millis:
		if n, err := strconv.ParseInt(value, 10, 64); err != nil || row.Kind == Millis && n < 0 {
			want = "a whole number"
		}
	case Bool:
		if _, ok := parseBool(value); !ok {
			want = "true or false"
		}
	case Text:
		if row.OneOf != nil && !containsFold(row.OneOf, value) {
			want = strings.Join(row.OneOf, ", ")
		}
	case List:
		for part := range strings.SplitSeq(value, ",") {
			if part = strings.TrimSpace(part); row.OneOf != nil && part != "" && !slices.Contains(row.OneOf, part) {
				want = strings.Join(row.OneOf, ", ")
			}
		}
	case Unsupported:
		if value != "" && !containsFold(row.OneOf, value) {
			return fmt.Errorf("setting %s is not supported: %s", row.Name, row.Doc)
		}
	}
	if want == "" {
		return nil
	}
	return fmt.Errorf("invalid value %q for setting %s: want %s", value, row.Name, want)
}

func parseBool(value string) (is, ok bool) {
	return strings.EqualFold(value, "true"), strings.EqualFold(value, "true") || strings.EqualFold(value, "false")
}

func (s *Settings) text(name string, kinds ...Kind) string {
	row, known := s.table[name]
	invariant.Check(known && slices.Contains(kinds, row.Kind), "setting %s is not defined or has a different type", name)
	if value, ok := s.given[name]; ok {
		return value
	}
	return row.Default
}

// Given reports whether a setting was set explicitly.
func (s *Settings) Given(name string) bool { _, ok := s.given[name]; return ok }

// Text returns the value of a Text setting.
func (s *Settings) Text(name string) string { return s.text(name, Text) }

// Number returns the value of a Number setting.
func (s *Settings) Number(name string) int64 {
	n, _ := strconv.ParseInt(s.text(name, Number), 10, 64) // validated by Load
	return n
}

// Bool returns the value of a Bool setting.
func (s *Settings) Bool(name string) bool {
	is, _ := parseBool(s.text(name, Bool))
	return is
}

// Millis returns the value of a Millis setting.
func (s *Settings) Millis(name string) time.Duration {
	n, _ := strconv.ParseInt(s.text(name, Millis), 10, 64) // validated by Load
	return time.Duration(n) * time.Millisecond
}

// StopTimeout returns how long a shutdown may take in all.
func (s *Settings) StopTimeout() time.Duration {
	timeout := s.Millis("moldau.stop.timeout.ms") + s.Millis("moldau.http.stop.ms")
	if s.stopWait != "" {
		timeout += s.Millis(s.stopWait)
	}
	return timeout
}

// List returns the non-empty elements of a List setting.
func (s *Settings) List(name string) (parts []string) {
	for _, part := range strings.Split(s.text(name, List), ",") {
		if part = strings.TrimSpace(part); part != "" {
			parts = append(parts, part)
		}
	}
	return parts
}

// plain returns an unprefixed Kafka setting. Such settings configure how the service authenticates
// its callers, rather than how it connects to the cluster.
func (s *Settings) plain(name string) string { return s.given[name] }

// client returns a Kafka client setting. A value with the service's prefix takes precedence over an
// unprefixed one.
func (s *Settings) client(name string) string {
	text, _ := s.clientSetting(name)
	return text
}

func (s *Settings) clientSetting(name string) (string, bool) {
	if value, ok := s.given[s.prefix+name]; ok {
		return value, true
	}
	value, ok := s.given[name]
	return value, ok
}
