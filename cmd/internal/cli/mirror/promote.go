package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/client/mirroring/cutover"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/service"
)

func promoteCommand(a *clikit.App, def *service.Definition) *cobra.Command {
	c := &cobra.Command{
		Use: "promote", Short: "Wait until there is no lag, and make mirror topics writable", Args: cobra.NoArgs,
		Long: `Wait until there is no lag, and make mirror topics writable.

Stop the source's producers and consumers first, and keep the mirror running. The command
waits until the target has all records and no open transaction, and carries over the final
state of configurations, groups and ACLs. Then start the clients with the target's address.`,
		Example: "  moldau mirror promote --from kafka:9092 --to moldau:9092 --topics 'orders.*'",
	}
	f, dryRun := newClusterFlags(a, def, c, true), clikit.DryRunFlag(c)
	wait := c.Flags().Duration("wait", 5*time.Minute, "maximum time to wait until there is no lag")
	c.RunE = func(*cobra.Command, []string) error {
		return f.with(func(ctx context.Context, o *cutover.Operator) error {
			if err := f.selectSettings(ctx, o, o.Target, false); err != nil {
				return err
			}
			report := progress(a)
			mirrors, _ := mirrorinfo.Read(ctx, o.Target.Client, o.Target.Clock.Wall()) // the promotion does not need the status
			o.DryRun = *dryRun
			result, err := o.Promote(ctx, *wait, func(reason string) { report("waiting, because " + reason) })
			if err != nil && !errors.Is(err, cutover.ErrIncomplete) {
				return clikit.Hint(err, cutover.ErrLag, "see moldau mirror status")
			}
			for _, m := range mirrors {
				for _, problem := range m.Problems {
					result.Warnings = append(result.Warnings, "mirror "+m.Name+" reports: "+problem)
				}
			}
			return cmp.Or(printPromotion(a, result, *dryRun), err)
		})
	}
	return c
}

func failoverCommand(a *clikit.App, def *service.Definition) *cobra.Command {
	c := &cobra.Command{
		Use: "failover", Short: "Make mirror topics writable immediately, without the source", Args: cobra.NoArgs,
		Long: `Make mirror topics writable immediately, without the source.

Records that were not copied remain only in the source. The command aborts and reports the
transactions that arrived only in part, and moves group offsets into the logs. It needs
neither the source nor a running mirror. If it is interrupted, run it again.`,
		Example: "  moldau mirror failover --to moldau:9092 --dry-run",
	}
	f, dryRun := newClusterFlags(a, def, c, false), clikit.DryRunFlag(c)
	c.Flags().String("from", "", "not used; accepted so that all commands take the same flags")
	c.Flags().Lookup("from").Hidden = true
	c.RunE = func(*cobra.Command, []string) error {
		return f.with(func(ctx context.Context, o *cutover.Operator) error {
			o.DryRun = *dryRun
			result, err := o.Failover(ctx)
			if err != nil {
				if !*dryRun { // the next attempt no longer finds them
					printAborted(a.Err, result.Aborted, "was aborting")
				}
				return err
			}
			return printPromotion(a, result, *dryRun)
		})
	}
	return c
}

// verb returns the words for an action that was, or with dryRun would be, performed.
func verb(dryRun bool, base, past string) string {
	if dryRun {
		return "would " + base
	}
	return past
}

func printPromotion(a *clikit.App, p cutover.Promotion, dryRun bool) error {
	return a.Print(p, nil, func() error {
		var rows [][]string
		for _, t := range p.Topics {
			var sum int64
			for _, end := range t.Ends {
				sum += end
			}
			rows = append(rows, []string{t.Topic, clikit.Itoa(len(t.Ends)), clikit.Itoa(sum)})
		}
		err := a.Table([]string{"TOPIC", "PARTITIONS", "OFFSETS"}, rows)
		printAborted(a.Out, p.Aborted, verb(dryRun, "abort", "aborted"))
		printNotes(a, p.Clamped, p.Changes, p.Warnings, dryRun)
		a.Printlnf("%s %s", verb(dryRun, "promote", "promoted"), clikit.Count(len(p.Topics), "topic"))
		return err
	})
}

func printAborted(w io.Writer, list []cutover.Transaction, action string) {
	for _, t := range list {
		var parts []string
		for _, p := range t.Open {
			parts = append(parts, fmt.Sprintf("%s-%d from offset %d", p.Topic, p.Partition, p.From))
		}
		line := fmt.Sprintf("%s the open transaction of producer %d in %s", action, t.ProducerID, strings.Join(parts, ", "))
		if len(t.EndedIn) > 0 {
			line += "; it arrived only in part, and may be committed in " + strings.Join(t.EndedIn, ", ")
		}
		fmt.Fprintln(w, line)
	}
}

func printNotes(a *clikit.App, clamped []cutover.Clamp, changes, warnings []string, dryRun bool) {
	for _, c := range clamped {
		a.Printlnf("%s group %s in %s-%d from offset %d to %d", verb(dryRun, "move", "moved"), clikit.Printable(c.Group), c.Topic, c.Partition, c.From, c.To)
	}
	for _, c := range changes {
		action, rest, _ := strings.Cut(clikit.Printable(c), " ")
		a.Printlnf("%s %s", verb(dryRun, action, action+"d"), rest) // all these verbs end in e
	}
	for _, w := range warnings {
		a.Printlnf("warning: %s", clikit.Printable(w))
	}
}

func resumeCommand(a *clikit.App, def *service.Definition) *cobra.Command {
	c := &cobra.Command{
		Use: "resume", Short: "Skip the records that the source deleted before they were copied", Args: cobra.NoArgs,
		Long: `Skip the records that the source deleted before they were copied.

A partition stops if retention overtakes the mirror. This command accepts the loss. The
partition continues at the source's log start offset, and loses its earlier records,
as the source has.`,
		Example: "  moldau mirror resume --from kafka:9092 --to moldau:9092 --topics orders",
	}
	f, dryRun := newClusterFlags(a, def, c, true), clikit.DryRunFlag(c)
	c.RunE = func(*cobra.Command, []string) error {
		return f.with(func(ctx context.Context, o *cutover.Operator) error {
			o.DryRun = *dryRun
			gaps, err := o.Resume(ctx)
			return a.Print(append([]mirroring.Gap{}, gaps...), err, func() error {
				for _, g := range gaps {
					a.Printlnf("%s the offsets %d to %d of %s-%d", verb(*dryRun, "skip", "skipped"), g.From, g.To-1, g.Topic, g.Partition)
				}
				a.Printlnf("%s %s", verb(*dryRun, "resume", "resumed"), clikit.Count(len(gaps), "partition"))
				return nil
			})
		})
	}
	return c
}
