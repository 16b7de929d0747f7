package group

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/admin/groupinfo"
	"github.com/moldau/moldau/internal/client/clikit"
)

// Command returns the group command.
func Command(a *clikit.App) *cobra.Command {
	return clikit.Parent("group", "List, describe and delete consumer groups, and reset their offsets",
		listCommand(a), describeCommand(a), resetCommand(a), deleteCommand(a))
}

func listCommand(a *clikit.App) *cobra.Command {
	var only string
	c := &cobra.Command{Use: "list", Short: "List consumer groups", Args: cobra.NoArgs}
	c.Flags().StringVar(&only, "type", "", "list only groups of this type: classic, consumer, share or streams")
	c.RunE = func(*cobra.Command, []string) error {
		only = strings.ToLower(strings.TrimSpace(only))
		if !slices.Contains([]string{"", groupinfo.Classic, groupinfo.Consumer, groupinfo.Share, groupinfo.Streams}, only) {
			return clikit.Usagef("invalid value %q for --type: must be classic, consumer, share or streams", only)
		}
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			groups, err := client.ListGroups(ctx)
			groups = slices.DeleteFunc(groups, func(g admin.GroupSummary) bool { return only != "" && g.Type != only })
			return a.Print(groups, err, func() error { return printList(a, groups) })
		})
	}
	return c
}

// printList prints a table of groups. The table has a TYPE column unless all groups are classic.
func printList(a *clikit.App, groups []admin.GroupSummary) error {
	headings := []string{"GROUP", "PROTOCOL TYPE", "STATE", "COORDINATOR"}
	if slices.ContainsFunc(groups, func(g admin.GroupSummary) bool { return g.Type != groupinfo.Classic }) {
		headings = append(headings, "TYPE")
	}
	var rows [][]string
	for _, g := range groups {
		rows = append(rows, []string{g.Group, g.ProtocolType, g.State, clikit.Itoa(g.Coordinator), g.Type}[:len(headings)])
	}
	return a.Table(headings, rows)
}

func describeCommand(a *clikit.App) *cobra.Command {
	var members, waiting bool
	c := &cobra.Command{
		Use: "describe GROUP...", Short: "Show the members, committed offsets and lag of consumer groups", Args: cobra.MinimumNArgs(1),
		RunE: func(_ *cobra.Command, names []string) error {
			if members && waiting {
				return clikit.Usagef("--waiting cannot be used with --members")
			}
			a.Needs(acl.Describe, acl.Group, names...)
			return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
				groups, err := client.DescribeGroups(ctx, names...)
				return a.Print(groups, err, func() error {
					if members {
						return printMembers(a, groups)
					}
					if waiting {
						return printWaiting(a, groups)
					}
					return printGroups(a, groups)
				})
			})
		},
	}
	c.Flags().BoolVar(&members, "members", false, "show the members instead of the partitions")
	c.Flags().BoolVar(&waiting, "waiting", false, "show the records that block their keys in an ordered share group")
	return c
}

// printSummary prints the first line of the description of groups[i].
func printSummary(a *clikit.App, groups []admin.Group, i int) {
	if i > 0 {
		a.Printlnf("")
	}
	g, typed := groups[i], ""
	if g.Epoch != nil {
		typed = "  type " + g.Type + "  epoch " + clikit.Itoa(*g.Epoch)
	}
	a.Printlnf("group %s  state %s  protocol %s  coordinator %d  members %d  lag %s%s",
		g.Group, g.State, cmp.Or(g.Protocol, "-"), g.Coordinator, len(g.Members), cmp.Or(optional(g.Lag), "-"), typed)
}

func printMembers(a *clikit.App, groups []admin.Group) error {
	for i, g := range groups {
		printSummary(a, groups, i)
		if len(g.Members) > 0 && g.Members[0].Tasks != nil {
			if err := printTasks(a, g.Members); err != nil {
				return err
			}
			continue
		}
		var rows [][]string
		for _, m := range g.Members {
			instance, target := "", ""
			if m.InstanceID != nil {
				instance = *m.InstanceID
			}
			if m.TargetPartitions != nil {
				target = clikit.Itoa(*m.TargetPartitions)
			}
			rows = append(rows, []string{m.MemberID, instance, m.ClientID, m.ClientHost, cmp.Or(m.Protocol, g.Type), clikit.Itoa(m.Partitions), target})
		}
		if len(rows) == 0 {
			continue
		}
		if err := a.Table([]string{"MEMBER-ID", "INSTANCE-ID", "CLIENT-ID", "HOST", "PROTOCOL", "PARTITIONS", "TARGET-PARTITIONS"}, rows); err != nil {
			return err
		}
	}
	return nil
}

// printTasks prints the members of a streams group.
func printTasks(a *clikit.App, members []admin.Member) error {
	var rows [][]string
	for _, m := range members {
		t := m.Tasks
		rows = append(rows, []string{m.MemberID, t.Process, m.ClientID, m.ClientHost, t.Endpoint, strings.Join(t.Active, ","), strings.Join(t.Standby, ","), strings.Join(t.Warmup, ",")})
	}
	return a.Table([]string{"MEMBER-ID", "PROCESS-ID", "CLIENT-ID", "HOST", "ENDPOINT", "ACTIVE-TASKS", "STANDBY-TASKS", "WARMUP-TASKS"}, rows)
}

func printGroups(a *clikit.App, groups []admin.Group) error {
	for i, g := range groups {
		printSummary(a, groups, i)
		var rows [][]string
		for _, o := range g.Offsets {
			rows = append(rows, []string{o.Topic, clikit.Itoa(o.Partition), optional(o.CommittedOffset), optional(o.LogEndOffset), optional(o.Lag), o.MemberID, o.ClientID})
		}
		if len(rows) == 0 {
			continue
		}
		if err := a.Table([]string{"TOPIC", "PARTITION", "CURRENT-OFFSET", "LOG-END-OFFSET", "LAG", "MEMBER-ID", "CLIENT-ID"}, rows); err != nil {
			return err
		}
	}
	return nil
}

// optional formats *n, or returns "" if n is nil.
func optional(n *int64) string {
	if n == nil {
		return ""
	}
	return clikit.Itoa(*n)
}

func deleteCommand(a *clikit.App) *cobra.Command {
	var ifExists bool
	c := &cobra.Command{Use: "delete GROUP...", Short: "Delete inactive consumer groups and their offsets", Args: cobra.MinimumNArgs(1)}
	c.Flags().BoolVar(&ifExists, "if-exists", false, "do not fail if a group does not exist")
	dryRun := clikit.DryRunFlag(c)
	c.RunE = func(_ *cobra.Command, names []string) error {
		a.Needs(acl.Delete, acl.Group, names...)
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			action := "deleted group"
			if *dryRun {
				action = "would delete group"
			}
			deleted, err := client.DeleteGroups(ctx, admin.DeleteGroupsOptions{IfExists: ifExists, DryRun: *dryRun}, names...)
			return hintMembers(a.PrintNames(action, deleted, err))
		})
	}
	return c
}

func hintMembers(err error) error {
	return clikit.Hint(err, admin.ErrGroupNotEmpty, "'moldau group describe' lists them")
}
