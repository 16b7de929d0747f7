package start

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/cmd/internal/node"
	"github.com/moldau/moldau/cmd/internal/node/container"
	"github.com/moldau/moldau/cmd/internal/node/formatted"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/service"
)

// options holds the flags of the start command.
type options struct {
	config           string
	set              []string
	data             string
	listen           string
	advertise        string
	http             string
	httpClosed       bool // --http '' disables HTTP instead of selecting the default
	nodeID           int32
	roles            string
	controllerListen string
	voters           string
	join             string
	hints            bool
	firstUser        string
	firstPassword    string
	resetFirstUser   bool
	with             []string
	env              bool
	restore          restoreFlags
	warnings         []string // from the flags and the environment
}

// Command returns the start command. Its --with flag selects from services.
func Command(a *clikit.App, services []service.Definition) *cobra.Command {
	var s options
	c := &cobra.Command{
		Use: "start", Short: "Start a node", Args: cobra.NoArgs,
		Long: `Start a node. Without flags, this starts node 1 as a broker and a controller. It listens
on 127.0.0.1:9092 for clients, on 127.0.0.1:9093 for controllers and on 127.0.0.1:9644
for HTTP, and it stores its data in ./data.

--config reads a Kafka server.properties file. Flags override the file, and --set
overrides flags. An invalid property prevents startup. An unknown property causes a warning.

To create a cluster, start each node with --node-id, --listen, --controller-listen and the
same --voters. The node with the lowest ID bootstraps the cluster when all voters are running.

To add a node, start it with --node-id, --listen and --join. If you also pass
--controller-listen, 'moldau cluster quorum add' can promote the node to a voter.

A node that is listed in --voters is both a broker and a controller. Any other node is a
broker. With --roles controller, a node is only a controller and does not need --listen.

To restore a backup, start all nodes of a new cluster with empty data directories and the
same --restore flags. A node that has completed its restore ignores these flags.`,
		Example: `  moldau start --with all
  moldau start --config server.properties
  moldau start --node-id 1 --listen host1:9092 --controller-listen host1:9093 --voters 1@host1:9093,2@host2:9093,3@host3:9093
  moldau start --node-id 4 --listen host4:9092 --join host1:9093
  moldau start --restore s3://backups/prod --at 2030-05-17T14:30:00Z`,
	}
	s.addFlags(c)
	s.restore.add(c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		err := a.RejectSecurityFlags("a node", "configure TLS and SASL with the properties of its listeners")
		if err != nil {
			return err
		}
		properties, err := s.properties(c)
		if err != nil {
			return err
		}
		cfg, report, plan, err := loadSettings(properties)
		if err != nil {
			return err
		}
		if _, configured := cfg.Static.Get("moldau.http.listen"); s.env && !configured {
			cfg.HTTPListen = container.DefaultHTTPListen
		}
		if err := s.applyFirstUser(cfg); err != nil {
			return err
		}
		if warning := node.SetAdvertisedHost(cfg); warning != "" {
			s.warnings = append(s.warnings, warning)
		}
		if dir, err := os.Getwd(); err == nil {
			cfg.WorkingDir = dir
		}
		restore, err := s.restore.open(c)
		if err != nil {
			return err
		}
		program := ""
		if s.hints || a.OutputIsTerminal() {
			program = os.Args[0]
		}
		process := node.Process{
			Config: cfg, Restore: restore, Services: services, Warnings: slices.Concat(s.warnings, report.Warnings), Stdout: a.Out, Stderr: a.Err,
			InitialUsers: plan.Users, Env: s.env,
			Ready: func(bound node.Addresses) {
				if err := formatted.Remove(cfg); err != nil {
					fmt.Fprintln(a.Err, "WARN", err)
				}
				ready(a, cfg, bound, program)
				if s.env {
					a.Printlnf("%s", container.StartedLine(cfg.NodeID))
				}
			},
		}
		return process.Run()
	}
	return c
}

// addFlags adds the flags that describe the node.
func (s *options) addFlags(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&s.config, "config", "", "Kafka server.properties file")
	f.BoolVar(&s.env, "env", false, "also read properties from KAFKA_* environment variables, like the Apache Kafka container image")
	f.StringArrayVar(&s.set, "set", nil, "set a broker property, as name=value (repeatable)")
	f.StringVar(&s.data, "data", "", "data directory (log.dirs)")
	f.StringVar(&s.listen, "listen", "", "address of the client listener, as host:port (listeners)")
	f.StringVar(&s.advertise, "advertise", "", "address to advertise to clients, as host:port (advertised.listeners)")
	f.StringVar(&s.http, "http", "", "address for metrics and health checks; '' disables HTTP (moldau.http.listen)")
	clikit.AllowEmpty(f, "http") // an empty address disables HTTP
	f.Int32Var(&s.nodeID, "node-id", -1, "ID of this node; if omitted, the property node.id applies, which is 1 by default")
	f.StringVar(&s.roles, "roles", "", "roles of this node: broker, controller, or broker,controller (process.roles)")
	f.StringVar(&s.controllerListen, "controller-listen", "", "address of the controller listener, as host:port (listeners)")
	f.StringVar(&s.voters, "voters", "", "initial controllers of a new cluster, as id@host:port,... (controller.quorum.voters)")
	f.StringVar(&s.join, "join", "", "controllers of an existing cluster to join, as host:port,... (controller.quorum.bootstrap.servers)")
	f.StringSliceVar(&s.with, "with", nil, "services to run alongside the node, each as NAME or NAME=FILE with its properties, or all (moldau.services)")
	f.StringVar(&s.firstUser, "first-user", "", "create this super user if the cluster has never had a SCRAM user")
	f.StringVar(&s.firstPassword, "first-user-password-file", "", "file that contains the password of --first-user")
	f.BoolVar(&s.resetFirstUser, "reset-first-user", false,
		"set the password of --first-user or moldau.first.user even if the cluster has users, as after a lost password")
	f.BoolVar(&s.hints, "hints", false, "print example commands after startup, even if the output is not a terminal")
}

