// Package doctor implements `moldau doctor`, and the findings of `moldau cluster status`.
package doctor

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/client/health"
	"github.com/moldau/moldau/internal/client/health/gather"
	"github.com/moldau/moldau/internal/httpclient/connectclient"
)

type options struct {
	bundle, forget string
	strict         bool
}

// Command returns the doctor command.
func Command(a *clikit.App) *cobra.Command {
	var o options
	c := &cobra.Command{
		Use: "doctor", Short: "Find problems and risks in a cluster and its services", Args: cobra.NoArgs,
		Long: `Check the brokers, disks, quorum, object store, backups, keys, certificates, tenants and
services. Each finding has a cause, a remedy and a page of the manual. Anything that could
not be checked is reported as unknown. The exit status is 1 if something is broken.`,
		Example: "  moldau doctor\n  moldau doctor --strict --format json\n  moldau doctor --bundle report.zip",
		RunE:    func(c *cobra.Command, _ []string) error { return o.run(a, c) },
	}
	c.Flags().StringVar(&o.bundle, "bundle", "", "also write a ZIP `file` for a bug report, without secrets or records")
	c.Flags().StringVar(&o.forget, "forget", "", "instead of checking, forget a removed service instance (by URL) or mirror (by name)")
	c.Flags().BoolVar(&o.strict, "strict", false, "also exit with status 1 for warnings and unknown results")
	return c
}

func (o *options) run(a *clikit.App, c *cobra.Command) error {
	if o.forget != "" && (o.bundle != "" || o.strict) {
		return clikit.Usagef("--forget cannot be combined with --bundle or --strict")
	}
	if o.forget != "" {
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			return a.PrintNames("forgot", []string{o.forget}, forget(ctx, client, o.forget))
		})
	}
	ctx, stop := clikit.Interruptible()
	defer stop()
	var facts *health.Facts
	client, err := a.Dial(ctx)
	switch {
	case err == nil:
		defer client.Close()
		facts = Gather(ctx, a, c, client, true)
		addUpgradeFacts(ctx, a, client, facts)
	case a.Connector() == nil: // the options are invalid
		return err
	default:
		facts = &health.Facts{Unreachable: err.Error(), Flags: connectionFlags(c)}
	}
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	report := health.Evaluate(facts, true)
	err = a.Print(report, nil, func() error {
		Print(a, report)
		return nil
	})
	if err == nil && o.bundle != "" {
		err = writeBundle(ctx, a, o.bundle, facts)
	}
	if report.Status == health.Broken || (o.strict && report.FailsStrictly()) {
		return cmp.Or(err, errors.New("the cluster's status is "+string(report.Status)))
	}
	return err
}

// Gather returns the facts of the cluster that a command addresses.
func Gather(ctx context.Context, a *clikit.App, c *cobra.Command, client *kgo.Client, risks bool) *health.Facts {
	facts := gather.Facts(ctx, gather.Config{
		Client: client, Clock: sysclock.New(), Timeout: admin.BrokerTimeout(a.Timeout), Configs: risks,
		Connectors: func(ctx context.Context) (map[string]connectclient.Entry, error) { return connectors(ctx, a, client) },
	})
	facts.Flags = connectionFlags(c)
	return facts
}

// connectors lists the connectors of the worker that findWorker returns.
func connectors(ctx context.Context, a *clikit.App, client *kgo.Client) (map[string]connectclient.Entry, error) {
	worker, err := findWorker(ctx, a, client)
	if worker == nil {
		return nil, err
	}
	return worker.List(ctx, false)
}

// findWorker returns the cluster's worker on this host, or else the configured worker, or else nil.
func findWorker(ctx context.Context, a *clikit.App, client *kgo.Client) (*connectclient.Client, error) {
	var err error
	flag := clikit.ConnectFlag()
	address := admin.LocalService(ctx, client, strings.Split(a.Brokers, ","), flag.Name)
	if address == "" && ctx.Err() == nil {
		address, err = flag.Find(a, a.Getenv(flag.Variable))
	}
	if address == "" {
		return nil, err
	}
	return a.ConnectClient(address)
}

// connectionFlags returns the global flags of a command line that select the cluster and the user. None
// of them holds a secret.
func connectionFlags(c *cobra.Command) (args []string) {
	c.InheritedFlags().VisitAll(func(f *pflag.Flag) {
		switch {
		case !f.Changed || f.Name == "format" || f.Name == "timeout":
		case f.Value.Type() == "bool":
			args = append(args, "--"+f.Name+"="+f.Value.String())
		default:
			args = append(args, "--"+f.Name, f.Value.String())
		}
	})
	return args
}

// Print prints the findings and the summary of a report.
func Print(a *clikit.App, report health.Report) {
	for _, f := range report.Findings {
		a.Printlnf("%s %s: %s", strings.ToUpper(string(f.Severity)), f.Check, clikit.Printable(f.Cause))
		if f.Detail != "" {
			a.Printlnf("  Detail:  %s", clikit.Printable(f.Detail))
		}
		a.Printlnf("  Remedy:  %s\n  Command: %s\n  Manual:  %s\n", f.Remedy, f.Command, f.Help)
	}
	a.Printlnf("%s", report.Summary)
}
