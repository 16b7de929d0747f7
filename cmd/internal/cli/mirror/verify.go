package mirror

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/client/mirroring/cutover"
	"github.com/moldau/moldau/internal/service"
)

// progressInterval is the interval between progress lines.
const progressInterval = 2 * time.Second

// progress returns a function that prints some of its messages to the standard error.
func progress(a *clikit.App) func(string) {
	last := time.Now()
	return func(text string) {
		if time.Since(last) >= progressInterval {
			last = time.Now()
			fmt.Fprintln(a.Err, clikit.Printable(text))
		}
	}
}

func verifyCommand(a *clikit.App, def *service.Definition) *cobra.Command {
	c := &cobra.Command{
		Use: "verify", Short: "Compare the records and offsets of mirror topics with their sources", Args: cobra.NoArgs,
		Long: `Compare the records and offsets of mirror topics with their sources.

The command reads both clusters completely, as a read_committed consumer does, and
compares offsets, keys, values, headers and timestamps. In a compacted topic, each key
must have the same value. It fails if a partition differs. Lag is not a difference.`,
		Example: "  moldau mirror verify --from kafka:9092 --to moldau:9092",
	}
	f, dryRun := newClusterFlags(a, def, c, true), c.Flags().Bool("dry-run", false, "compare only the offsets, and read no records")
	c.RunE = func(*cobra.Command, []string) error {
		return f.with(func(ctx context.Context, o *cutover.Operator) error {
			report := progress(a)
			o.DryRun = *dryRun
			all, err := o.Verify(ctx, func(done, all int) { report(fmt.Sprintf("compared %d of %d partitions", done, all)) })
			if err := a.Print(all, err, func() error { printComparisons(a, all, *dryRun); return nil }); err != nil {
				return err
			}
			if n := differing(all); n > 0 {
				return fmt.Errorf("the clusters differ in %d of %s", n, clikit.Count(len(all), "partition"))
			}
			return nil
		})
	}
	return c
}

func differing(all []cutover.Comparison) (n int) {
	for _, c := range all {
		if c.Difference != "" {
			n++
		}
	}
	return n
}

func printComparisons(a *clikit.App, all []cutover.Comparison, dryRun bool) {
	var records, offsets, behind int64
	for _, c := range all {
		if records, offsets, behind = records+c.Records, offsets+c.To-c.From, behind+c.Behind; c.Difference != "" {
			a.Printlnf("%s-%d: %s", c.Topic, c.Partition, clikit.Printable(c.Difference))
		}
	}
	if behind > 0 {
		a.Printlnf("the source has %s more", clikit.Count(int(behind), "offset"))
	}
	switch {
	case dryRun:
		a.Printlnf("would compare %s in %s", clikit.Count(int(offsets), "offset"), clikit.Count(len(all), "partition"))
	case differing(all) == 0:
		a.Printlnf("%s in %s are equal", clikit.Count(int(records), "record"), clikit.Count(len(all), "partition"))
	}
}
