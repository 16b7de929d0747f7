package start

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/cmd/internal/cli/backup"
	"github.com/moldau/moldau/disk/object/storeurl"
	"github.com/moldau/moldau/internal/client/clikit"
)

// restoreFlags holds the flags that restore a backup.
type restoreFlags struct {
	url, at   string
	allowOpen bool
	broker.Restore
}

func (r *restoreFlags) add(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&r.url, "restore", "", "build a new cluster from the backup in this object store, which was the old cluster's moldau.store.url")
	f.StringVar(&r.at, "at", "", "restore the newest restore point up to this time: a date, Unix milliseconds, or a duration such as -1h")
	f.BoolVar(&r.AllowPartial, "allow-partial", false, "restore the restore point even if it has an older state of some partitions, and omit the records whose objects are damaged")
	f.BoolVar(&r.allowOpen, "allow-open", false,
		"restore a backup that has users or ACLs, although this node does not enforce them")
	f.BoolVar(&r.Drill, "drill", false, "keep the restored connectors and mirrors paused, as they are if the original cluster is still running")
	f.Int32SliceVar(&r.Brokers, "restore-brokers", nil, "IDs of the brokers that receive the restored partitions (default: the voters)")
	f.StringVar(&r.Cluster, "source-cluster", "", "ID of the cluster to restore, if the store has the backups of several")
}

// open returns the restore that the flags describe, or nil without --restore.
func (r *restoreFlags) open(c *cobra.Command) (_ *broker.Restore, err error) {
	if r.url == "" {
		flags := []string{"at", "allow-open", "allow-partial", "drill", "restore-brokers", "source-cluster"}
		for _, name := range flags {
			if c.Flags().Changed(name) {
				return nil, clikit.Usagef("--%s requires --restore", name)
			}
		}
		return nil, nil
	}
	if slices.ContainsFunc(r.Brokers, func(id int32) bool { return id < 0 }) {
		return nil, clikit.Usagef("invalid value for --restore-brokers: IDs must be at least 0")
	}
	if r.AtMs, err = backup.ParseAt(r.at); err != nil {
		return nil, err
	}
	r.AtText = r.at
	r.RequireSecurity = !r.allowOpen
	if r.Store, err = storeurl.Open(context.Background(), r.url); err != nil {
		return nil, fmt.Errorf("--restore: %w", err)
	}
	return &r.Restore, nil
}
