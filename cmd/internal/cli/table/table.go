package table

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/httpclient/connectclient"
)

// tables holds the state that the subcommands share.
type tables struct {
	app     *clikit.App
	address string
}

// Command returns the table command.
func Command(a *clikit.App) *cobra.Command {
	s := &tables{app: a}
	c := clikit.Parent("table", "Manage the Iceberg tables of topics and of the built-in catalog",
		s.listCommand(), s.dropCommand(), s.recoverCommand())
	clikit.ConnectFlag().Register(a, c, &s.address, "a Connect worker")
	return c
}

// action is the body of a subcommand.
type action func(ctx context.Context, worker *connectclient.Client, args []string) error

func (s *tables) run(f action) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		worker, err := s.app.ConnectClient(s.address)
		if err != nil {
			return err
		}
		return f(c.Context(), worker, args)
	}
}

func (s *tables) listCommand() *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List the tables with their sizes, lags and problems", Args: cobra.NoArgs}
	c.RunE = s.run(func(ctx context.Context, worker *connectclient.Client, _ []string) error {
		all, err := worker.Tables(ctx)
		return s.app.Print(all, err, func() error {
			var rows [][]string
			for _, t := range all {
				rows = append(rows, rowOf(t))
			}
			err := s.app.Table([]string{"TABLE", "TOPICS", "STATE", "ROWS", "FILES", "SIZE", "LAG", "UPDATED"}, rows)
			for _, t := range all {
				for _, problem := range problemsOf(t) {
					s.app.Printlnf("%s: %s", clikit.Printable(t.Name), clikit.Printable(problem))
				}
			}
			return err
		})
	})
	return c
}

func rowOf(t connectclient.Table) []string {
	state, lag, updated := "-", "-", "-"
	if t.Task != nil {
		state = t.Task.State
	}
	if t.Task != nil && t.Task.Lag != nil {
		lag = fmt.Sprint(*t.Task.Lag)
	}
	if t.Catalog != "" {
		return []string{t.Name, strings.Join(t.Topics, ","), state, "-", "-", "-", lag, "in " + t.Catalog}
	}
	if t.Dropped {
		updated = "partly dropped"
	} else if t.Location != "" {
		updated = time.UnixMilli(t.UpdatedMs).UTC().Format(time.RFC3339)
	}
	return []string{
		t.Name, strings.Join(t.Topics, ","), state,
		fmt.Sprint(t.Rows), fmt.Sprint(t.DataFiles), clikit.FormatSize(t.Bytes), lag, updated,
	}
}

func problemsOf(t connectclient.Table) (problems []string) {
	if t.MissingOffsets > 0 {
		problems = append(problems, fmt.Sprintf("%d offsets are missing.", t.MissingOffsets))
	}
	if t.Task != nil && t.Task.Problems != "" {
		problems = append(problems, strings.Split(t.Task.Problems, "\n")...)
	}
	return problems
}

func (s *tables) dropCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "drop [NAMESPACE.]TABLE", Short: "Delete a table and its files", Args: cobra.ExactArgs(1),
		Long: `Delete a table and its files. The default namespace is topics.

The table of a topic is deleted together with its invalid records. If the topic still has
moldau.table.enable=true, its remaining records are then loaded into a new table.

For any other table, stop or delete its connector first. The connector keeps its offsets, so a
new table would receive only later records. To load the topic again, run
'moldau connector offsets NAME --reset'.`,
	}
	yes := clikit.YesFlag(c)
	c.RunE = s.run(func(ctx context.Context, worker *connectclient.Client, args []string) error {
		if s.app.Interactive() && !*yes {
			fmt.Fprintf(s.app.Err, "This deletes all rows and files of the table %s.\n", clikit.Printable(args[0]))
			if err := s.app.Confirm(ctx); err != nil {
				return err
			}
		}
		return s.app.PrintNames("dropped", args, worker.DropTable(ctx, args[0]))
	})
	return c
}

func (s *tables) recoverCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "recover", Short: "Take over the warehouse after a restore or a failover", Args: cobra.NoArgs,
		Long: `Make this cluster the owner of the warehouse, and find the newest version of each table in it.

Run it after a restore, a failover, or the loss of the catalog's topic. The previous owner can
no longer write to the warehouse. The command deletes no file.`,
	}
	rebind := c.Flags().Bool("rebind", false,
		"give each table to the current topics with the same names, whose readers then see all of its rows")
	c.RunE = s.run(func(ctx context.Context, worker *connectclient.Client, _ []string) error {
		result, err := worker.RecoverTables(ctx, *rebind)
		return s.app.Print(result, err, func() error {
			for _, warning := range result.Warnings {
				fmt.Fprintf(s.app.Err, "warning: %s\n", clikit.Printable(warning))
			}
			for _, name := range result.Tables {
				s.app.Printlnf("recovered %s", clikit.Printable(name))
			}
			return nil
		})
	})
	return c
}
