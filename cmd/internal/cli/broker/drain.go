package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/cmd/internal/cli/moving"
	"github.com/moldau/moldau/internal/base/sleep"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/balance"
	"github.com/moldau/moldau/internal/client/balance/moves"
	"github.com/moldau/moldau/internal/client/balance/moves/executor"
	"github.com/moldau/moldau/internal/client/clikit"
)

// errCannotDrain matches the error for replicas that have no destination or no leader to copy from.
var errCannotDrain = errors.New("cannot drain")

// drainRoundsMax limits how often a drain plans again because replicas have arrived during a round.
const drainRoundsMax = 10

// drain empties brokers, or log directories of one broker.
type drain struct {
	moving.Flags
	diskLimit float64
	dirs      []string
	dryRun    *bool

	a      *clikit.App
	client *admin.Client
	ids    []int32
}

func (d *drain) register(c *cobra.Command) {
	d.Register(c.Flags())
	d.dryRun = clikit.DryRunFlag(c)
	c.Flags().Float64Var(&d.diskLimit, "disk-limit", balance.DefaultDiskLimit, "fraction of its disks that a broker may use")
}

func drainCommand(a *clikit.App) *cobra.Command {
	d, undo := drain{a: a}, false
	c := &cobra.Command{
		Use: "drain ID...", Short: "Move all replicas off brokers, or off a disk", Args: cobra.MinimumNArgs(1),
		Long: `Cordon brokers, so that they receive no new replicas, and move their replicas to the
other brokers. With --log-dir, cordon only that log directory, and move its replicas to
the broker's other log directories.

Ctrl-C cancels the moves that are not complete. Run the command again to continue.`,
		Example: "  moldau broker drain 4 5 --throttle 50MB\n  moldau broker drain 1 --log-dir /mnt/disk2\n  moldau broker drain 4 --undo",
	}
	d.register(c)
	c.Flags().StringArrayVar(&d.dirs, "log-dir", nil, "drain only the log directory at this `path` (repeatable)")
	c.Flags().BoolVar(&undo, "undo", false, "remove the cordon, so that replicas can be placed there again")
	c.RunE = withBrokers(a, func(ctx context.Context, client *admin.Client, ids []int32) error {
		d.client, d.ids = client, ids
		for i := range d.dirs {
			d.dirs[i] = path.Clean(d.dirs[i])
		}
		switch {
		case len(d.dirs) > 0 && len(ids) > 1:
			return clikit.Usagef("--log-dir requires a single broker")
		case undo && *d.dryRun:
			return clikit.Usagef("--undo does not support --dry-run")
		case undo:
			return d.undo(ctx)
		}
		return d.run(ctx)
	})
	return c
}

// run plans and executes moves until nothing is left. It changes nothing if the first plan fails.
func (d *drain) run(ctx context.Context) error {
	if !(d.diskLimit > 0 && d.diskLimit <= 1) {
		return clikit.Usagef("invalid value %v for --disk-limit: must be above 0 and at most 1", d.diskLimit)
	}
	plan, err := d.plan(ctx)
	if err != nil {
		return err
	}
	if *d.dryRun {
		return moving.PrintPlan(d.a, plan)
	}
	if err := d.cordon(ctx); err != nil {
		return err
	}
	var total moves.Progress
	for round := 0; err == nil && (round == 0 || len(plan) > 0); round++ {
		if round == drainRoundsMax {
			err = errors.New("new replicas keep arriving: stop the other reassignments, and run the command again")
			break
		}
		var p moves.Progress
		p, err = moving.ShowAndRun(d.a, d.client, plan, d.Flags)
		total.Add(p)
		if err == nil {
			pause(ctx) // all brokers must have the new metadata before the next plan
			plan, err = d.plan(ctx)
		}
	}
	if err = cmp.Or(moving.PrintResult(d.a, total), err); err != nil {
		return err
	}
	for _, name := range d.names() {
		sayf(d.a, "%s is empty", name)
	}
	return nil
}

// names describes each of the drained brokers or log directories.
func (d *drain) names() (names []string) {
	for _, id := range d.ids {
		for _, dir := range d.dirs {
			names = append(names, fmt.Sprintf("log directory %s of broker %d", dir, id))
		}
		if len(d.dirs) == 0 {
			names = append(names, fmt.Sprintf("broker %d", id))
		}
	}
	return names
}

