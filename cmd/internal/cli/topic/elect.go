package topic

import (
	"context"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
)

func electCommand(a *clikit.App) *cobra.Command {
	var opts admin.ElectionOptions
	c := &cobra.Command{
		Use: "elect [TOPIC[:PARTITION]]...", Short: "Run a preferred or unclean leader election",
		Long: `Run a leader election. By default the preferred replicas become leaders. Without
arguments, the election covers all partitions.

With --unclean, any live replica can become the leader of a partition that has no
leader. Records that exist only on other replicas are lost.

An unclean election skips a partition if an offline node or a missing log directory
may hold all acknowledged records. Start that node with that directory to restore
the leader. If the data is permanently lost, add --force.`,
		Example: "  moldau topic elect\n  moldau topic elect --unclean orders:3",
	}
	c.Flags().BoolVar(&opts.Unclean, "unclean", false, "allow an out-of-sync replica to become the leader; records may be lost")
	c.Flags().BoolVar(&opts.Force, "force", false, "with --unclean, elect a leader even if an offline node may have all records; records that only it has are lost")
	c.RunE = func(_ *cobra.Command, names []string) error {
		if opts.Unclean && len(names) == 0 {
			return clikit.Usagef("--unclean requires at least one TOPIC or TOPIC:PARTITION")
		}
		if opts.Force && !opts.Unclean {
			return clikit.Usagef("--force requires --unclean")
		}
		partitions, err := parsePartitions(names)
		if err != nil {
			return err
		}
		err = a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			elections, err := client.ElectLeaders(ctx, partitions, opts)
			return a.Print(elections, err, func() error {
				elected := false
				for _, e := range elections {
					if e.Elected {
						elected = true
						a.Printlnf("elected a leader for %s-%d", e.Topic, e.Partition)
					}
				}
				if !elected && err == nil {
					a.Printlnf("no election needed")
				}
				return nil
			})
		})
		return clikit.Hint(err, admin.ErrDataLoss, "to elect a leader anyway and accept data loss, add --force")
	}
	return c
}

// parsePartitions parses arguments of the form TOPIC and TOPIC:PARTITION.
func parsePartitions(names []string) (kadm.TopicsSet, error) {
	set := kadm.TopicsSet{}
	for _, name := range names {
		topic, partition, hasPartition := strings.Cut(name, ":")
		if !hasPartition {
			set.Add(topic, admin.AllPartitions)
			continue
		}
		n, err := strconv.ParseInt(partition, 10, 32)
		if err != nil || n < 0 || topic == "" {
			return nil, clikit.Usagef("invalid value %q: must be TOPIC or TOPIC:PARTITION", name)
		}
		set.Add(topic, int32(n))
	}
	return set, nil
}
