package connector

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/cmd/internal/cli/serve"
	"github.com/moldau/moldau/cmd/internal/node/services"
	"github.com/moldau/moldau/connect"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/service"
)

// RunCommand returns the command "connect run", which runs connectors in this process. The
// custom connectors are available in addition to the built-in connectors.
func RunCommand(a *clikit.App, custom ...*sdk.Connector) *cobra.Command {
	var flags serve.Flags
	run := &connect.Standalone{Custom: custom}
	c := &cobra.Command{
		Use: "run FILE...", Short: "Run connectors in standalone mode", Args: cobra.MinimumNArgs(1),
		Long: `Run connectors in standalone mode, without a cluster of workers.

Each file is a connector configuration, either as JSON in the format of the REST API or as a
properties file. A properties file without connector.class configures the worker, like
connect-standalone.properties. Offsets are stored in the Kafka cluster.`,
		Example: "  moldau connect run orders.json\n  moldau connect run worker.properties orders.properties --until-idle 10s",
	}
	c.Flags().StringArrayVar(&flags.Set, "set", nil, "set a worker property, as name=value (repeatable)")
	c.Flags().DurationVar(&run.Idle, "until-idle", 0, "exit when the connectors have caught up and have been idle for this long; 0 runs indefinitely")
	c.RunE = func(c *cobra.Command, args []string) error {
		var worker []properties.Property
		for _, name := range args {
			f, err := readConnectorFile(name)
			if err != nil {
				return err
			}
			if f.config == nil {
				worker = append(worker, f.worker...)
				continue
			}
			run.Configs = append(run.Configs, f.config)
		}
		if len(run.Configs) == 0 {
			return errors.New("none of the files sets connector.class")
		}
		def := run.Service()
		brokersGiven := c.Flags().Changed("brokers") || a.Getenv("MOLDAU_BROKERS") != "" || !slices.ContainsFunc(worker, func(p properties.Property) bool { return p.Name == "bootstrap.servers" })
		more, err := flags.Properties(a, &def, brokersGiven)
		if err != nil {
			return err
		}
		if !brokersGiven {
			more = slices.DeleteFunc(more, func(p properties.Property) bool { return p.Name == "bootstrap.servers" })
		}
		if worker, err = services.Resolve(append(worker, more...)); err != nil {
			return err
		}
		settings, warnings, err := service.Load(&def, worker)
		if err != nil {
			return err
		}
		run.Progress = progress(a)
		process := serve.NewProcess(a, &def)
		process.Unlisted = true // the exit status reports a failure
		if err := process.Run(&def, settings, warnings); err != nil && !errors.Is(err, connect.ErrIdle) {
			return err
		}
		return nil
	}
	return c
}

// progress returns a function that prints the number of records that each connector has processed,
// whenever the numbers change.
func progress(a *clikit.App) func(map[string]int64) {
	last, started := "", time.Now()
	return func(records map[string]int64) {
		var parts []string
		for name, n := range records {
			parts = append(parts, fmt.Sprintf("%s: %d records", clikit.Printable(name), n))
		}
		slices.Sort(parts)
		if now := strings.Join(parts, ", "); now != last {
			last = now
			a.Printlnf("%s after %s", now, time.Since(started).Round(time.Second))
		}
	}
}
