package topic

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/admin/dataflow"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
)

// warningTimeout limits how long the search for the uses of topics delays their deletion.
const warningTimeout = 3 * time.Second

const unlistedClients = `Plain producers, consumers without a group, mirrors to other clusters and
resources that your ACLs hide are not listed.`

// deletion holds the flags of the delete command.
type deletion struct {
	app          *clikit.App
	ifExists     bool
	connect, sql string
}

func deleteCommand(a *clikit.App) *cobra.Command {
	d := &deletion{app: a}
	c := &cobra.Command{
		Use: "delete TOPIC...", Short: "Delete topics and their records", Args: cobra.MinimumNArgs(1),
		Long: `Delete topics and their records.

With --dry-run, the command deletes nothing, and lists the connectors, queries,
applications, mirrors and groups that would break. In a terminal, a deletion
prints the same list as warnings, and asks before it deletes records. Without
--connect and --sql, the command uses only the services on this host that the
cluster confirms.

` + unlistedClients,
		Example: "  moldau topic delete orders --dry-run\n  moldau topic delete orders",
	}
	c.Flags().BoolVar(&d.ifExists, "if-exists", false, "do not fail if a topic does not exist")
	dryRun, yes := clikit.DryRunFlag(c), clikit.YesFlag(c)
	clikit.ConnectFlag().Register(a, c, &d.connect, "a Connect worker")
	clikit.SQLFlag().Register(a, c, &d.sql, "the SQL server")
	c.RunE = func(_ *cobra.Command, names []string) error {
		a.Needs(acl.Delete, acl.Topic, names...)
		asks := a.Interactive() && !*yes && !*dryRun
		if asks {
			if err := d.confirm(names); err != nil {
				return err
			}
		}
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			if err := client.CheckDeletion(ctx, names...); err != nil {
				return err
			}
			if *dryRun {
				return d.preview(ctx, client, names)
			}
			if a.OutputIsTerminal() && !asks {
				d.warn(ctx, client, names)
			}
			deleted, err := client.DeleteTopics(ctx, d.ifExists, names...)
			return a.PrintNames("deleted topic", deleted, err)
		})
	}
	return c
}

// confirm asks the user, unless the topics are empty or missing.
func (d *deletion) confirm(names []string) error {
	var losses []string
	err := d.app.WithAdmin(func(ctx context.Context, client *admin.Client) error {
		if err := client.CheckDeletion(ctx, names...); err != nil {
			return err
		}
		d.warn(ctx, client, names)
		topics, err := client.DescribeTopics(ctx, names...)
		if err != nil && !admin.IsPartial(err) {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, admin.BrokerTimeout(d.app.Timeout))
		defer cancel()
		var existing []string
		for _, t := range topics {
			existing = append(existing, t.Topic)
		}
		ranges := client.ListRanges(ctx, existing...)
		for _, name := range existing {
			if n := ranges.Records(name); n < 0 {
				losses = append(losses, "topic "+name+": all records would be deleted")
			} else if n > 0 {
				losses = append(losses, recordsDeleted(name, n))
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return d.app.ConfirmLosses(losses)
}

func (d *deletion) preview(ctx context.Context, client *admin.Client, names []string) error {
	graph, err := d.readGraph(ctx, client)
	if err != nil {
		return err
	}
	all := []*dataflow.Uses{}
	for _, name := range names {
		if uses := graph.Uses(dataflow.TopicID(name)); uses != nil {
			all = append(all, uses)
		} else if !d.ifExists {
			return fmt.Errorf("topic %q does not exist, or you are not authorized to describe it", name)
		}
	}
	return d.app.Print(all, nil, func() error {
		for _, uses := range all {
			d.app.Printlnf("would delete topic %s", uses.Node.Name)
			lines := describeUses(uses)
			if len(lines) == 0 {
				lines = []string{"no known writers or readers"}
			}
			for _, line := range lines {
				d.app.Printlnf("  %s", line)
			}
		}
		d.app.Printlnf("%s", unlistedClients)
		return nil
	})
}

func (d *deletion) warn(ctx context.Context, client *admin.Client, names []string) {
	ctx, cancel := context.WithTimeout(ctx, min(warningTimeout, d.app.Timeout/4))
	defer cancel()
	graph, err := d.readGraph(ctx, client)
	if err != nil {
		fmt.Fprintf(d.app.Err, "warning: cannot check what uses the topics: %v\n", err)
		return
	}
	for _, name := range names {
		if uses := graph.Uses(dataflow.TopicID(name)); uses != nil {
			for _, line := range describeUses(uses) {
				fmt.Fprintf(d.app.Err, "warning: topic %s: %s\n", name, line)
			}
		}
	}
}

func (d *deletion) readGraph(ctx context.Context, client *admin.Client) (*dataflow.Graph, error) {
	facts, err := dataflow.ReadCluster(ctx, client.Kafka())
	if err != nil {
		return nil, err
	}
	sources := dataflow.Sources{Client: client.Kafka(), Observer: client.Kafka(), Clock: sysclock.New(), Deployed: facts.Deployed()}
	sources.Connect, err = d.service(ctx, client, clikit.ConnectFlag(), d.connect)
	if err != nil {
		return nil, err
	}
	sources.SQL, err = d.service(ctx, client, clikit.SQLFlag(), d.sql)
	if err != nil {
		return nil, err
	}
	sources.Complete(ctx, facts)
	return dataflow.Build(facts), nil
}

func (d *deletion) service(ctx context.Context, client *admin.Client, flag clikit.ServiceFlag, value string) (dataflow.Service, error) {
	s := dataflow.Service{Setting: "--" + flag.Name}
	address := flag.FindWith(ctx, d.app, client, value)
	if address == "" {
		return s, nil
	}
	at, httpClient, err := flag.Client(d.app, address, d.app.Timeout)
	if err != nil {
		return s, err
	}
	s.Endpoint = &jsonapi.Endpoint{Name: at.String(), URL: at.String(), HTTP: httpClient}
	return s, nil
}

func describeUses(u *dataflow.Uses) (lines []string) {
	add := func(format string, args ...any) {
		lines = append(lines, clikit.Printable(fmt.Sprintf(format, args...)))
	}
	for _, use := range slices.Concat(u.Inputs, u.Outputs) {
		add("%s: %s %s (%s)", use.Role, use.Node.Kind, use.Node.Name, use.Node.State)
	}
	for _, source := range u.Node.SQL {
		add("defined on it: SQL %s", source)
	}
	for _, n := range u.Downstream {
		add("downstream: %s %s", n.Kind, n.Name)
	}
	for _, gap := range u.Gaps {
		add("unknown: %s: %s", gap.What, gap.Reason)
	}
	return lines
}
