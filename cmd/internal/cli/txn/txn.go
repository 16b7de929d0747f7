package txn

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
)

// Command returns the txn command.
func Command(a *clikit.App) *cobra.Command {
	return clikit.Parent("txn", "List, describe and abort transactions", listCommand(a), describeCommand(a), abortCommand(a), findHangingCommand(a))
}

func listCommand(a *clikit.App) *cobra.Command {
	var states []string
	c := &cobra.Command{Use: "list", Short: "List transactional IDs with the state of their latest transaction", Args: cobra.NoArgs}
	c.Flags().StringSliceVar(&states, "state", nil, "list only transactions in these states, such as Ongoing")
	c.RunE = func(*cobra.Command, []string) error {
		valid := admin.TransactionStates()
		for i, state := range states {
			at := slices.IndexFunc(valid, func(s string) bool { return strings.EqualFold(s, state) })
			if at < 0 {
				return clikit.Usagef("invalid value %q for --state: must be one of %s", state, strings.Join(valid, ", "))
			}
			states[i] = valid[at]
		}
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			txns, err := client.ListTransactions(ctx, states...)
			return a.Print(txns, err, func() error {
				var rows [][]string
				for _, t := range txns {
					rows = append(rows, []string{t.TransactionalID, clikit.Itoa(t.Coordinator), clikit.Itoa(t.ProducerID), t.State})
				}
				return a.Table([]string{"TRANSACTIONAL ID", "COORDINATOR", "PRODUCER ID", "STATE"}, rows)
			})
		})
	}
	return c
}

func describeCommand(a *clikit.App) *cobra.Command {
	return &cobra.Command{
		Use: "describe TRANSACTIONAL-ID...", Short: "Show the producer, state and partitions of transactions", Args: cobra.MinimumNArgs(1),
		RunE: func(_ *cobra.Command, ids []string) error {
			return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
				txns, err := client.DescribeTransactions(ctx, ids...)
				return a.Print(txns, err, func() error { return printTransactions(a, txns) })
			})
		},
	}
}

func printTransactions(a *clikit.App, txns []admin.Transaction) error {
	var rows [][]string
	for _, t := range txns {
		start, partitions := "", ""
		if t.StartMs != nil {
			start = formatTime(*t.StartMs)
		}
		for _, topic := range clikit.SortedKeys(t.Partitions) {
			partitions += topic + ":" + admin.JoinIDs(t.Partitions[topic]) + " "
		}
		timeout := time.Duration(t.TimeoutMs) * time.Millisecond
		rows = append(rows, []string{t.TransactionalID, t.State, clikit.Itoa(t.ProducerID), clikit.Itoa(t.ProducerEpoch), timeout.String(), start, partitions})
	}
	return a.Table([]string{"TRANSACTIONAL ID", "STATE", "PRODUCER ID", "EPOCH", "TIMEOUT", "STARTED", "PARTITIONS"}, rows)
}

func formatTime(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }

func abortCommand(a *clikit.App) *cobra.Command {
	var topic string
	var partition int32
	var start int64
	c := &cobra.Command{
		Use: "abort [TRANSACTIONAL-ID]", Short: "Abort an open or hanging transaction", Args: cobra.MaximumNArgs(1),
		Long: `Abort the open transaction of a transactional ID. The producer is fenced and fails with
an error. If its commit reaches the coordinator first, the commit takes effect.

A hanging transaction is open in a partition but unknown to any coordinator. To abort
it, pass --topic, --partition and --start-offset instead of an ID. The command
'moldau txn find-hanging' prints these values.`,
		Example: "  moldau txn abort checkout-1\n  moldau txn abort --topic orders --partition 0 --start-offset 550",
	}
	c.Flags().StringVar(&topic, "topic", "", "topic of the hanging transaction")
	c.Flags().Int32Var(&partition, "partition", -1, "partition of the hanging transaction")
	c.Flags().Int64Var(&start, "start-offset", -1, "first offset of the hanging transaction")
	c.RunE = func(_ *cobra.Command, ids []string) error {
		switch {
		case len(ids) == 1 && topic == "" && start < 0:
			return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
				if err := client.AbortTransaction(ctx, ids[0]); err != nil {
					return clikit.Hint(err, admin.ErrAbortPending, "try again with a longer --timeout")
				}
				a.Printlnf("Fenced the producer of %s. Its transaction is aborted, unless the producer committed it just before.", ids[0])
				return nil
			})
		case len(ids) == 0 && topic != "" && partition >= 0 && start >= 0:
			return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
				if err := client.AbortHanging(ctx, topic, partition, start); err != nil {
					return clikit.Hint(err, admin.ErrNotHanging, "abort an open transaction by its transactional ID, which 'moldau txn list' shows")
				}
				a.Printlnf("Aborted the transaction at offset %d of %s-%d.", start, topic, partition)
				return nil
			})
		}
		return clikit.Usagef("either a transactional ID, or --topic, --partition and --start-offset are required")
	}
	return c
}

func findHangingCommand(a *clikit.App) *cobra.Command {
	var older time.Duration
	c := &cobra.Command{Use: "find-hanging [TOPIC...]", Short: "Find hanging transactions, which block read_committed consumers"}
	c.Flags().DurationVar(&older, "older", 15*time.Minute, "list only transactions whose last write is at least this old")
	c.RunE = func(_ *cobra.Command, topics []string) error {
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			hanging, err := client.FindHanging(ctx, time.Now().Add(-older), topics...)
			return a.Print(hanging, err, func() error {
				var rows [][]string
				for _, h := range hanging {
					rows = append(rows, []string{h.Topic, clikit.Itoa(h.Partition), clikit.Itoa(h.StartOffset), clikit.Itoa(h.ProducerID), clikit.Itoa(h.Epoch), formatTime(h.LastMs)})
				}
				return a.Table([]string{"TOPIC", "PARTITION", "START OFFSET", "PRODUCER ID", "EPOCH", "LAST WRITE"}, rows)
			})
		})
	}
	return c
}
