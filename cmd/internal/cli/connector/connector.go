package connector

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/httpclient/connectclient"
)

// connectors holds the state that the connector subcommands share.
type connectors struct {
	app     *clikit.App
	address string
}

// Command returns the connector command.
func Command(a *clikit.App) *cobra.Command {
	s := &connectors{app: a}
	c := clikit.Parent("connector", "Manage Kafka Connect connectors",
		s.listCommand(), s.pluginsCommand(), s.createCommand(), s.validateCommand(), s.statusCommand(), s.configCommand(), s.restartCommand(),
		s.verbCommand(connectclient.Pause, "Pause a connector and its tasks"), s.verbCommand(connectclient.Resume, "Resume a paused or stopped connector"),
		s.verbCommand(connectclient.Stop, "Stop a connector and shut down its tasks, keeping its configuration and offsets"), s.deleteCommand(), s.offsetsCommand())
	clikit.ConnectFlag().Register(a, c, &s.address, "a Connect worker")
	return c
}

// action is the body of a subcommand.
type action func(ctx context.Context, worker *connectclient.Client, args []string) error

// run returns a RunE function that calls f with a client.
func (s *connectors) run(f action) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		worker, err := s.app.ConnectClient(s.address)
		if err != nil {
			return err
		}
		return f(c.Context(), worker, args)
	}
}

func (s *connectors) listCommand() *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List connectors and their states", Args: cobra.NoArgs}
	c.RunE = s.run(func(ctx context.Context, worker *connectclient.Client, _ []string) error {
		all, err := worker.List(ctx, false)
		if err != nil {
			return err
		}
		out := []connectclient.Status{}
		for _, one := range all {
			out = append(out, one.Status)
		}
		slices.SortFunc(out, func(a, b connectclient.Status) int { return cmp.Compare(a.Name, b.Name) })
		if s.app.JSON() {
			return s.app.PrintJSON(out)
		}
		var rows [][]string
		for _, one := range out {
			tasks := fmt.Sprintf("%d of %d running", one.RunningTasks(), len(one.Tasks))
			if slices.ContainsFunc(one.Tasks, func(t connectclient.State) bool { return t.State == "RUNNING" && t.Trace != "" }) {
				tasks += ", with problems"
			}
			rows = append(rows, []string{one.Name, one.Type, one.Connector.State, tasks})
		}
		return s.app.Table([]string{"CONNECTOR", "TYPE", "STATE", "TASKS"}, rows)
	})
	return c
}

func (s *connectors) pluginsCommand() *cobra.Command {
	c := &cobra.Command{Use: "plugins", Short: "List the connector plugins of a worker", Args: cobra.NoArgs}
	c.RunE = s.run(func(ctx context.Context, worker *connectclient.Client, _ []string) error {
		all, err := worker.Plugins(ctx)
		if err != nil {
			return err
		}
		if s.app.JSON() {
			return s.app.PrintJSON(all)
		}
		var rows [][]string
		for _, p := range all {
			rows = append(rows, []string{p.Class, p.Type, p.About, strings.Join(p.Also, ", ")})
		}
		return s.app.Table([]string{"CLASS", "TYPE", "ABOUT", "ALSO CONFIGURED AS"}, rows)
	})
	return c
}

func (s *connectors) createCommand() *cobra.Command {
	c := &cobra.Command{Use: "create FILE", Short: "Create or update a connector from a JSON or properties file", Args: cobra.ExactArgs(1)}
	c.RunE = s.run(func(ctx context.Context, worker *connectclient.Client, args []string) error {
		f, err := s.file(args[0])
		if err != nil {
			return err
		}
		config := f.config
		if f.state != "" && f.state != "RUNNING" { // as in the REST API, only a new connector has an initial state
			names, err := worker.Names(ctx)
			if err != nil {
				return err
			}
			if !slices.Contains(names, config["name"]) {
				if _, err := worker.Create(ctx, config["name"], f.state, config); err != nil {
					return err
				}
				s.app.Printlnf("created connector %s in the %s state", clikit.Printable(config["name"]), strings.ToLower(f.state))
				return nil
			}
		}
		created, err := worker.Configure(ctx, config["name"], config)
		if err != nil {
			return err
		}
		s.app.Printlnf("connector %s is configured", clikit.Printable(created.Name))
		return nil
	})
	return c
}

func (s *connectors) file(name string) (connectorFile, error) {
	f, err := readConnectorFile(name)
	if err == nil && f.config["connector.class"] == "" {
		err = fmt.Errorf("%s has no connector.class", name)
		if f.config == nil && len(f.worker) == 0 {
			err = fmt.Errorf("%s is empty: expected a connector's configuration as JSON or as properties", name)
		} else if f.config == nil && strings.EqualFold(filepath.Ext(name), ".json") {
			err = fmt.Errorf("%s is not JSON: remove the text before the opening brace", name)
		}
	}
	return f, err
}

