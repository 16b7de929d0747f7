// Package store implements "moldau store", which repairs the cluster's object store.
package store

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/storeapi"
)

// Command returns the store command.
func Command(a *clikit.App) *cobra.Command {
	return clikit.Parent("store", "Replace a lost object store, or rebuild a partition's manifest", replaceCommand(a), rebuildCommand(a))
}

// report is the plan or the result of a command.
type report struct {
	Executed bool                  `json:"executed"`
	Store    *storeapi.Replacement `json:"store,omitempty"`
	// Partitions has the partitions that are not intact.
	Partitions []storeapi.Rebuilt `json:"partitions"`
	// Remedies names the other places that may still have the lost offsets.
	Remedies []string         `json:"remedies,omitempty"`
	Backup   *backupapi.Point `json:"backup,omitempty"`
}

// run is one invocation of a command.
type run struct {
	*clikit.App
	execute bool
	report  report
	// failures has the errors of single partitions, which do not stop the others.
	failures []error
}

// start runs an operation that may take longer than --timeout, and prints its report.
func (r *run) start(operation func(context.Context, *admin.Client) error) error {
	r.report = report{Partitions: []storeapi.Rebuilt{}}
	return r.WithAdmin(func(_ context.Context, client *admin.Client) error {
		ctx, stop := clikit.Interruptible()
		defer stop()
		err := operation(ctx, client)
		for _, failure := range r.failures {
			fmt.Fprintln(r.Err, clikit.Printable(failure.Error()))
		}
		if err != nil {
			return err
		}
		r.report.Executed = r.execute
		err = r.Print(r.report, nil, func() error { return nil })
		if len(r.failures) > 0 {
			err = fmt.Errorf("%s failed; correct that, and run the command again", clikit.Count(len(r.failures), "partition"))
		}
		return err
	})
}

// say prints a line unless the output is JSON.
func (r *run) say(format string, args ...any) {
	if !r.JSON() {
		r.Printlnf(format, args...)
	}
}

func replaceCommand(a *clikit.App) *cobra.Command {
	r := &run{App: a}
	c := &cobra.Command{
		Use: "replace", Short: "Continue with a new object store after the old one was lost", Args: cobra.NoArgs,
		Long: `Make the store in the brokers' moldau.store.url the cluster's store. Use this command only if the
old store's objects are permanently lost. A broker starts with the new store only if
moldau.store.replacement.enable is true.

Without --execute, the command only lists the restore points and the offsets that would be lost.
With it, the leaders upload the tiered records that are still on their disks, the log start offsets
move past the lost records, and the cluster takes a backup. If the command is interrupted, run it again.

--timeout limits each request, and not the command.`,
		Example: "  moldau store replace\n  moldau store replace --execute",
		RunE:    func(*cobra.Command, []string) error { return r.start(r.replace) },
	}
	c.Flags().BoolVar(&r.execute, "execute", false, "execute the plan, and accept the loss")
	return c
}

func (r *run) replace(ctx context.Context, client *admin.Client) error {
	plan, err := client.ReplaceStore(ctx, false)
	if err != nil {
		return err
	}
	r.report.Store = &plan
	if plan.Current {
		r.say("%s is the cluster's store", clikit.Printable(plan.Store))
	} else {
		r.say("%s will replace the cluster's store", clikit.Printable(plan.Store))
	}
	if plan.Newest != nil {
		r.say("lost: the restore points %d to %d, from %s to %s", plan.Oldest.Sequence, plan.Newest.Sequence, plan.Oldest.Time(), plan.Newest.Time())
	}
	rebuilder := client.NewRebuilder(true)
	r.plan(ctx, rebuilder, plan.Partitions)
	r.advise(ctx, client, rebuilder)
	if !r.execute {
		r.conclude(!plan.Current)
		return nil
	}
	if _, err := client.ReplaceStore(ctx, true); err != nil {
		return err
	}
	if !plan.Current {
		r.say("replaced the store")
	}
	r.rebuild(ctx, rebuilder)
	status, err := client.BackupStatus(ctx)
	if err != nil || !status.Enabled {
		return err
	}
	status, err = client.BackUpNow(ctx, false, func(backupapi.Status) {})
	if err != nil {
		return err
	}
	r.report.Backup = status.Newest
	r.say("stored a %s backup at %s", status.Newest.Kind(), status.Newest.Time())
	if status.Newest.Damaged || status.Newest.Partial {
		return errors.New("the new backup is not whole: 'moldau backup status' shows the cause")
	}
	return nil
}

