package cluster

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/cmd/internal/cli/moving"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/balance"
	"github.com/moldau/moldau/internal/client/balance/clusterload"
	"github.com/moldau/moldau/internal/client/clikit"
)

const rebalanceHelp = `Plan the moves of replicas and leaders that balance the cluster, and show the load before and after them.
Nothing changes without --execute.

A plan keeps the replicas of a partition in different racks, and disks below --disk-limit. It brings each broker within
--tolerance of its even share, with as few bytes as it can. The exit status is 1 if a hard goal cannot be met.

--what-if plans for a cluster that has changed. It accepts lose-broker=ID, lose-rack=RACK, add-brokers=COUNT and
add-brokers=COUNT@RACK, and can be repeated.`

const rebalanceExamples = `  moldau cluster rebalance
  moldau cluster rebalance --execute --throttle 50MB
  moldau cluster rebalance --what-if lose-rack=eu-1a
  moldau cluster rebalance --what-if add-brokers=2`

// addedBrokersMax limits --what-if add-brokers.
const addedBrokersMax = 1000

// rebalance holds the flags of the rebalance command.
type rebalance struct {
	execute, all         bool
	whatIf, goals        []string
	exclude              string
	tolerance, diskLimit float64
	measure              time.Duration
	limits               moving.Flags
}

func rebalanceCommand(a *clikit.App) *cobra.Command {
	var r rebalance
	c := &cobra.Command{
		Use: "rebalance", Short: "Balance replicas and leaders over the brokers", Long: rebalanceHelp, Example: rebalanceExamples, Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error { return r.run(a) },
	}
	f := c.Flags()
	f.BoolVar(&r.execute, "execute", false, "execute the plan")
	f.StringSliceVar(&r.whatIf, "what-if", nil, "plan for a changed cluster: lose-broker=ID, lose-rack=RACK or add-brokers=COUNT[@RACK]")
	f.StringSliceVar(&r.goals, "goals", nil, "soft goals: disk, network-in, network-out, replicas, leaders, topics, or none (default all)")
	f.StringVar(&r.exclude, "exclude-topics", "", "regular expression for the topics that must not move")
	f.Float64Var(&r.tolerance, "tolerance", balance.DefaultTolerance, "fraction by which a broker may deviate from its even share")
	f.Float64Var(&r.diskLimit, "disk-limit", balance.DefaultDiskLimit, "fraction of its disks that a broker may use")
	f.DurationVar(&r.measure, "measure", 5*time.Second, "time over which network load is measured; 0 ignores it")
	f.BoolVar(&r.all, "all-moves", false, "list all moves instead of the first 20")
	r.limits.Register(f)
	return c
}

func (r *rebalance) options() (o balance.Options, excluded *regexp.Regexp, err error) {
	switch {
	case r.execute && len(r.whatIf) > 0:
		return o, nil, clikit.Usagef("--what-if cannot be combined with --execute")
	case !(r.tolerance > 0 && r.tolerance <= 1):
		return o, nil, clikit.Usagef("invalid value %v for --tolerance: must be above 0 and at most 1, such as 0.1", r.tolerance)
	case !(r.diskLimit > 0 && r.diskLimit <= 1):
		return o, nil, clikit.Usagef("invalid value %v for --disk-limit: must be above 0 and at most 1, such as 0.8", r.diskLimit)
	case r.measure < 0:
		return o, nil, clikit.Usagef("invalid value %v for --measure: must not be negative", r.measure)
	}
	o = balance.Options{Tolerance: r.tolerance, DiskLimit: r.diskLimit, HardOnly: slices.Equal(r.goals, []string{"none"})}
	for _, name := range r.goals {
		if goal := balance.Goal(strings.ToLower(strings.TrimSpace(name))); slices.Contains(balance.SoftGoals(), goal) {
			o.Goals = append(o.Goals, goal)
		} else if !o.HardOnly {
			return o, nil, clikit.Usagef("invalid goal %q: must be disk, network-in, network-out, replicas, leaders or topics, or only none", name)
		}
	}
	if _, err := regexp.Compile(r.exclude); err != nil {
		return o, nil, clikit.Usagef("invalid value for --exclude-topics: %v", err)
	}
	excluded, err = regexp.Compile("^(?:" + r.exclude + ")$")
	return o, excluded, err
}

