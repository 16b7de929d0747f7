package topic

import (
	"context"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/config"
	"github.com/moldau/moldau/internal/admin"
	"github.com/moldau/moldau/internal/clikit"
)

// Command returns the topic command.
func Command(a *clikit.App) *cobra.Command {
	return clikit.Parent("topic", "Create, list, describe, alter and delete topics",
		createCommand(a), listCommand(a), describeCommand(a), deleteCommand(a), purgeCommand(a), alterCommand(a), electCommand(a), reassignCommand(a), storageCommand(a), verifyCommand(a))
}

func listCommand(a *clikit.App) *cobra.Command {
	var internal, sizes bool
	c := &cobra.Command{Use: "list", Short: "List topics", Args: cobra.NoArgs}
	c.Flags().BoolVarP(&internal, "internal", "i", false, "include the internal topics of the brokers and the services")
	c.Flags().BoolVar(&sizes, "sizes", false, "show the size of all replicas on disk, and the size in the object store")
	c.RunE = func(*cobra.Command, []string) error {
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			topics, err := client.ListTopics(ctx, internal)
			if err == nil && sizes {
				err = client.AddSizes(ctx, topics)
			}
			return a.Print(topics, err, func() error { return printList(a, topics, sizes) })
		})
	}
	return c
}

func printList(a *clikit.App, topics []admin.Topic, sizes bool) error {
	headings := []string{"TOPIC", "PARTITIONS", "REPLICAS"}
	if sizes {
		headings = append(headings, "LOCAL-BYTES", "REMOTE-BYTES")
	}
	var rows [][]string
	for _, t := range topics {
		var local, remote string
		if t.Size != nil && t.Size.LocalBytes >= 0 {
			local, remote = clikit.Itoa(t.Size.LocalBytes), clikit.Itoa(t.Size.RemoteBytes)
		}
		rows = append(rows, []string{t.Topic, clikit.Itoa(t.NumPartitions), clikit.Itoa(t.ReplicationFactor), local, remote}[:len(headings)])
	}
	return a.Table(headings, rows)
}

func describeCommand(a *clikit.App) *cobra.Command {
	return &cobra.Command{
		Use: "describe TOPIC...", Short: "Show the partitions, leaders, replicas and configs of topics", Args: cobra.MinimumNArgs(1),
		RunE: func(_ *cobra.Command, names []string) error {
			return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
				topics, err := client.DescribeTopics(ctx, names...)
				return a.Print(topics, err, func() error { return printTopics(a, topics) })
			})
		},
	}
}

func printTopics(a *clikit.App, topics []admin.Topic) error {
	for i, t := range topics {
		if i > 0 {
			a.Printlnf("")
		}
		a.Printlnf("topic %s  id %s  partitions %d  replicas %d", t.Topic, t.TopicID, t.NumPartitions, t.ReplicationFactor)
		for _, name := range clikit.SortedKeys(t.Configs) {
			a.Printlnf("  %s=%s", name, t.Configs[name])
		}
		var rows [][]string
		for _, p := range t.Partitions {
			leader := "none"
			if p.Leader >= 0 {
				leader = clikit.Itoa(p.Leader)
			}
			rows = append(rows, []string{
				clikit.Itoa(p.Partition), leader, clikit.Itoa(p.LeaderEpoch),
				admin.JoinIDs(p.Replicas), admin.JoinIDs(p.ISR), admin.JoinIDs(p.ELR), admin.JoinIDs(p.OfflineReplicas),
			})
		}
		if err := a.Table([]string{"PARTITION", "LEADER", "EPOCH", "REPLICAS", "ISR", "ELR", "OFFLINE"}, rows); err != nil {
			return err
		}
	}
	return nil
}

func createCommand(a *clikit.App) *cobra.Command {
	spec := admin.TopicSpec{Configs: map[string]string{}}
	var configs []string
	c := &cobra.Command{
		Use: "create TOPIC...", Short: "Create topics", Args: cobra.MinimumNArgs(1),
		Example: "  moldau topic create orders --partitions 6 --replicas 3\n  moldau topic create customers --config cleanup.policy=compact",
	}
	c.Flags().Int32VarP(&spec.Partitions, "partitions", "p", -1, "number of partitions; -1 uses the cluster's default")
	c.Flags().Int16VarP(&spec.ReplicationFactor, "replicas", "r", -1, "replication factor; -1 uses the cluster's default")
	c.Flags().StringArrayVarP(&configs, "config", "c", nil, "topic config, as key=value (repeatable)")
	c.Flags().BoolVar(&spec.IfNotExists, "if-not-exists", false, "do not fail if a topic already exists")
	c.RunE = func(_ *cobra.Command, names []string) error {
		for _, s := range configs {
			name, value, ok := strings.Cut(s, "=")
			if !ok || name == "" {
				return clikit.Usagef("invalid value %q for --config: must be key=value", s)
			}
			spec.Configs[name] = value
		}
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			created, err := client.CreateTopics(ctx, spec, names...)
			return a.Print(created, err, func() error {
				for _, t := range created {
					a.Printlnf("created topic %s: %s, %s", t.Topic, clikit.Count(t.NumPartitions, "partition"), clikit.Count(t.ReplicationFactor, "replica"))
				}
				return nil
			})
		})
	}
	return c
}

func alterCommand(a *clikit.App) *cobra.Command {
	var change admin.TopicChange
	var flags config.ChangeFlags
	c := &cobra.Command{
		Use: "alter TOPIC...", Short: "Change the configs of topics or add partitions", Args: cobra.MinimumNArgs(1),
		Example: "  moldau topic alter orders --config retention.ms=86400000\n  moldau topic alter orders --partitions 12",
	}
	c.Flags().IntVarP(&change.Partitions, "partitions", "p", 0, "increase the number of partitions to this value")
	flags.Register(c)
	c.RunE = func(c *cobra.Command, names []string) (err error) {
		if change.Configs, err = flags.Parse(); err != nil {
			return err
		}
		if c.Flags().Changed("partitions") && change.Partitions < 1 {
			return clikit.Usagef("invalid value \"%d\" for --partitions: must be at least 1", change.Partitions)
		}
		if len(change.Configs) == 0 && change.Partitions == 0 {
			return clikit.Usagef("nothing to change: use --config, --delete, --append, --subtract or --partitions")
		}
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			for _, name := range names {
				if err := config.CheckDeletions(ctx, a, client, admin.ConfigResource{Type: kmsg.ConfigResourceTypeTopic, Name: name}, change.Configs); err != nil {
					return err
				}
			}
			altered, err := client.AlterTopics(ctx, change, names...)
			return a.PrintNames("altered topic", altered, err)
		})
	}
	return c
}
