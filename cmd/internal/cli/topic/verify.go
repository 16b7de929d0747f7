package topic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
)

// verifyProgressInterval is the minimum time between two progress lines.
const verifyProgressInterval = 5 * time.Second

func verifyCommand(a *clikit.App) *cobra.Command {
	var o admin.VerifyOptions
	c := &cobra.Command{
		Use: "verify [TOPIC...]", Short: "Check replicas for corruption, compare them, and wait for repairs",
		Long: "Have the brokers read every replica of the topics, or of all topics, and compare the replicas' records.\n" +
			"The brokers repair the corruption that they find. The exit status is 1 if a replica could not be read or\n" +
			"repaired, or if replicas differ. --timeout limits each request and the wait for each repair.",
	}
	c.Flags().Int32SliceVarP(&o.Partitions, "partition", "p", nil, "verify only these partitions")
	c.Flags().BoolVar(&o.AcceptLoss, "accept-loss", false, "permanently drop corrupt records of which no replica has a good copy")
	c.RunE = func(_ *cobra.Command, names []string) error {
		if o.AcceptLoss && len(names) == 0 {
			return errors.New("--accept-loss requires the name of a topic")
		}
		return a.WithAdmin(func(_ context.Context, client *admin.Client) error {
			ctx, stop := clikit.Interruptible()
			defer stop()
			last := time.Now()
			o.Progress = func(topic string, partition int32) {
				if time.Since(last) >= verifyProgressInterval {
					last = time.Now()
					fmt.Fprintf(a.Err, "verifying %s-%d\n", topic, partition)
				}
			}
			results, err := client.VerifyTopics(ctx, o, names...)
			return cmp.Or(a.Print(results, err, func() error { return printVerified(a, results) }), unsound(results))
		})
	}
	return c
}

func unsound(results []admin.VerifiedPartition) error {
	n := 0
	for i := range results {
		if !results[i].Sound() {
			n++
		}
	}
	if n == 0 {
		return nil
	}
	return fmt.Errorf("%d of %d partitions failed verification", n, len(results))
}

func printVerified(a *clikit.App, results []admin.VerifiedPartition) error {
	var rows [][]string
	var notes []string
	for _, p := range results {
		name := fmt.Sprintf("%s-%d", p.Topic, p.Partition)
		for _, r := range p.Replicas {
			rows = append(rows, []string{
				p.Topic, clikit.Itoa(p.Partition), clikit.Itoa(r.Broker), clikit.Itoa(r.Start), clikit.Itoa(r.End), clikit.Itoa(r.Bytes), r.State, cmp.Or(r.Corrupt.String(), "-"),
			})
			for _, note := range notesOf(&r) {
				notes = append(notes, fmt.Sprintf("%s on broker %d: %s", name, r.Broker, note))
			}
		}
		if len(p.Different) > 0 {
			notes = append(notes, fmt.Sprintf("%s: the replicas have different records at offsets %s", name, p.Different))
		}
	}
	if len(rows) == 0 {
		return nil
	}
	if err := a.Table([]string{"TOPIC", "PARTITION", "BROKER", "START", "END", "BYTES", "STATE", "CORRUPT-OFFSETS"}, rows); err != nil {
		return err
	}
	for _, note := range notes {
		a.Printlnf("%s", note)
	}
	if unsound(results) == nil {
		a.Printlnf("all replicas agree")
	}
	return nil
}

func notesOf(r *admin.VerifiedReplica) (notes []string) {
	switch {
	case r.State == admin.ReplicaDropped:
		notes = append(notes, fmt.Sprintf("dropped the corrupt records at offsets %s", r.Missing))
	case len(r.Unreachable) > 0:
		notes = append(notes, fmt.Sprintf("no good copy of offsets %s is available; brokers %v did not respond", r.Missing, r.Unreachable))
	case len(r.Missing) > 0:
		notes = append(notes, fmt.Sprintf("no replica has a good copy of offsets %s; --accept-loss drops them", r.Missing))
	}
	if r.Error != "" {
		notes = append(notes, r.Error)
	}
	return notes
}
