package demo

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/net/transport"
)

// startTimeout limits the start of the services and the creation of the shop.
const startTimeout = 3 * time.Minute

// Command returns the demo command.
func Command(a *clikit.App, services []service.Definition) *cobra.Command {
	var freePorts bool
	c := &cobra.Command{
		Use: "demo", Short: "Start a temporary node with sample data and the console", Args: cobra.NoArgs,
		Long: `Start a temporary node with Schema Registry, Connect, SQL, the REST Proxy and the console.
The demo generates orders with an Avro schema. SQL queries derive the revenue and the shipments,
a sink connector copies the revenue to SQLite, and a share group processes the shipments.
The demo also has an Iceberg table, a validated topic, a mirror, backups, a tenant and example
users with ACLs. It requires no sign-in.

The demo listens only on 127.0.0.1. It uses the default ports if all of them are available,
and free ports otherwise. Topics keep their records for one hour. Ctrl-C stops the demo and
deletes its data.`,
	}
	c.Flags().BoolVar(&freePorts, "free-ports", false, "use free ports even if the default ports are available")
	c.RunE = func(c *cobra.Command, _ []string) error {
		err := a.RejectSecurityFlags("the demo", "it has neither TLS nor authentication")
		if err != nil {
			return err
		}
		if c.Flags().Changed("brokers") || a.ContextFlagGiven() {
			return clikit.Usagef("the demo starts its own node, so --brokers and --context do not apply")
		}
		signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
		if !signal.Ignored(syscall.SIGHUP) { // a closed terminal also ends the demo, except under nohup
			signals = append(signals, syscall.SIGHUP)
		}
		ctx, stop := signal.NotifyContext(context.Background(), signals...)
		defer stop() // until then, further signals cannot interrupt the cleanup
		if !freePorts && available(defaultAddresses(services)) {
			if err := run(ctx, a, services, true); !errors.Is(err, transport.ErrInUse) {
				return err
			}
		}
		return run(ctx, a, services, false)
	}
	return c
}

// run runs the node and the shop in a temporary directory until ctx is done or one of them fails.
func run(ctx context.Context, a *clikit.App, services []service.Definition, defaultPorts bool) (err error) {
	dir, err := os.MkdirTemp("", "moldau-demo-")
	if err != nil {
		return fmt.Errorf("create the demo's directory: %w; set TMPDIR to a writable directory", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	absolute, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	warehouse, stopWarehouse, err := startWarehouse(absolute)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stopWarehouse()) }()
	if err := createStock(warehouse); err != nil {
		return fmt.Errorf("create the demo's stock: %w", err)
	}
	process, bound, err := newNode(absolute, warehouse, services, defaultPorts, a.Err)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	shopClosed := make(chan struct{}) // the node stops last, so that the shop's consumers can leave their group
	process.Stop = shopClosed
	var shopErr error
	go func() {
		defer close(shopClosed)
		if err := runShop(ctx, a, bound, warehouse); ctx.Err() == nil {
			shopErr = err
		}
	}()
	err = process.Run()
	cancel()
	<-shopClosed
	return errors.Join(err, shopErr)
}

// runShop creates the shop when the services are ready, and runs it until ctx is done.
func runShop(ctx context.Context, a *clikit.App, bound *readiness, warehouse string) error {
	starting, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	at, err := bound.wait(starting)
	if err != nil {
		return err
	}
	s, err := newShop(at, warehouse, a.Err)
	if err != nil {
		return err
	}
	defer s.close()
	if err := s.create(starting); err != nil {
		return err
	}
	at.Postgres, err = s.postgresAddress(starting)
	if err != nil {
		return err
	}
	if err := a.Print(at, nil, func() error { return welcome(a, at) }); err != nil {
		return err
	}
	s.run(ctx)
	return nil
}

// welcome prints the console's address and example commands. The commands name their addresses,
// because the user's context may select another cluster.
func welcome(a *clikit.App, at addresses) error {
	_, err := fmt.Fprintf(a.Out, `The demo is running. Open the console:

  %[1]s

Or try these commands in another terminal:

  %[2]s consume orders -n 5 -b %[3]s --registry %[4]s
  %[2]s sql -e 'SELECT * FROM revenue' -b %[3]s --sql %[5]s
  %[2]s connector list -b %[3]s --connect %[6]s
  %[2]s group describe packers -b %[3]s
  curl %[8]s/topics
  psql postgres://demo@%[9]s/moldau -c 'SELECT * FROM taxes'
  duckdb -c "ATTACH '' AS m (TYPE iceberg, ENDPOINT '%[6]s/iceberg', AUTHORIZATION_TYPE 'none');
    SELECT product, count(*) FROM m.topics.orders GROUP BY product"

Press Ctrl-C to stop the demo and delete its data in %[7]s.
`, at.Console, clikit.ShellQuote(os.Args[0]), at.Brokers, at.Registry, at.SQL, at.Connect, at.Directory, at.REST,
		at.Postgres)
	return err
}
