package topic

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/cmd/internal/cli/config"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
)

// Command returns the topic command.
func Command(a *clikit.App) *cobra.Command {
	return clikit.Parent("topic", "Create, list, describe, alter and delete topics",
		createCommand(a), listCommand(a), describeCommand(a), deleteCommand(a), purgeCommand(a), redriveCommand(a),
		alterCommand(a), electCommand(a), reassignCommand(a), storageCommand(a), verifyCommand(a))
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
		Use: "describe TOPIC...", Short: "Show the partitions, leaders, replicas, offsets, sizes and configs of topics", Args: cobra.MinimumNArgs(1),
		Long: `Show the partitions, leaders, replicas, offsets, sizes and configs of topics.

RECORDS is the end offset minus the start offset, so it includes transaction markers and
compacted records. SIZE is the size on the leader's disk, and requires Describe on the cluster.`,
		RunE: func(_ *cobra.Command, names []string) error {
			a.Needs(acl.Describe, acl.Topic, names...)
			return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
				topics, err := client.DescribeTopics(ctx, names...)
				client.AddContents(ctx, topics)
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
			a.Printlnf("  %s=%s", name, config.Display(a, name, t.Configs[name]))
		}
		var rows [][]string
		for _, p := range t.Partitions {
			leader := "none"
			if p.Leader >= 0 {
				leader = clikit.Itoa(p.Leader)
			}
			var start, end, records, size string
			if p.EndOffset != nil {
				start, end, records = clikit.Itoa(*p.StartOffset), clikit.Itoa(*p.EndOffset), clikit.Itoa(*p.EndOffset-*p.StartOffset)
			}
			if p.LocalBytes != nil {
				size = clikit.FormatSize(*p.LocalBytes)
			}
			rows = append(rows, []string{
				clikit.Itoa(p.Partition), leader, clikit.Itoa(p.LeaderEpoch),
				admin.JoinIDs(p.Replicas), admin.JoinIDs(p.ISR), admin.JoinIDs(p.ELR), admin.JoinIDs(p.OfflineReplicas), start, end, records, size,
			})
		}
		if err := a.Table([]string{"PARTITION", "LEADER", "EPOCH", "REPLICAS", "ISR", "ELR", "OFFLINE", "START", "END", "RECORDS", "SIZE"}, rows); err != nil {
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
	c.Flags().StringArrayVarP(&configs, "config", "c", nil, "topic config, as key=value; durations and sizes can have units, as in 7d or 10GiB (repeatable)")
	c.Flags().BoolVar(&spec.IfNotExists, "if-not-exists", false, "do not fail if a topic already exists")
	c.RunE = func(_ *cobra.Command, names []string) error {
		a.Needs(acl.Create, acl.Topic, names...)
		for _, s := range configs {
			name, value, ok := strings.Cut(s, "=")
			if !ok || name == "" {
				return clikit.Usagef("invalid value %q for --config: must be key=value", s)
			}
			value, err := config.Plain(name, value)
			if err != nil {
				return err
			}
			spec.Configs[name] = value
		}
		config.WarnOfMissingUnit(a, configs)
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
		Long: `Change the configs of topics or add partitions.

If a change would delete records, the command counts them. In a terminal, it then asks
for a confirmation. Otherwise it prints a warning and applies the change.`,
		Example: "  moldau topic alter orders --config retention.ms=7d\n  moldau topic alter orders --config retention.bytes=10GiB --dry-run\n  moldau topic alter orders --partitions 12",
	}
	c.Flags().IntVarP(&change.Partitions, "partitions", "p", 0, "increase the number of partitions to this value")
	flags.Register(c)
	dryRun := clikit.DryRunFlag(c)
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
		if len(change.Configs) > 0 {
			a.Needs(acl.AlterConfigs, acl.Topic, names...)
		}
		if change.Partitions > 0 {
			a.Needs(acl.Alter, acl.Topic, names...)
		}
		var resources []admin.ConfigResource
		for _, name := range names {
			resources = append(resources, admin.TopicResource(name))
		}
		change.DryRun = *dryRun
		if !change.DryRun {
			if err := flags.ConfirmLosses(a, change.Configs, resources...); err != nil {
				return err
			}
		}
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			for _, r := range resources {
				if err := config.CheckDeletions(ctx, a, client, r, change.Configs); err != nil {
					return err
				}
			}
			altered, err := client.AlterTopics(ctx, change, names...)
			if change.DryRun {
				return previewAlter(ctx, a, client, change, altered, err)
			}
			return a.PrintNames("altered topic", altered, err)
		})
	}
	return c
}

// previewAlter prints the result of a dry run, whose error is err, with the records that would be deleted.
func previewAlter(ctx context.Context, a *clikit.App, client *admin.Client, change admin.TopicChange, valid []string, err error) error {
	type preview struct {
		Topic  string       `json:"topic"`
		Losses []admin.Loss `json:"losses"`
	}
	previews := []preview{}
	for _, name := range valid {
		previews = append(previews, preview{name, client.Losses(ctx, admin.TopicResource(name), change.Configs, time.Now())})
	}
	return a.Print(previews, err, func() error {
		for _, p := range previews {
			for _, loss := range p.Losses {
				a.Printlnf("would alter %s", clikit.Printable(loss.String()))
			}
			if len(p.Losses) == 0 {
				a.Printlnf("would alter topic %s: no records would be deleted now", p.Topic)
			}
		}
		return nil
	})
}
