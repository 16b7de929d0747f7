package sim

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/broker/brokertest"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/registry/registrytest"
)

// TestBrokerCommand returns the command "test-broker".
func TestBrokerCommand(a *clikit.App) *cobra.Command {
	var flags clusterFlags
	c := &cobra.Command{
		Use: "test-broker", Short: "Run a broker in memory for a test", Args: cobra.NoArgs,
		Long: `Run a broker in memory for a test, on free loopback ports.

When the broker is ready, the command prints one line of JSON. Its field "kafka" has the
bootstrap servers, and with --registry, "registry" has the URL of the Schema Registry.
Warnings go to the standard error. The command creates no files and no other processes,
and runs until it is interrupted.

Groups have no initial rebalance delay. To inject faults, use 'moldau sim serve'.`,
		Example: `  moldau test-broker --topic orders:3
  moldau test-broker --nodes 3 --registry --exit-with-stdin`,
	}
	flags.register(c.Flags())
	nodes := c.Flags().Int("nodes", 1, "number of brokers, up to 9")
	c.RunE = func(*cobra.Command, []string) error {
		if err := a.RejectSecurityFlags("the test broker", "remove the flag"); err != nil {
			return err
		}
		return runTestBroker(a, &flags, *nodes)
	}
	return c
}

func runTestBroker(a *clikit.App, flags *clusterFlags, nodes int) (err error) {
	topics, properties, err := flags.parse()
	if err != nil {
		return err
	}
	logf := logTo(a.Err)
	options := []brokertest.Option{brokertest.Nodes(nodes), brokertest.Logf(logf)}
	for name, partitions := range topics { //det:ok the options fill a map
		options = append(options, brokertest.Topic(name, partitions))
	}
	for name, value := range properties { //det:ok the options fill a map
		options = append(options, brokertest.Property(name, value))
	}
	ctx, stop := flags.lifetime(a)
	defer stop()
	b, err := unlessStopped(ctx, func() (*brokertest.Broker, error) { return brokertest.Start(options...) })
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.Close()) }()
	at := addresses{Kafka: strings.Join(b.Addrs(), ",")}
	if flags.registry {
		registry, startErr := unlessStopped(ctx, func() (*registrytest.Registry, error) {
			return registrytest.Start(b.Addrs(), logf)
		})
		if startErr != nil {
			return startErr
		}
		defer func() { err = errors.Join(err, registry.Close()) }()
		at.Registry = registry.URL()
	}
	a.Printlnf("%s", at.json())
	<-ctx.Done()
	return nil
}
