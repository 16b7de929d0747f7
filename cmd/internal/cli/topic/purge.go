package topic

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
)

func purgeCommand(a *clikit.App) *cobra.Command {
	var spec admin.PurgeSpec
	var before string
	c := &cobra.Command{
		Use: "purge TOPIC...", Short: "Delete the records of topics, and keep the topics", Args: cobra.MinimumNArgs(1),
		Example: "  moldau topic purge orders\n  moldau topic purge orders --before @-24h --dry-run\n  moldau topic purge orders --partition 2 --before 1500",
	}
	c.Flags().Int32SliceVarP(&spec.Partitions, "partition", "p", nil, "purge only these partitions")
	c.Flags().StringVar(&before, "before", "", "delete only the records before an offset or @TIME")
	dryRun, yes := clikit.DryRunFlag(c), clikit.YesFlag(c)
	c.RunE = func(_ *cobra.Command, names []string) error {
		a.Needs(acl.Delete, acl.Topic, names...)
		if err := parseBefore(&spec, before, time.Now()); err != nil {
			return err
		}
		var plan []admin.Purge
		if a.Interactive() && !*yes && !*dryRun {
			err := a.WithAdmin(func(ctx context.Context, client *admin.Client) (err error) {
				plan, err = client.PlanPurge(ctx, spec, names...)
				return err
			})
			if err == nil {
				err = a.ConfirmLosses(purgeLosses(plan))
			}
			if err != nil {
				return err
			}
		}
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) (err error) {
			if plan == nil { // a confirmed plan stays unchanged, so that later records survive
				plan, err = client.PlanPurge(ctx, spec, names...)
			}
			if err == nil && !*dryRun {
				plan, err = client.ApplyPurge(ctx, plan)
			}
			return a.Print(plan, err, func() error { return printPurge(a, plan, *dryRun) })
		})
	}
	return c
}

func purgeLosses(plan []admin.Purge) (losses []string) {
	records := map[string]int64{}
	for _, p := range plan {
		records[p.Topic] += p.NewStart - p.OldStart
	}
	for _, topic := range clikit.SortedKeys(records) {
		if records[topic] > 0 {
			losses = append(losses, recordsDeleted(topic, records[topic]))
		}
	}
	return losses
}

func recordsDeleted(topic string, n int64) string {
	return "topic " + topic + ": up to " + clikit.Count(int(n), "record") + " would be deleted"
}

// parseBefore stores the value of --before in spec.
func parseBefore(spec *admin.PurgeSpec, text string, now time.Time) error {
	if text == "" {
		return nil
	}
	if when, ok := strings.CutPrefix(text, "@"); ok {
		ms, err := clikit.ParseTime(when, now)
		if err != nil {
			return clikit.Usagef("--before: %w", err)
		}
		if ms > now.UnixMilli() { // a mistyped time must not delete everything
			return clikit.Usagef("invalid value %q for --before: the time is in the future", text)
		}
		spec.BeforeTimeMs = &ms
		return nil
	}
	offset, err := strconv.ParseInt(text, 10, 64)
	if err != nil || offset < 0 {
		return clikit.Usagef("invalid value %q for --before: must be an offset or @TIME", text)
	}
	spec.BeforeOffset = &offset
	return nil
}

func printPurge(a *clikit.App, plan []admin.Purge, dryRun bool) error {
	var rows [][]string
	for _, p := range plan {
		rows = append(rows, []string{p.Topic, clikit.Itoa(p.Partition), clikit.Itoa(p.OldStart), clikit.Itoa(p.NewStart), clikit.Itoa(p.End)})
	}
	err := a.Table([]string{"TOPIC", "PARTITION", "OLD-START-OFFSET", "NEW-START-OFFSET", "LOG-END-OFFSET"}, rows)
	if dryRun {
		a.Printlnf("dry run: no records were deleted")
	}
	return err
}