func rebuildCommand(a *clikit.App) *cobra.Command {
	r := &run{App: a}
	c := &cobra.Command{
		Use: "rebuild TOPIC[:PARTITION]...", Short: "Rebuild the manifest of tiered partitions from their objects", Args: cobra.MinimumNArgs(1),
		Long: `Rebuild the manifest that lists a tiered partition's objects. Use this command if the manifest or
another object is missing or corrupt and cannot be put back, or after a recovery of the quorum.

The leader downloads and verifies all objects of the partition. Without --execute, the command only
lists the offsets that would be lost. With it, the leader copies the objects that no manifest names,
and uploads missing records that are still on its disk. Consumers then skip the lost offsets.
If the command is interrupted, run it again.

--timeout limits each request, and not the command.`,
		Example: "  moldau store rebuild events\n  moldau store rebuild events:3 --execute",
	}
	c.Flags().BoolVar(&r.execute, "execute", false, "execute the plan, and accept the loss")
	c.RunE = func(_ *cobra.Command, args []string) error {
		return r.start(func(ctx context.Context, client *admin.Client) error {
			rebuilder := client.NewRebuilder(false)
			partitions, err := selectPartitions(ctx, rebuilder, args)
			if err != nil {
				return err
			}
			r.plan(ctx, rebuilder, partitions)
			r.advise(ctx, client, rebuilder)
			if r.execute && len(r.report.Partitions) > 0 {
				r.rebuild(ctx, rebuilder)
			} else {
				r.conclude(false)
			}
			return nil
		})
	}
	return c
}

func selectPartitions(ctx context.Context, rebuilder *admin.Rebuilder, args []string) (selected []storeapi.TopicPartition, err error) {
	for _, arg := range args {
		topic, number, single := strings.Cut(arg, ":")
		index, err := strconv.ParseUint(number, 10, 31)
		if topic == "" || single && err != nil {
			return nil, clikit.Usagef("invalid value %q: must be TOPIC or TOPIC:PARTITION", arg)
		}
		indexes, err := rebuilder.Partitions(ctx, topic)
		if err != nil {
			return nil, err
		}
		if single {
			indexes = []int32{int32(index)}
		}
		for _, i := range indexes {
			selected = append(selected, storeapi.TopicPartition{Topic: topic, Partition: i})
		}
	}
	return selected, nil
}

// plan finds and prints the partitions that need a rebuild.
func (r *run) plan(ctx context.Context, rebuilder *admin.Rebuilder, partitions []storeapi.TopicPartition) {
	for i := 0; i < len(partitions) && ctx.Err() == nil; i++ {
		p, err := rebuilder.Rebuild(ctx, partitions[i], false)
		if err != nil {
			r.failures = append(r.failures, err)
		} else if !p.Intact {
			r.report.Partitions = append(r.report.Partitions, p)
			r.say("%s-%d: keep %d, copy %d and upload %d offsets; %s", p.Topic, p.Partition, p.Kept, p.Copied, p.Uploaded, loss(p))
		}
	}
}

// rebuild executes the plan. The loss can be larger than planned if the leader has changed.
func (r *run) rebuild(ctx context.Context, rebuilder *admin.Rebuilder) {
	for i, planned := range r.report.Partitions {
		p, err := rebuilder.Rebuild(ctx, planned.TopicPartition, true)
		if err != nil {
			r.failures = append(r.failures, err)
			if ctx.Err() != nil {
				return
			}
			continue
		}
		r.report.Partitions[i] = p
		r.say("rebuilt %s-%d; %s", p.Topic, p.Partition, loss(p))
	}
}

// conclude ends the output of a command that has changed nothing.
func (r *run) conclude(replaces bool) {
	switch {
	case replaces || len(r.report.Partitions) > 0:
		r.say("nothing was changed; add --execute to execute this plan")
	case len(r.failures) == 0:
		r.say("nothing to rebuild")
	}
}

func loss(p storeapi.Rebuilt) string {
	if len(p.Lost) == 0 {
		return "nothing is lost"
	}
	return "lost: offsets " + joinRanges(p.Lost)
}

func joinRanges(ranges []storeapi.Range) string {
	var texts []string
	for _, r := range ranges {
		texts = append(texts, fmt.Sprintf("%d to %d", r.From, r.To-1))
	}
	return strings.Join(texts, ", ")
}
