package topic

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/cmd/internal/cli/moving"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/balance/moves"
	"github.com/moldau/moldau/internal/client/balance/moves/executor"
	"github.com/moldau/moldau/internal/client/clikit"
)

// reassignment holds the arguments of the reassign command.
type reassignment struct {
	moving.Flags
	partitions             kadm.TopicsSet // empty means all
	replicas, toBrokers    []int32
	factor                 int
	resize                 bool // --replication-factor or --to-brokers is set
	logDirs                []string
	file                   string
	status, resume, cancel bool
	dryRun                 *bool
}

func reassignCommand(a *clikit.App) *cobra.Command {
	var r reassignment
	c := &cobra.Command{
		Use: "reassign [TOPIC[:PARTITION]]...", Short: "Move replicas or change the replication factor",
		Long: `Move replicas to other brokers or log directories, or change the replication factor.
The command prints its plan, runs it, and removes its throttles when it ends.

Ctrl-C cancels the moves that are not complete. If the command is killed, run it
again to continue. Without arguments, --status, --resume and --cancel cover all partitions.`,
		Example: `  moldau topic reassign orders --replication-factor 3 --throttle 50MB
  moldau topic reassign orders:0 --replicas 4,2,3
  moldau topic reassign orders:0 --log-dir 2:/mnt/disk2
  moldau topic reassign --cancel`,
	}
	f := c.Flags()
	f.Int32SliceVar(&r.replicas, "replicas", nil, "new replicas of each partition; the first becomes the leader")
	f.IntVar(&r.factor, "replication-factor", 0, "new number of replicas of each partition")
	f.Int32SliceVar(&r.toBrokers, "to-brokers", nil, "spread the replicas over these brokers only")
	f.StringArrayVar(&r.logDirs, "log-dir", nil, "move a broker's replicas to a log directory, given as `BROKER:PATH` (repeatable)")
	f.StringVar(&r.file, "plan", "", "run the plan in a JSON `file` for kafka-reassign-partitions.sh")
	f.BoolVar(&r.status, "status", false, "show the moves in progress")
	f.BoolVar(&r.resume, "resume", false, "wait for the moves in progress, and remove the throttles that are no longer needed")
	f.BoolVar(&r.cancel, "cancel", false, "cancel the moves in progress, and remove their throttles")
	r.dryRun = clikit.DryRunFlag(c)
	r.Register(f)
	c.RunE = func(_ *cobra.Command, names []string) (err error) {
		r.resize = f.Changed("replication-factor") || len(r.toBrokers) > 0
		if f.Changed("replication-factor") && r.factor < 1 {
			return clikit.Usagef("invalid value %d for --replication-factor: must be positive", r.factor)
		}
		if r.partitions, err = parsePartitions(names); err != nil {
			return err
		}
		if err := r.check(); err != nil {
			return err
		}
		return moving.WithClient(a, func(ctx context.Context, client *admin.Client) error { return r.run(ctx, a, client) })
	}
	return c
}

// check rejects flags that contradict each other.
func (r *reassignment) check() error {
	explicit, modes := len(r.replicas)+len(r.logDirs) > 0, 0
	for _, set := range []bool{explicit, r.resize, r.file != "", r.status, r.resume, r.cancel} {
		if set {
			modes++
		}
	}
	switch {
	case modes != 1:
		return clikit.Usagef("give exactly one of --replicas or --log-dir, --replication-factor or --to-brokers, --plan, --status, --resume and --cancel")
	case (explicit || r.resize) && len(r.partitions) == 0:
		return clikit.Usagef("give at least one TOPIC or TOPIC:PARTITION")
	case r.file != "" && len(r.partitions) > 0:
		return clikit.Usagef("--plan takes no arguments: the file names the partitions")
	}
	return nil
}

// selects reports whether the arguments cover a partition.
func (r *reassignment) selects(key moves.Key) bool {
	return len(r.partitions) == 0 || r.partitions.Lookup(key.Topic, admin.AllPartitions) || r.partitions.Lookup(key.Topic, key.Partition)
}

func (r *reassignment) run(ctx context.Context, a *clikit.App, client *admin.Client) error {
	if err := r.checkExists(ctx, client); err != nil {
		return err
	}
	active, err := executor.Describe(ctx, client)
	if err != nil {
		return err
	}
	active = slices.DeleteFunc(active, func(s moves.Status) bool { return !r.selects(s.Key()) })
	if r.status {
		return a.Print(active, nil, func() error { return printActive(a, active) })
	}
	var plan []moves.Move
	if !r.resume && !r.cancel {
		if plan, err = r.plan(ctx, a, client); err != nil {
			return err
		}
	}
	for _, s := range active { // an earlier run may have started them
		if r.file == "" && !slices.ContainsFunc(plan, func(m moves.Move) bool { return m.Key() == s.Key() }) {
			plan = append(plan, s.Move)
		}
	}
	var progress moves.Progress
	switch {
	case *r.dryRun:
		return moving.PrintPlan(a, plan)
	case !r.cancel:
		progress, err = moving.ShowAndRun(a, client, plan, r.Flags)
	default:
		if progress, err = moving.Run(a, client, plan, r.Flags, true); err == nil || errors.Is(err, executor.ErrCanceled) {
			return a.Print(progress, nil, func() error { a.Printlnf("canceled %s", clikit.Count(progress.Canceled, "move")); return nil })
		}
	}
	return cmp.Or(moving.PrintResult(a, progress), err)
}

func printActive(a *clikit.App, active []moves.Status) error {
	if len(active) == 0 {
		a.Printlnf("no moves are in progress")
		return nil
	}
	var rows [][]string
	for _, s := range active {
		rows = append(rows, append(moving.Cells(s.Move), clikit.FormatSize(s.BytesCopied), clikit.FormatSize(s.BytesTotal)))
	}
	return a.Table([]string{"TOPIC", "PARTITION", "FROM", "TO", "LOG-DIRS", "COPIED", "TOTAL"}, rows)
}
