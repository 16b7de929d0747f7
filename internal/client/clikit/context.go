package clikit

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/moldau/moldau/internal/client/admin"
)

// selectedContext is the context that an invocation uses.
type selectedContext struct {
	Context
	name     string // empty if there is none
	explicit bool   // --context or MOLDAU_CONTEXT named it
}

// applyContext fills the connection settings from the selected context. Only commands that connect
// call it, so servers and local commands never read the file.
//
// A flag always overrides the context. An environment variable overrides only the current context,
// and not one that was named explicitly. The current context does not apply at all if other brokers
// are given, so that its credentials never reach another cluster.
func (a *App) applyContext() error {
	if a.context != nil {
		return nil
	}
	selected, err := a.selectContext()
	if err != nil {
		return err
	}
	if a.context = &selected; selected.name == "" {
		a.applyFileBrokers()
		return nil
	}
	if a.destructive && !a.ContextFlagGiven() {
		fmt.Fprintf(a.Err, "using context %s (%s)\n", selected.name, selected.Brokers)
	}
	c, s := selected.Context, &a.security
	set := func(flag string, to *string, value string) {
		if !a.flags.Changed(flag) && (selected.explicit || *to == "") {
			*to = value
		}
	}
	a.Brokers = c.Brokers
	set("command-config", &s.config, c.CommandConfig)
	set("user", &s.User, c.User)
	set("sasl-mechanism", &s.Mechanism, c.Mechanism)
	set("kerberos-service", &s.kerberos.Service, c.KerberosService)
	set("tls-ca", &s.CAFile, c.CAFile)
	if !a.flags.Changed("tls") {
		s.TLS = c.TLS
	}
	// The context's secrets belong to its user. Without any, the environment provides them.
	if s.User == c.User && cmp.Or(c.Password, c.PasswordFile, c.Keytab) != "" && (selected.explicit || s.Password == "") {
		set("password-file", &s.passwordFile, c.PasswordFile)
		set("keytab", &s.kerberos.Keytab, c.Keytab)
		s.Password = c.Password
	}
	return nil
}

func (a *App) selectContext() (s selectedContext, err error) {
	brokersFlag := a.flags != nil && a.flags.Changed("brokers")
	if brokersFlag && a.ContextFlagGiven() {
		return s, Usagef("--context and --brokers cannot be used together, because each selects a cluster")
	}
	if a.flags == nil || !a.ContextFlagGiven() && (brokersFlag || a.contextName == "" && a.Getenv("MOLDAU_BROKERS") != "") {
		return s, nil
	}
	file, err := a.ReadContexts()
	if err != nil {
		return s, err
	}
	if s.name, s.explicit = cmp.Or(a.contextName, file.Current), a.contextName != ""; s.name != "" {
		s.Context, err = file.Find(s.name)
	}
	return s, err
}

// ContextConnection returns the brokers and the security properties of a context. No flag or variable overrides them.
func (a *App) ContextConnection(name string) (brokers string, security map[string]string, err error) {
	other := New(a.In, a.Out, a.Err, a.Getenv)
	other.flags, other.contextName = pflag.NewFlagSet("", pflag.ContinueOnError), name
	if err := other.applyContext(); err != nil {
		return "", nil, err
	}
	security, err = other.security.properties()
	maps.DeleteFunc(security, func(property, _ string) bool {
		group, _, _ := strings.Cut(property, ".")
		return !slices.Contains([]string{"security", "ssl", "sasl"}, group)
	})
	return other.Brokers, security, err
}

// ContextFlagGiven reports whether the command line has --context.
func (a *App) ContextFlagGiven() bool { return a.flags != nil && a.flags.Changed("context") }

// SecurityFlagGiven returns the name of a TLS or SASL flag on the command line, or "".
func (a *App) SecurityFlagGiven() string {
	for _, name := range []string{"command-config", "user", "password-file", "sasl-mechanism", "keytab", "kerberos-service", "tls-ca", "tls"} {
		if a.flags != nil && a.flags.Changed(name) {
			return name
		}
	}
	return ""
}

// RejectSecurityFlags returns a usage error if the command line has a TLS or SASL flag. A command
// that opens connections without those flags calls it, so that nobody relies on their protection.
func (a *App) RejectSecurityFlags(actor, advice string) error {
	name := a.SecurityFlagGiven()
	if name == "" {
		return nil
	}
	return Usagef("%s does not use --%s: %s", actor, name, advice)
}

// serviceAddress returns the address of a service, given the value of its flag.
func (a *App) serviceAddress(f ServiceFlag, value string) string {
	if value == "" || a.context.explicit && value == a.Getenv(f.Variable) {
		return cmp.Or(a.context.Services[f.Name], value)
	}
	return value
}

// foreignService reports whether a service's address comes from the environment while the
// credentials come from a context. The variable may have been set for another cluster.
func (a *App) foreignService(f ServiceFlag, address string) bool {
	c := a.context
	return address != "" && address == a.Getenv(f.Variable) && address != c.Services[f.Name] && cmp.Or(c.User, c.CommandConfig) != ""
}

// NewContext returns the cluster and credentials that the global flags and the environment
// describe, with absolute file names. services maps the names of service flags to their values.
func (a *App) NewContext(services map[string]string) (c Context, err error) {
	if !a.flags.Changed("brokers") && a.Getenv("MOLDAU_BROKERS") == "" {
		return c, Usagef("a context needs a cluster: pass --brokers")
	}
	if _, err := a.seeds(); err != nil {
		return c, err
	}
	s := a.security
	c = Context{
		Brokers: a.Brokers, CommandConfig: s.config, User: s.User, PasswordFile: s.passwordFile, Mechanism: s.Mechanism,
		Keytab: s.kerberos.Keytab, KerberosService: s.kerberos.Service, TLS: s.TLS, CAFile: s.CAFile, Services: services,
	}
	if c.User != "" && c.PasswordFile == "" && c.Keytab == "" {
		c.Password = s.Password
	}
	s.Password = cmp.Or(s.Password, "given later in MOLDAU_PASSWORD")
	set, err := s.properties()
	if err == nil {
		_, err = admin.NewServiceSecurity(set) // checks the files without connecting
	}
	for _, name := range SortedKeys(services) {
		if _, invalid := (ServiceFlag{Name: name}).parseList(services[name]); invalid != nil {
			return c, invalid
		}
	}
	for _, file := range []*string{&c.CommandConfig, &c.PasswordFile, &c.Keytab, &c.CAFile} {
		if err == nil && *file != "" {
			*file, err = filepath.Abs(*file)
		}
	}
	return c, err
}

// inContext adds the context's name to a connection error, unless the user has just named it.
func (a *App) inContext(err error) error {
	if err == nil || a.context.name == "" || a.ContextFlagGiven() || errors.As(err, new(usageError)) {
		return err
	}
	return fmt.Errorf("context %s: %w", a.context.name, err)
}