// plan returns the next moves. Moves that are in progress on the brokers complete first.
func (d *drain) plan(ctx context.Context) ([]moves.Move, error) {
	active, err := executor.Active(ctx, d.client)
	if err != nil {
		return nil, err
	}
	active = slices.DeleteFunc(active, func(m moves.Move) bool {
		return !slices.ContainsFunc(d.ids, func(id int32) bool {
			return m.Dirs[id] != "" || len(d.dirs) == 0 && slices.Contains(slices.Concat(m.From, m.To), id)
		})
	})
	if len(active) > 0 {
		return active, nil
	}
	if len(d.dirs) > 0 {
		dirs, err := d.client.DescribeLogDirs(ctx, d.ids[0], nil)
		if err != nil {
			return nil, err
		}
		return planDisks(dirs, d.dirs)
	}
	sample, err := moving.Read(ctx, d.client)
	if err != nil {
		return nil, err
	}
	if err := checkVisible(ctx, d.client, sample.Cluster, d.ids); err != nil {
		return nil, fmt.Errorf("%w: %w", errCannotDrain, err)
	}
	plan, err := balance.DrainPlan(sample.Cluster, d.ids, balance.Options{DiskLimit: d.diskLimit})
	if err == nil && len(plan) == 0 {
		err = d.checkEmpty(ctx, sample.Cluster)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errCannotDrain, err)
	}
	return plan, nil
}

// checkEmpty asks the brokers whether they still store replicas, because the metadata omits the
// topics that the user may not describe. A broker needs a moment to delete a removed replica.
func (d *drain) checkEmpty(ctx context.Context, cluster balance.Cluster) error {
	ctx, cancel := d.client.Bound(ctx)
	defer cancel()
	for _, b := range cluster.Brokers {
		for slices.Contains(d.ids, b.ID) && !b.Offline {
			dirs, err := d.client.DescribeLogDirs(ctx, b.ID, nil)
			if err == nil && !slices.ContainsFunc(dirs, func(dir admin.LogDir) bool { return len(dir.Replicas) > 0 }) {
				break
			}
			if !pause(ctx) {
				return fmt.Errorf("broker %d still stores replicas that the metadata does not show: check that this user may describe all topics", b.ID)
			}
		}
	}
	return nil
}

// pause waits before the cluster is polled again. It returns false if ctx has ended.
func pause(ctx context.Context) bool { return sleep.For(ctx, 200*time.Millisecond) == nil }

// cordon keeps new replicas away from the drained brokers or log directories.
func (d *drain) cordon(ctx context.Context) error {
	if len(d.dirs) > 0 {
		return d.cordonDirs(ctx, true)
	}
	inService, _, err := d.client.Placement(ctx)
	if err != nil {
		return err
	}
	for _, id := range d.ids {
		// Kafka changes the configs of running brokers only.
		if err := d.client.Cordon(ctx, id, []string{"*"}); err != nil && slices.Contains(inService, id) {
			return fmt.Errorf("cannot cordon broker %d: %w", id, err)
		}
	}
	return nil
}

// cordonDirs changes the cordon of the drained log directories, and keeps that of the others.
func (d *drain) cordonDirs(ctx context.Context, on bool) error {
	dirs, err := d.client.DescribeLogDirs(ctx, d.ids[0], nil)
	if err == nil {
		err = checkKnown(dirs, d.dirs)
	}
	if err != nil {
		return err
	}
	var cordoned []string
	for _, dir := range dirs {
		if named := slices.Contains(d.dirs, dir.Path); named && on || !named && dir.Cordoned {
			cordoned = append(cordoned, dir.Path)
		}
	}
	return d.client.Cordon(ctx, d.ids[0], cordoned)
}

func (d *drain) undo(ctx context.Context) (err error) {
	for _, id := range d.ids {
		if len(d.dirs) > 0 {
			err = d.cordonDirs(ctx, false)
		} else {
			err = d.client.Cordon(ctx, id, nil)
		}
		if err != nil {
			return err
		}
	}
	return d.a.PrintNames("removed the cordon of", d.names(), nil)
}