func (s *connectors) validateCommand() *cobra.Command {
	c := &cobra.Command{Use: "validate FILE", Short: "Validate a connector configuration file", Args: cobra.ExactArgs(1)}
	c.RunE = s.run(func(ctx context.Context, worker *connectclient.Client, args []string) error {
		f, err := s.file(args[0])
		if err != nil {
			return err
		}
		validation, err := worker.Validate(ctx, f.config)
		if err != nil {
			return err
		}
		if validation.Errors == 0 {
			s.app.Printlnf("the configuration is valid")
			return nil
		}
		for _, c := range validation.Configs {
			for _, text := range c.Value.Errors {
				s.app.Printlnf("%s: %s", clikit.Printable(c.Value.Name), clikit.Printable(text))
			}
		}
		return fmt.Errorf("the configuration has %s", clikit.Count(validation.Errors, "error"))
	})
	return c
}

func (s *connectors) statusCommand() *cobra.Command {
	c := &cobra.Command{Use: "status NAME", Short: "Show the state of a connector and its tasks, with the reasons for failures", Args: cobra.ExactArgs(1)}
	c.RunE = s.run(func(ctx context.Context, worker *connectclient.Client, args []string) error {
		status, err := worker.Status(ctx, args[0])
		if err != nil {
			return err
		}
		if s.app.JSON() {
			return s.app.PrintJSON(status)
		}
		rows := [][]string{{"connector", status.Connector.State, status.Connector.Worker, status.Connector.Trace}}
		for _, t := range status.Tasks {
			lines := strings.Split(t.Trace, "\n")
			rows = append(rows, []string{"task " + strconv.Itoa(*t.ID), t.State, t.Worker, lines[0]})
			for _, line := range lines[1:] {
				rows = append(rows, []string{"", "", "", line})
			}
		}
		return s.app.Table([]string{"PART", "STATE", "WORKER", "REASON"}, rows)
	})
	return c
}

func (s *connectors) configCommand() *cobra.Command {
	c := &cobra.Command{Use: "config NAME", Short: "Print a connector's configuration as JSON", Args: cobra.ExactArgs(1)}
	show := c.Flags().Bool("show-secrets", false, "do not mask the secrets within URLs, if you administer the workers")
	c.RunE = s.run(func(ctx context.Context, worker *connectclient.Client, args []string) error {
		read := worker.Config
		if *show {
			read = worker.ConfigWithSecrets
		}
		config, err := read(ctx, args[0])
		if err != nil {
			return err
		}
		return s.app.PrintJSON(config)
	})
	return c
}

func (s *connectors) restartCommand() *cobra.Command {
	task, failed := -1, false
	c := &cobra.Command{Use: "restart NAME", Short: "Restart a connector and its tasks", Args: cobra.ExactArgs(1)}
	c.Flags().IntVar(&task, "task", -1, "restart only the task with this ID")
	c.Flags().BoolVar(&failed, "failed", false, "restart only failed instances")
	c.RunE = s.run(func(ctx context.Context, worker *connectclient.Client, args []string) error {
		if task >= 0 {
			return worker.RestartTask(ctx, args[0], task)
		}
		return worker.Restart(ctx, args[0], failed)
	})
	return c
}

func (s *connectors) verbCommand(verb connectclient.Action, short string) *cobra.Command {
	c := &cobra.Command{Use: string(verb) + " NAME", Short: short, Args: cobra.ExactArgs(1)}
	c.RunE = s.run(func(ctx context.Context, worker *connectclient.Client, args []string) error {
		return worker.ChangeState(ctx, args[0], verb)
	})
	return c
}

func (s *connectors) deleteCommand() *cobra.Command {
	c := &cobra.Command{Use: "delete NAME", Short: "Delete a connector, keeping its offsets and the data that it has written", Args: cobra.ExactArgs(1)}
	c.RunE = s.run(func(ctx context.Context, worker *connectclient.Client, args []string) error {
		return worker.Delete(ctx, args[0])
	})
	return c
}

func (s *connectors) offsetsCommand() *cobra.Command {
	reset := false
	c := &cobra.Command{Use: "offsets NAME", Short: "Show or reset the offsets of a connector", Args: cobra.ExactArgs(1)}
	c.Flags().BoolVar(&reset, "reset", false, "delete all offsets; the connector must be stopped")
	c.RunE = s.run(func(ctx context.Context, worker *connectclient.Client, args []string) error {
		if reset {
			return worker.ResetOffsets(ctx, args[0])
		}
		all, err := worker.Offsets(ctx, args[0])
		if err != nil {
			return err
		}
		if s.app.JSON() {
			return s.app.PrintJSON(all)
		}
		var rows [][]string
		for _, o := range all.Offsets {
			rows = append(rows, []string{string(o.Partition), string(o.Offset)})
		}
		return s.app.Table([]string{"PARTITION", "OFFSET"}, rows)
	})
	return c
}