// properties checks the flags and returns the node's properties.
func (s *options) properties(c *cobra.Command) ([]config.Property, error) {
	if c.Flags().Changed("node-id") && s.nodeID < 0 {
		return nil, clikit.Usagef("invalid value \"%d\" for --node-id: must be at least 0", s.nodeID)
	}
	s.httpClosed = c.Flags().Changed("http") && s.http == ""
	return startProperties(s)
}

// applyFirstUser configures the node to create the first user as a super user.
func (s *options) applyFirstUser(cfg *config.Broker) error {
	hasUser := s.firstUser != "" || cfg.FirstUser != nil
	cfg.ResetFirstUser = s.resetFirstUser
	switch {
	case s.resetFirstUser && (!hasUser || !cfg.IsBroker):
		return errors.New("--reset-first-user requires --first-user and --first-user-password-file, on a broker")
	case s.firstUser == "" && s.firstPassword == "":
		return nil
	case s.firstUser == "" || s.firstPassword == "":
		return errors.New("--first-user and --first-user-password-file must be used together")
	}
	password, err := clikit.ReadPassword(s.firstPassword)
	if err != nil {
		return err
	}
	cfg.FirstUser = &config.Credentials{User: s.firstUser, Password: password}
	if principal := acl.User(s.firstUser); !slices.Contains(cfg.SuperUsers, principal) {
		cfg.SuperUsers = append(cfg.SuperUsers, principal)
		if cfg.Authorize {
			s.warnings = append(s.warnings, fmt.Sprintf("%s is a super user only while every node is started with --first-user: add %s to super.users", s.firstUser, principal))
		}
	}
	return nil
}

// startProperties returns the properties from the file, the environment, the flags and --set, in
// this order.
func startProperties(s *options) ([]config.Property, error) {
	if own := s.controllerListen; own != "" && slices.Contains(strings.Split(s.join, ","), own) {
		return nil, clikit.Usagef("--join contains this node's own address, %s, which would bootstrap a new cluster: list only controllers of the existing cluster", own)
	}
	properties, err := s.fileProperties()
	if err != nil {
		return nil, err
	}
	if s.env {
		c, err := container.Load(properties, os.Environ(), container.ReadFile)
		if err != nil {
			return nil, err
		}
		properties = c.Properties
		s.warnings = append(s.warnings, c.Warnings...)
	} else {
		s.warnings = append(s.warnings, container.IgnoredVariables(os.Environ())...)
	}
	add := func(name, value string) {
		if value != "" {
			properties = append(properties, config.Property{Name: name, Value: value})
		}
	}
	add("log.dirs", s.data)
	if add("moldau.http.listen", s.http); s.httpClosed {
		properties = append(properties, config.Property{Name: "moldau.http.listen"})
	}
	add("moldau.services", strings.Join(s.with, ","))
	add("controller.quorum.voters", s.voters)
	add("controller.quorum.bootstrap.servers", s.join)
	if s.nodeID >= 0 {
		add("node.id", fmt.Sprint(s.nodeID))
	}
	add("process.roles", s.roles)
	listeners, advertised := s.listeners(properties)
	add("listeners", listeners)
	add("advertised.listeners", advertised)
	for _, text := range s.set {
		name, value, ok := strings.Cut(text, "=")
		if !ok || name == "" {
			return nil, clikit.Usagef("invalid value %q for --set: must be name=value", text)
		}
		properties = append(properties, config.Property{Name: name, Value: value})
	}
	if s.env {
		if err := container.RejectZooKeeper(properties); err != nil {
			return nil, err
		}
	}
	return resolveProviders(properties)
}

// fileProperties returns the properties of the configuration file, if there is one.
func (s *options) fileProperties() (properties []config.Property, err error) {
	name := s.config
	if name == "" && s.env {
		if _, err := os.Stat(container.MountedFile); err == nil {
			name = container.MountedFile
		}
	}
	if name == "" {
		return nil, nil
	}
	file, err := os.Open(name)
	if err != nil {
		return nil, fmt.Errorf("read the configuration: %w", err)
	}
	defer file.Close()
	return config.ParseProperties(name, file)
}

// ready prints the line that announces that the node is serving. If program is not empty, it also
// prints example commands that invoke the binary by that name.
func ready(a *clikit.App, cfg *config.Broker, bound node.Addresses, program string) {
	line := fmt.Sprintf("ready node=%d", cfg.NodeID)
	for _, part := range [][2]string{{"kafka", bound.Kafka}, {"controller", bound.Controller}, {"http", bound.HTTP}, {"data", strings.Join(cfg.LogDirs, ",")}} {
		if part[1] != "" {
			line += " " + part[0] + "=" + part[1]
		}
	}
	a.Printlnf("%s", line)
	if program == "" || bound.Kafka == "" { // a controller-only node serves no clients
		return
	}
	program, at := clikit.ShellQuote(program), ""
	if first, _, _ := strings.Cut(bound.Kafka, ","); first != clikit.DefaultBrokers {
		at = " -b " + clikit.ShellQuote(first)
	}
	a.Printlnf("  %s topic create first -p 3 --if-not-exists%s", program, at)
	a.Printlnf("  echo hello | %s produce first%s", program, at)
	a.Printlnf("  %s consume first -n 1%s", program, at)
}
