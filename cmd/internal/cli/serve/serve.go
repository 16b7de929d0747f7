package serve

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/cmd/internal/node/auditlog"
	"github.com/moldau/moldau/cmd/internal/node/container"
	"github.com/moldau/moldau/cmd/internal/node/services"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/service"
)

// Flags are the flags that configure a service.
type Flags struct {
	Config string   // a properties file
	Listen string   // host:port or a URL
	Set    []string // name=value

	env      bool     // read environment variables
	child    bool     // a node started the service
	warnings []string // about the variables
}

// Command returns the command that runs a service.
func Command(a *clikit.App, def *service.Definition) *cobra.Command {
	var f Flags
	c := &cobra.Command{
		Use: def.Name, Short: "Run " + def.About, Args: cobra.NoArgs,
		Long: "Run " + def.About + `.

The service works with any Kafka cluster; select the cluster with --brokers. Flags
override the properties in --config, and --set overrides flags. An invalid property
prevents startup. An unknown property causes a warning, or prevents startup if it
resembles a security property.

` + propertiesHelp(def),
	}
	c.Flags().StringVar(&f.Config, "config", "", "properties file")
	c.Flags().StringVar(&f.Listen, "listen", "", fmt.Sprintf("address to listen on, as host:port or https://host:port (listeners, default 127.0.0.1:%d)", def.Port))
	c.Flags().StringArrayVar(&f.Set, "set", nil, "set a property, as name=value (repeatable)")
	image, hasImage := container.ImageOf(def)
	if hasImage {
		c.Flags().BoolVar(&f.env, "env", false, "also read properties from "+image.Prefix+"* environment variables and listen on all interfaces by default, like Confluent's container image")
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		process := NewProcess(a, def)
		f.child = process.IsChild()
		if ready := process.Ready; f.env && !f.child {
			process.Ready = func(url string) {
				ready(url)
				a.Printlnf("%s", image.Started)
			}
		}
		inherited, err := process.Inherited()
		if err != nil {
			return err
		}
		given, err := f.Properties(a, def, c.Flags().Changed("brokers") || a.Getenv("MOLDAU_BROKERS") != "")
		if err != nil {
			return err
		}
		if given, err = services.Resolve(given); err != nil {
			return err
		}
		settings, warnings, err := service.Load(def, append(inherited, given...))
		if err != nil {
			return err
		}
		return process.Run(def, settings, append(f.warnings, warnings...))
	}
	return c
}

// NewProcess returns a service process that uses the streams of a and prints the ready line.
func NewProcess(a *clikit.App, def *service.Definition) *services.Process {
	return &services.Process{
		Stdin: a.In, Stdout: a.Out, Stderr: a.Err, Getenv: a.Getenv, OpenAudit: auditlog.Start, Exit: os.Exit,
		Ready: func(url string) { a.Printlnf("ready %s=%s", def.Name, url) },
	}
}

// propertiesHelp lists the properties of a service with their defaults.
func propertiesHelp(def *service.Definition) string {
	var b strings.Builder
	b.WriteString("Properties, in addition to the Kafka client properties security.*, ssl.* and sasl.*:\n")
	for _, row := range service.Table(def) {
		if row.Kind != service.Ignored && row.Kind != service.Unsupported {
			fmt.Fprintf(&b, "  %s=%s\n      %s\n", row.Name, row.Default, row.Doc)
		}
	}
	return strings.TrimRight(b.String(), "\n")
}

// Properties returns the properties from the file, the variables, the flags and --set, in this
// order. A configured bootstrap.servers applies unless brokersGiven is true.
func (f *Flags) Properties(a *clikit.App, def *service.Definition, brokersGiven bool) ([]properties.Property, error) {
	if a.ContextFlagGiven() {
		return nil, clikit.Usagef("a service does not use contexts: pass --brokers, and put its credentials into its properties")
	}
	err := a.RejectSecurityFlags("a service", "set security.protocol, ssl.* and sasl.* in its properties")
	if err != nil {
		return nil, err
	}
	given, err := services.ReadProperties(f.Config)
	if err != nil {
		return nil, err
	}
	if f.env {
		loaded, err := container.LoadService(def, given, os.Environ(), !f.child, container.ReadFile)
		if err != nil {
			return nil, err
		}
		given, f.warnings = loaded.Properties, loaded.Warnings
	} else {
		f.warnings = container.UnreadVariables(def, os.Environ(), "add --env to read properties from environment variables")
	}
	inFile := slices.ContainsFunc(given, func(p properties.Property) bool { return strings.TrimPrefix(p.Name, def.Prefix) == "bootstrap.servers" })
	if brokersGiven || !inFile {
		given = append(given, properties.Property{Name: "bootstrap.servers", Value: a.Brokers})
	}
	if listener := f.Listen; listener != "" {
		if !strings.Contains(listener, "://") {
			listener = "http://" + listener
		}
		given = append(given, properties.Property{Name: "listeners", Value: listener})
	}
	for _, text := range f.Set {
		name, value, ok := strings.Cut(text, "=")
		if !ok || name == "" {
			return nil, clikit.Usagef("invalid value %q for --set: must be name=value", text)
		}
		given = append(given, properties.Property{Name: name, Value: value})
	}
	return given, nil
}
