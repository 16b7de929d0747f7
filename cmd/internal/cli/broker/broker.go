// Package broker implements the broker command, which drains, decommissions and
// demotes brokers, and lists their log directories.
package broker

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/cmd/internal/cli/moving"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
)

// Command returns the broker command.
func Command(a *clikit.App) *cobra.Command {
	return clikit.Parent("broker", "Drain, decommission and maintain brokers and their disks",
		drainCommand(a), decommissionCommand(a), maintenanceCommand(a), logDirsCommand(a))
}

func parseIDs(args []string) (ids []int32, err error) {
	for _, arg := range args {
		id, err := moving.ParseID(arg)
		if err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// withBrokers returns a command function that calls f with the broker IDs in its arguments.
func withBrokers(a *clikit.App, f func(ctx context.Context, client *admin.Client, ids []int32) error) func(*cobra.Command, []string) error {
	return func(_ *cobra.Command, args []string) error {
		ids, err := parseIDs(args)
		if err != nil {
			return err
		}
		return moving.WithClient(a, func(ctx context.Context, client *admin.Client) error { return f(ctx, client, ids) })
	}
}

// sayf prints the outcome of a step. With JSON output it goes to the standard error.
func sayf(a *clikit.App, format string, args ...any) {
	if a.JSON() {
		moving.Notef(a, format, args...)
		return
	}
	a.Printlnf(format, args...)
}

func logDirsCommand(a *clikit.App) *cobra.Command {
	c := &cobra.Command{Use: "log-dirs [ID]...", Short: "List the log directories of brokers"}
	c.RunE = withBrokers(a, func(ctx context.Context, client *admin.Client, ids []int32) (err error) {
		ctx, cancel := client.Bound(ctx)
		defer cancel()
		if len(ids) == 0 {
			if ids, err = client.BrokerIDs(ctx); err != nil {
				return err
			}
		}
		var all []admin.LogDir
		for _, id := range ids {
			dirs, err := client.DescribeLogDirs(ctx, id, nil)
			if err != nil {
				return err
			}
			all = append(all, dirs...)
		}
		return a.Print(all, nil, func() error { return printLogDirs(a, all) })
	})
	return c
}

func printLogDirs(a *clikit.App, dirs []admin.LogDir) error {
	var rows [][]string
	for _, d := range dirs {
		state, free, bytes := "online", "", int64(0)
		if d.Offline {
			state = "offline"
		} else if d.Cordoned {
			state = "cordoned"
		}
		if d.UsableBytes >= 0 {
			free = clikit.FormatSize(d.UsableBytes)
		}
		for _, r := range d.Replicas {
			bytes += r.Bytes
		}
		rows = append(rows, []string{clikit.Itoa(d.Broker), d.Path, state, clikit.Itoa(len(d.Replicas)), clikit.FormatSize(bytes), free})
	}
	return a.Table([]string{"BROKER", "PATH", "STATE", "REPLICAS", "SIZE", "FREE"}, rows)
}
