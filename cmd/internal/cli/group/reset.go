package group

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
)

// resetFlags select partitions and their new offsets. The flag names match kafka-consumer-groups.sh.
type resetFlags struct {
	topics           []string
	allTopics        bool
	earliest, latest bool
	offset, shift    int64
	datetime         string
}

func resetCommand(a *clikit.App) *cobra.Command {
	var f resetFlags
	c := &cobra.Command{
		Use: "reset GROUP", Aliases: []string{"reset-offsets"}, Short: "Reset the offsets of an inactive consumer group", Args: cobra.ExactArgs(1),
		Long: `Reset the offsets of a consumer group that has no active members.

The offsets change immediately unless you add --dry-run. An offset outside the log is
clamped to the log start offset or the log end offset. If the group does not exist,
it is created.`,
		Example: "  moldau group reset billing --all-topics --to-earliest --dry-run\n  moldau group reset billing --topic orders:0,1 --shift-by -100\n" +
			"  moldau group reset billing --topic orders --to-datetime 2h",
	}
	c.Flags().StringArrayVar(&f.topics, "topic", nil, "topic to reset, or specific partitions as TOPIC:0,1,2 (repeatable)")
	c.Flags().BoolVar(&f.allTopics, "all-topics", false, "reset every partition for which the group has a committed offset")
	c.Flags().BoolVar(&f.earliest, "to-earliest", false, "reset to the oldest record")
	c.Flags().BoolVar(&f.latest, "to-latest", false, "reset to the log end offset, so that only new records are consumed")
	c.Flags().Int64Var(&f.offset, "to-offset", 0, "reset to this offset")
	c.Flags().StringVar(&f.datetime, "to-datetime", "", "reset to the first record at or after a time: 2026-12-24T18:30:00 (local unless it has a zone), Unix milliseconds, or a duration ago such as 2h")
	c.Flags().Int64Var(&f.shift, "shift-by", 0, "move the offsets forward by this number, or backward if it is negative")
	dryRun := clikit.DryRunFlag(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		a.Needs(acl.Read, acl.Group, args[0])
		target, targetErr := f.target(c.Flags().Changed, time.Now())
		partitions, err := f.partitions()
		if err = cmp.Or(targetErr, err); err != nil {
			return err
		}
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			plan, err := client.PlanReset(ctx, args[0], partitions, target)
			if err == nil && !*dryRun {
				err = client.CommitReset(ctx, args[0], plan)
			}
			if err != nil {
				advice := "select other partitions, or use --all-topics"
				if f.allTopics {
					advice = "select a topic with --topic"
				}
				return fmt.Errorf("reset group %s: %w", args[0], clikit.Hint(hintMembers(err), admin.ErrNoCommittedOffset, advice))
			}
			return a.Print(plan, nil, func() error { return printReset(a, args[0], plan, *dryRun) })
		})
	}
	return c
}

func (f *resetFlags) target(changed func(flag string) bool, now time.Time) (admin.ResetTarget, error) {
	var targets []admin.ResetTarget
	add := func(selected bool, kind admin.ResetKind, value int64) {
		if selected {
			targets = append(targets, admin.ResetTarget{Kind: kind, Value: value})
		}
	}
	ms, err := clikit.ParseTime(f.datetime, now)
	add(f.earliest, admin.ResetToEarliest, 0)
	add(f.latest, admin.ResetToLatest, 0)
	add(changed("to-offset"), admin.ResetToOffset, f.offset)
	add(changed("to-datetime"), admin.ResetToTime, ms)
	add(changed("shift-by"), admin.ResetShiftBy, f.shift)
	switch {
	case len(targets) != 1:
		return admin.ResetTarget{}, clikit.Usagef("exactly one of --to-earliest, --to-latest, --to-offset, --to-datetime and --shift-by is required")
	case changed("to-datetime") && err != nil:
		return admin.ResetTarget{}, clikit.Usagef("invalid value %q for --to-datetime: must be a date such as 2026-12-24T18:30:00, Unix milliseconds, or a duration such as 2h", f.datetime)
	case f.offset < 0:
		return admin.ResetTarget{}, clikit.Usagef("invalid value \"%d\" for --to-offset: must be at least 0; use --shift-by to move backward", f.offset)
	}
	return targets[0], nil
}

// partitions returns the partitions that --topic selects. The set is empty for --all-topics.
func (f *resetFlags) partitions() (kadm.TopicsSet, error) {
	if f.allTopics == (len(f.topics) > 0) {
		return nil, clikit.Usagef("exactly one of --topic and --all-topics is required")
	}
	set := kadm.TopicsSet{}
	for _, value := range f.topics {
		topic, numbers, hasPartitions := strings.Cut(value, ":")
		if !hasPartitions && topic != "" {
			set.Add(topic, admin.AllPartitions)
			continue
		}
		for number := range strings.SplitSeq(numbers, ",") {
			n, err := strconv.ParseInt(number, 10, 32)
			if err != nil || n < 0 || topic == "" {
				return nil, clikit.Usagef("invalid value %q for --topic: must be TOPIC or TOPIC:0,1,2", value)
			}
			set.Add(topic, int32(n))
		}
	}
	return set, nil
}

func printReset(a *clikit.App, group string, plan []admin.OffsetReset, dryRun bool) error {
	action := "reset"
	if dryRun {
		action = "would reset"
	}
	a.Printlnf("%s %s of group %s", action, clikit.Count(len(plan), "offset"), group)
	var rows [][]string
	for _, r := range plan {
		rows = append(rows, []string{r.Topic, clikit.Itoa(r.Partition), optional(r.OldOffset), clikit.Itoa(r.NewOffset)})
	}
	return a.Table([]string{"TOPIC", "PARTITION", "OLD-OFFSET", "NEW-OFFSET"}, rows)
}