func (r *rebalance) run(a *clikit.App) error {
	o, excluded, err := r.options()
	if err != nil {
		return err
	}
	changes, err := parseChanges(r.whatIf)
	if err != nil {
		return err
	}
	return moving.WithClient(a, func(ctx context.Context, client *admin.Client) error {
		ctx, cancel := context.WithTimeout(ctx, 2*a.Timeout+r.measure)
		defer cancel()
		c, err := clusterload.Collect(ctx, client, sysclock.New(), r.measure)
		if err == nil && len(changes) > 0 {
			err = clusterload.AddMinISR(ctx, client, &c)
		}
		if err != nil {
			return err
		}
		c, outage, err := applyChanges(c.Fix(func(p *balance.Partition) bool { return excluded.MatchString(p.Topic) }), changes)
		if err != nil {
			return err
		}
		quorumLost := outage != nil && losesQuorum(ctx, client, outage.Brokers)
		return r.finish(a, client, balance.Compute(c, o), rebalanceReport{Outage: outage, QuorumLost: quorumLost})
	})
}

// losesQuorum reports whether the voters have no majority without some nodes. It returns false if
// the cluster does not describe its quorum.
func losesQuorum(ctx context.Context, client *admin.Client, lost []int32) bool {
	quorum, err := client.DescribeQuorum(ctx)
	if err != nil {
		return false
	}
	remaining := slices.DeleteFunc(quorum.VoterIDs(), func(id int32) bool { return slices.Contains(lost, id) })
	return len(remaining) <= len(quorum.Voters)/2
}

// finish prints a plan and executes it if that was requested.
func (r *rebalance) finish(a *clikit.App, client *admin.Client, plan balance.Plan, report rebalanceReport) error {
	report.Summary = plan.Summarize(len(plan.Moves), r.limits.Throttle)
	var err error
	if !a.JSON() {
		err = r.print(a, report)
	}
	if err == nil && r.execute && len(plan.Moves) > 0 {
		progress, failure := moving.Run(a, client, plan.ForExecutor(), r.limits, false)
		if report.Result, err = &progress, failure; !a.JSON() {
			err = cmp.Or(moving.PrintResult(a, progress), err)
		}
	}
	if a.JSON() {
		err = cmp.Or(a.PrintJSON(report), err)
	}
	if unmet := plan.Err(balance.Drain, balance.Racks, balance.Capacity); err == nil && unmet != nil && len(r.whatIf) == 0 {
		return fmt.Errorf("cannot meet a hard goal: %w", unmet)
	}
	return err
}

// change is a value of --what-if.
type change struct {
	kind, rack string
	number     int
}

func parseChanges(texts []string) (changes []change, err error) {
	for _, text := range texts {
		kind, value, _ := strings.Cut(text, "=")
		c, valid := change{kind: strings.TrimSpace(kind), rack: strings.TrimSpace(value)}, false
		switch c.kind {
		case "lose-rack":
			valid = c.rack != ""
		case "lose-broker":
			id, err := moving.ParseID(value)
			c.number, valid = int(id), err == nil
		case "add-brokers":
			value, c.rack, _ = strings.Cut(c.rack, "@")
			c.number, err = strconv.Atoi(value)
			valid = err == nil && c.number > 0 && c.number <= addedBrokersMax
		}
		if !valid {
			return nil, clikit.Usagef("invalid value %q for --what-if: must be lose-broker=ID, lose-rack=RACK or add-brokers=COUNT[@RACK], with a count of 1 to %d", text, addedBrokersMax)
		}
		changes = append(changes, c)
	}
	return changes, nil
}

// applyChanges returns the changed cluster, and the effect of its lost brokers if it has any.
func applyChanges(c balance.Cluster, changes []change) (balance.Cluster, *balance.Outage, error) {
	var lost []int32
	for _, change := range changes {
		switch change.kind {
		case "lose-broker":
			lost = append(lost, int32(change.number))
		case "lose-rack":
			ids, err := c.InRack(change.rack)
			if err != nil {
				return c, nil, err
			}
			lost = append(lost, ids...)
		}
	}
	var outage *balance.Outage
	if slices.Sort(lost); len(lost) > 0 {
		after, effect, err := c.Lose(slices.Compact(lost))
		if err != nil {
			return c, nil, err
		}
		c, outage = after, &effect
	}
	for _, change := range changes {
		if change.kind == "add-brokers" {
			c, _ = c.Grow(change.number, change.rack)
		}
	}
	return c, outage, nil
}
