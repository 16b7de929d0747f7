package mirror

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/client/mirroring/cutover"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/service"
)

func statusCommand(a *clikit.App, def *service.Definition) *cobra.Command {
	var partitions bool
	c := &cobra.Command{
		Use: "status", Short: "Show the state and the lag of mirrors", Args: cobra.NoArgs,
		Long: `Show the state and the lag of the mirrors that write to a cluster.

The command reads the reports that the mirrors store in the target every second, so it
also works while the source or the mirror is down. LAG is the number of offsets that
the source was last known to be ahead. SECONDS is the time since the target last had
everything that the source had. LAG is empty if it is unknown. A selected topic that
has no mirror topic lags by all its records.`,
		Example: "  moldau mirror status --to moldau:9092\n  moldau mirror status --topics orders --partitions",
	}
	f := newClusterFlags(a, def, c, false)
	c.Flags().String("from", "", "not used; accepted so that all commands take the same flags")
	c.Flags().Lookup("from").Hidden = true
	c.Flags().BoolVar(&partitions, "partitions", false, "show each partition")
	c.RunE = func(*cobra.Command, []string) error {
		return f.with(func(ctx context.Context, o *cutover.Operator) error {
			all, err := mirrorinfo.Read(ctx, o.Target.Client, o.Target.Clock.Wall())
			for i := 0; err == nil && i < len(all); i++ {
				all[i].Topics, err = selectTopics(all[i], o.Topics)
			}
			return a.Print(all, err, func() error { return printStatus(a, all, partitions) })
		})
	}
	return c
}

func printStatus(a *clikit.App, all []mirrorinfo.Status, partitions bool) error {
	if len(all) == 0 {
		a.Printlnf("no mirror has written to this cluster")
	}
	for i := range all {
		s := &all[i]
		headings, rows := []string{"TOPIC", "PARTITIONS", "STATE", "LAG", "SECONDS"}, topicRows(s)
		if partitions {
			headings, rows = []string{"TOPIC", "PARTITION", "STATE", "SOURCE-END", "TARGET-END", "LAG", "SECONDS"}, partitionRows(s)
		}
		if err := a.Table(headings, rows); err != nil {
			return err
		}
		for _, line := range slices.Concat(reasons(s), s.Problems) {
			a.Printlnf("%s", clikit.Printable(line))
		}
		a.Printlnf("%s", clikit.Printable(fmt.Sprintf("mirror %s from %s: %s, %s, %s",
			s.Name, s.Source, s.State, clikit.Count(len(s.Instances), "instance"), describeLag(s.Lag))))
	}
	return nil
}

// describeLag summarizes the lag of a mirror. It reports no records only while the mirror follows.
func describeLag(lag mirrorinfo.Lag) string {
	switch {
	case lag.Records < 0 || lag.State == mirrorinfo.Promoted:
		return "no topic is being copied"
	case records(lag) == "":
		return fmt.Sprintf("lag of %s s and an unknown number of records", seconds(lag.Ms))
	}
	return fmt.Sprintf("lag of %s and %s s", clikit.Count(int(lag.Records), "record"), seconds(lag.Ms))
}

// records returns the lag in records, or "" if the source may have records that the mirror has not seen.
func records(lag mirrorinfo.Lag) string {
	if lag.Records == 0 && lag.State != mirrorinfo.Following {
		return ""
	}
	return clikit.Itoa(lag.Records)
}

func seconds(ms int64) string { return strings.TrimSuffix(fmt.Sprintf("%.1f", float64(ms)/1000), ".0") }

func topicRows(s *mirrorinfo.Status) (rows [][]string) {
	for _, t := range s.Topics {
		rows = append(rows, []string{t.Topic, clikit.Itoa(len(t.Partitions)), string(t.State), records(t.Lag), seconds(t.Ms)})
	}
	return rows
}

func partitionRows(s *mirrorinfo.Status) (rows [][]string) {
	offset := func(o int64) string {
		if o < 0 {
			return ""
		}
		return clikit.Itoa(o)
	}
	for _, t := range s.Topics {
		for _, p := range t.Partitions {
			rows = append(rows, []string{t.Topic, clikit.Itoa(p.Partition), string(p.State), offset(p.SourceEnd), offset(p.TargetEnd), records(p.Lag), seconds(p.Ms)})
		}
	}
	return rows
}

// reasons returns one line for each distinct reason why partitions do not follow.
func reasons(s *mirrorinfo.Status) (lines []string) {
	var order []string
	affected := map[string][]string{}
	for _, t := range s.Topics {
		for _, p := range t.Partitions {
			if p.Reason == "" || t.Uncopied && p.State == mirrorinfo.Stopped { // the problems have that reason
				continue
			}
			if affected[p.Reason] == nil {
				order = append(order, p.Reason)
			}
			affected[p.Reason] = append(affected[p.Reason], fmt.Sprintf("%s-%d", t.Topic, p.Partition))
		}
	}
	for _, reason := range order {
		subject := affected[reason][0]
		if n := len(affected[reason]) - 1; n > 0 {
			subject += " and " + clikit.Count(n, "other partition")
		}
		lines = append(lines, subject+": "+reason)
	}
	return lines
}
