package topic

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/console/records"
	"github.com/moldau/moldau/console/redrive"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/client/job"
)

func redriveCommand(a *clikit.App) *cobra.Command {
	plan := redrive.Redrive{Clock: sysclock.New(), IsMasked: func(string) bool { return false }}
	c := &cobra.Command{
		Use: "redrive TOPIC", Short: "Send dead letters back to their original topics", Args: cobra.ExactArgs(1),
		Long: `Send dead letters back to their original topics.

Each letter is sent once. The cluster remembers the letters that this command or a console has
sent, so you can interrupt the command and run it again. Letters without error headers do not
name their original topic, and are skipped unless you give --to.`,
		Example: "  moldau topic redrive orders-dlq --dry-run\n  moldau topic redrive orders-dlq --rate 100 --delete",
	}
	c.Flags().StringVar(&plan.To, "to", "", "send all letters to this topic instead of their original topics")
	c.Flags().IntVar(&plan.Rate, "rate", 0, "maximum number of messages per second; 0 means unlimited")
	c.Flags().BoolVar(&plan.Remove, "delete", false, "delete the letters after all are sent")
	dryRun := clikit.DryRunFlag(c)
	c.RunE = func(_ *cobra.Command, args []string) error {
		if plan.Rate < 0 {
			return clikit.Usagef("invalid value %d for --rate: must not be negative", plan.Rate)
		}
		a.Needs(acl.Read, acl.Topic, args[0])
		ctx, stop := clikit.Interruptible()
		defer stop()
		client, err := a.Dial(ctx)
		if err != nil {
			return err
		}
		defer client.Close()
		plan.Reader = &records.Reader{Client: client, Topic: args[0], Committed: true}
		result, err := runRedrive(ctx, a, &plan, *dryRun)
		if result.To == nil {
			return err
		}
		if ctx.Err() != nil {
			err = errors.New("the redrive was interrupted: run the command again to send the remaining letters")
		}
		out := redriven{result.To, result.Skipped, plan.Query.Withheld, result.Removed}
		return errors.Join(a.Print(out, nil, func() error { return out.print(a, *dryRun) }), err)
	}
	return c
}

func runRedrive(ctx context.Context, a *clikit.App, plan *redrive.Redrive, dryRun bool) (result job.Record, err error) {
	config, err := prepareRedrive(ctx, a, plan)
	if err != nil {
		return result, err
	}
	if dryRun {
		err = plan.Preview(ctx, func(counts job.Record, _ records.Progress) error {
			result = counts
			return nil
		})
		return result, err
	}
	config.Report = func(now job.Record) {
		if now.State == job.Waiting && result.State != job.Waiting {
			fmt.Fprintln(a.Err, "waiting for another redrive of", now.Topic)
		}
		result = now
	}
	err = job.Run(ctx, config, plan.Work)
	unsent := redrive.Unsent(result.Skipped)
	if err == nil && unsent > 0 {
		err = fmt.Errorf("%s could not be sent", clikit.Count(unsent, "dead letter"))
	}
	return result, err
}

func prepareRedrive(life context.Context, a *clikit.App, plan *redrive.Redrive) (c job.Config, err error) {
	ctx, cancel := context.WithTimeout(life, a.Timeout)
	defer cancel()
	reader := plan.Reader
	internal, err := admin.NewClient(reader.Client, a.Timeout).InternalTopics(ctx)
	if err != nil {
		return c, err
	}
	plan.IsInternal = internal.Has
	plan.Query.Ranges, err = reader.Bounds(ctx, -1, 0, 0, -1)
	if err == nil {
		plan.Query.Withheld, err = reader.Stable(ctx, plan.Query.Ranges)
	}
	if err != nil {
		return c, fmt.Errorf("topic %s: %w", reader.Topic, err)
	}
	queue, err := plan.Prepare(ctx)
	return job.Config{
		Record: plan.NewRecord(fmt.Sprint(time.Now().UnixMilli())), TopicID: queue.ID, Rate: plan.Rate,
		Client: reader.Client, Clock: plan.Clock, Entropy: sysclock.Entropy{}, Describe: error.Error,
		Dial: func(opts ...kgo.Opt) (*kgo.Client, func(), error) {
			client, err := a.Dial(life, opts...)
			return client, func() { client.Close() }, err
		},
	}, err
}

// redriven is the output of a redrive.
type redriven struct {
	Sent     map[string]int `json:"sent"`    // by topic
	Skipped  map[string]int `json:"skipped"` // by reason
	Withheld int64          `json:"withheld"`
	Deleted  bool           `json:"deleted"`
}

func (r redriven) print(a *clikit.App, dryRun bool) error {
	verb := "sent"
	if dryRun {
		verb = "would be sent"
	}
	for _, topic := range clikit.SortedKeys(r.Sent) {
		a.Printlnf("%d %s to %s", r.Sent[topic], verb, topic)
	}
	if len(r.Sent) == 0 {
		a.Printlnf("0 %s", verb)
	}
	for _, reason := range clikit.SortedKeys(r.Skipped) {
		a.Printlnf("%d skipped because %s", r.Skipped[reason], reason)
	}
	if r.Withheld > 0 {
		a.Printlnf("up to %d held back by an open transaction", r.Withheld)
	}
	if r.Deleted {
		a.Printlnf("the dead letters were deleted")
	}
	return nil
}
