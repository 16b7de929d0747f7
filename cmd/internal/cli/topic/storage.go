package topic

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
)

func storageCommand(a *clikit.App) *cobra.Command {
	return &cobra.Command{
		Use: "storage [TOPIC...]", Short: "Show the local and remote size and the upload lag of tiered topics",
		Long: "Show the state of each tiered partition as its leader reports it, and each broker's use of the object store.\n" +
			"UPLOAD-LAG is the number of records that are not uploaded, including those in the active segment.",
		RunE: func(_ *cobra.Command, names []string) error {
			return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
				storage, err := client.DescribeStorage(ctx, names...)
				return a.Print(storage, err, func() error { return printStorage(a, storage) })
			})
		},
	}
}

func printStorage(a *clikit.App, s admin.Storage) error {
	var rows [][]string
	for _, p := range s.Partitions {
		rows = append(rows, []string{
			p.Topic, clikit.Itoa(p.Partition), clikit.Itoa(p.LocalBytes), clikit.Itoa(p.RemoteBytes), clikit.Itoa(p.LogStart), clikit.Itoa(p.LocalStart), clikit.Itoa(p.UploadLag),
		})
	}
	err := a.Table([]string{"TOPIC", "PARTITION", "LOCAL-BYTES", "REMOTE-BYTES", "START", "LOCAL-START", "UPLOAD-LAG"}, rows)
	if err != nil || len(s.Brokers) == 0 {
		return err
	}
	rows = nil
	for _, b := range s.Brokers {
		store := "unavailable"
		if b.StoreUp {
			store = "available"
		}
		rows = append(rows, []string{clikit.Itoa(b.ID), store, clikit.Itoa(b.CacheHits), clikit.Itoa(b.CacheMisses)})
	}
	a.Printlnf("")
	return a.Table([]string{"BROKER", "STORE", "CACHE-HITS", "CACHE-MISSES"}, rows)
}
