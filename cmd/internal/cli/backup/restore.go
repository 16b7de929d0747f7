package backup

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/client/mirroring/topicrestore"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

func restoreCommand(a *clikit.App) *cobra.Command {
	var o topicrestore.Options
	var configs []string
	var allowPartial bool
	c := &cobra.Command{
		Use: "restore --topic TOPIC", Short: "Restore a topic into the running cluster", Args: cobra.NoArgs,
		Long: `Restore a topic into the running cluster, with its records at their offsets, its configs and its
replication factor. The command uses the newest restore point that has the topic, and shows its plan
first. It never overwrites a topic.

The topic rejects producers and consumers until it is complete. If the command is interrupted, run
it again to continue. To restore a whole cluster, use --restore with 'moldau cluster init' or
'moldau start'.

--timeout limits each request, and not the restore.`,
		Example: `  moldau backup restore --topic orders --groups
  moldau backup restore --topic orders --at -1h --as orders-before -c retention.ms=-1`,
	}
	c.Flags().StringVar(&o.Topic, "topic", "", "name of the topic in the backup")
	c.Flags().StringVar(&o.As, "as", "", "name of the new topic (default the same name)")
	c.Flags().StringVar(&o.At, "at", "", "use no restore point after this time: a date, Unix milliseconds, or a duration such as -1h")
	c.Flags().BoolVar(&o.Groups, "groups", false, "also restore the offsets of the topic's consumer groups, which must have no members")
	c.Flags().IntVarP(&o.Replicas, "replicas", "r", 0, "replication factor, instead of the one in the backup")
	c.Flags().StringArrayVarP(&configs, "config", "c", nil, "topic config that replaces the one in the backup, as key=value (repeatable)")
	c.Flags().BoolVar(&allowPartial, "allow-partial", false, "accept partitions that have an older state than the restore point")
	dryRun := clikit.DryRunFlag(c)
	c.RunE = func(*cobra.Command, []string) error {
		o.DryRun = *dryRun
		err := completeOptions(&o, configs)
		if err != nil {
			return err
		}
		return restoreTopic(a, o, allowPartial)
	}
	return c
}

// downloadTimeoutMin is the least time that a broker gets for a request, which may wait for the store.
const downloadTimeoutMin = time.Minute

func restoreTopic(a *clikit.App, o topicrestore.Options, allowPartial bool) error {
	ctx, stop := clikit.Interruptible()
	defer stop()
	const longest = 15 * time.Minute // that franz-go allows
	client, err := a.Dial(ctx, kgo.RequestTimeoutOverhead(min(max(a.Timeout, downloadTimeoutMin), longest)))
	if err != nil {
		return err
	}
	defer client.Close()
	r, err := topicrestore.Prepare(ctx, &mirroring.Cluster{Client: client, Clock: sysclock.New(), Timeout: a.Timeout}, sysclock.Entropy{}, o)
	if err != nil {
		err = clikit.Hint(err, kerr.InvalidReplicationFactor, "select another replication factor with --replicas")
		return clikit.Hint(err, kerr.InvalidConfig, "--config replaces a config of the backup")
	}
	if len(r.Stale) > 0 && !allowPartial {
		return fmt.Errorf("the restore point at %s is partial and has an older state of %s: select a whole one with --at, or add --allow-partial",
			r.Point.Time(), strings.Join(r.Stale, ", "))
	}
	if !a.JSON() && r.Done {
		err = printPlan(a, r)
	}
	if err == nil && !o.DryRun {
		err = runRestore(ctx, r, newReporter(a))
	}
	return a.Print(r, err, func() error {
		if !o.DryRun {
			a.Printlnf("restored topic %s", r.As)
		}
		return nil
	})
}

func completeOptions(o *topicrestore.Options, configs []string) (err error) {
	if o.Topic == "" {
		return clikit.Usagef("--topic is required; to restore a whole cluster, " +
			"use 'moldau cluster init --restore' or 'moldau start --restore'")
	}
	if o.Replicas < 0 || o.Replicas > math.MaxInt16 {
		return clikit.Usagef("--replicas must be between 1 and %d", math.MaxInt16)
	}
	o.As, o.Configs = cmp.Or(o.As, o.Topic), map[string]string{}
	for _, pair := range configs {
		name, value, ok := strings.Cut(pair, "=")
		if !ok || strings.HasPrefix(name, mirrorapi.ConfigPrefix) {
			return clikit.Usagef("invalid --config %q: must be key=value, and not a property of mirror topics", pair)
		}
		o.Configs[name] = value
	}
	o.AtMs, err = ParseAt(o.At)
	return err
}

func planBytes(r *topicrestore.Restore) (bytes int64) {
	for _, p := range r.Partitions {
		bytes += p.Bytes
	}
	return bytes
}

func printPlan(a *clikit.App, r *topicrestore.Restore) error {
	verb := "restore"
	if r.Resumed {
		verb = "continue to restore"
	}
	a.Printlnf("plan: %s topic %s as %s from the restore point at %s (%s old, %s)", verb, r.Topic, r.As, r.Point.Time(), age(time.Now().UnixMilli()-r.Point.TimeMs), r.Point.Kind())
	a.Printlnf("%s, replication factor %d, about %s", clikit.Count(len(r.Partitions), "partition"), r.Replicas, clikit.FormatSize(planBytes(r)))
	var rows [][]string
	for i, p := range r.Partitions {
		rows = append(rows, []string{clikit.Itoa(i), clikit.Itoa(p.Start), clikit.Itoa(p.End), clikit.FormatSize(p.Bytes)})
	}
	err := a.Table([]string{"PARTITION", "START", "END", "SIZE"}, rows)
	for _, name := range clikit.SortedKeys(r.Configs) {
		a.Printlnf("config %s=%s", name, clikit.Printable(r.Configs[name]))
	}
	for _, group := range r.Groups() {
		a.Printlnf("group %s gets its offsets of that time", clikit.Printable(group))
	}
	if len(r.Stale) > 0 {
		a.Printlnf("these partitions have an older state: %s", strings.Join(r.Stale, ", "))
	}
	a.Printlnf("not restored: later records, and transactions that were not committed at that time")
	if r.Configs["retention.ms"] != "-1" && r.Configs["cleanup.policy"] != "compact" {
		a.Printlnf("retention applies as soon as the topic is complete; to keep older records, add -c retention.ms=-1")
	}
	return err
}

func runRestore(ctx context.Context, r *topicrestore.Restore, report func(string)) error {
	var mu sync.Mutex
	copied, total := int64(0), clikit.FormatSize(planBytes(r))
	err := r.Run(ctx, func(bytes int) {
		mu.Lock()
		defer mu.Unlock()
		copied += int64(bytes)
		report("copied " + clikit.FormatSize(copied) + " of " + total)
	})
	if err != nil {
		return fmt.Errorf("the restore of topic %s is not finished, and the same command continues it: %w", r.As, err)
	}
	return nil
}
