package tenant

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// Command returns the tenant command.
func Command(a *clikit.App) *cobra.Command {
	return clikit.Parent("tenant", "Manage tenants and topic policies",
		createCommand(a), updateCommand(a), deleteCommand(a), listCommand(a), describeCommand(a), usageCommand(a), policyCommand(a))
}

// oneName accepts exactly one tenant name. The empty name would select the cluster's policy.
func oneName(c *cobra.Command, args []string) error {
	if err := cobra.ExactArgs(1)(c, args); err != nil {
		return err
	}
	return anyNames(c, args)
}

func anyNames(_ *cobra.Command, args []string) error {
	if slices.Contains(args, "") {
		return clikit.Usagef("the tenant name is empty")
	}
	return nil
}

func createCommand(a *clikit.App) *cobra.Command {
	c := &cobra.Command{
		Use: "create NAME", Short: "Create a tenant and the ACLs of its members", Args: oneName,
		Long: `Create a tenant. It owns the topics, consumer groups, transactional IDs and schema
subjects whose names start with its prefix, and its members get all permissions on them.

The limits apply to the tenant as a whole, across all members and brokers. KB, MB, GB and
TB are powers of 1000; KiB, MiB, GiB and TiB are powers of 1024.`,
		Example: "  moldau tenant create payments --prefix payments. --member alice --max-partitions 500 --max-bytes 100GB --produce-rate 20MB",
	}
	prefix := c.Flags().String("prefix", "", "start of the names that the tenant owns (default: NAME and a dot)")
	members := c.Flags().StringArray("member", nil, "user who belongs to the tenant (repeatable)")
	addLimitFlags(c.Flags())
	addPolicyFlags(c.Flags())
	dryRun, expose := clikit.DryRunFlag(c), clikit.ExposeFlag(c)
	c.RunE = func(_ *cobra.Command, args []string) error {
		name := args[0]
		changes, err := changesOf(c.Flags())
		if err != nil {
			return err
		}
		if *prefix == "" {
			*prefix = name + "."
		}
		changes = append(changes, set(tenant.Prefix, *prefix), set(tenant.Members, principals(*members)))
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			switch _, err := client.DescribeTenants(ctx, name); {
			case err == nil:
				return fmt.Errorf("tenant %s already exists: use moldau tenant update to change it", name)
			case !errors.Is(err, admin.ErrNoSuchTenant):
				return err
			}
			if err := expose.Check(ctx, client, memberRules(*prefix, *members)); err != nil {
				return err
			}
			return change{a, client, name, *dryRun}.apply(ctx, "created", nil, changes)
		})
	}
	return c
}

// memberRules returns the ACLs that users get as members of a tenant with a prefix.
func memberRules(prefix string, users []string) []acl.Rule {
	members, _ := tenant.ParseMembers(principals(users)) // the cluster reports an invalid member
	return (&tenant.Tenant{Prefix: prefix, Members: members}).Rules()
}

func updateCommand(a *clikit.App) *cobra.Command {
	c := &cobra.Command{
		Use: "update NAME", Short: "Change a tenant's members, limits or topic policy", Args: oneName,
		Long:    "Change a tenant's members, limits or topic policy. The value 'none' removes a limit or a rule.",
		Example: "  moldau tenant update payments --add-member bob --max-bytes 200GB\n  moldau tenant update payments --produce-rate none --topic-retention ..30d",
	}
	added := c.Flags().StringArray("add-member", nil, "user to add to the tenant (repeatable)")
	removed := c.Flags().StringArray("remove-member", nil, "user to remove, together with the user's ACLs for the tenant (repeatable)")
	addLimitFlags(c.Flags())
	addPolicyFlags(c.Flags())
	dryRun, expose := clikit.DryRunFlag(c), clikit.ExposeFlag(c)
	c.RunE = func(_ *cobra.Command, args []string) error {
		changes, err := changesOf(c.Flags())
		if err != nil {
			return err
		}
		for _, edit := range []struct {
			op    kadm.IncrementalOp
			users []string
		}{{kadm.AppendConfig, *added}, {kadm.SubtractConfig, *removed}} {
			if list := principals(edit.users); list != "" {
				changes = append(changes, kadm.AlterConfig{Op: edit.op, Name: tenant.Members, Value: &list})
			}
		}
		if len(changes) == 0 {
			return clikit.Usagef("nothing to change: see moldau tenant update --help")
		}
		return withTenant(a, args[0], func(ctx context.Context, client *admin.Client, t admin.Tenant) error {
			for _, user := range *removed {
				if member := principals([]string{user}); !slices.Contains(t.Summary().Members, member) {
					return fmt.Errorf("%s is not a member of tenant %s", member, t.Name)
				}
			}
			if err := expose.Check(ctx, client, memberRules(t.Prefix, *added)); err != nil {
				return err
			}
			return change{a, client, t.Name, *dryRun}.apply(ctx, "updated", t.Properties, changes)
		})
	}
	return c
}

func deleteCommand(a *clikit.App) *cobra.Command {
	c := &cobra.Command{Use: "delete NAME", Short: "Delete a tenant and the ACLs of its members, but not its topics", Args: oneName}
	dryRun := clikit.DryRunFlag(c)
	c.RunE = func(_ *cobra.Command, args []string) error {
		return withTenant(a, args[0], func(ctx context.Context, client *admin.Client, t admin.Tenant) error {
			var changes []kadm.AlterConfig
			for _, key := range clikit.SortedKeys(t.Properties) {
				changes = append(changes, remove(key))
			}
			return change{a, client, t.Name, *dryRun}.apply(ctx, "deleted", t.Properties, changes)
		})
	}
	return c
}

func policyCommand(a *clikit.App) *cobra.Command {
	c := &cobra.Command{
		Use: "policy", Short: "Show or change the topic policy of the whole cluster", Args: cobra.NoArgs,
		Long: `Show or change the topic policy of the whole cluster. The value 'none' removes a rule.

The policy applies to all topics except the brokers' internal topics. A rule of a tenant
replaces the same rule of the cluster for that tenant's topics.`,
		Example: "  moldau tenant policy --topic-replication 3.. --topic-partitions ..100",
	}
	addPolicyFlags(c.Flags())
	dryRun := clikit.DryRunFlag(c)
	c.RunE = func(*cobra.Command, []string) error {
		changes, err := changesOf(c.Flags())
		if err != nil {
			return err
		}
		return withTenant(a, "", func(ctx context.Context, client *admin.Client, t admin.Tenant) error {
			if len(changes) > 0 {
				return change{a, client, "", *dryRun}.apply(ctx, "updated", t.Properties, changes)
			}
			return a.Print(t.Properties, nil, func() error { return a.Table([]string{"RULE", "ALLOWED"}, policyRows(t.Policy, "any")) })
		})
	}
	return c
}

func withTenant(a *clikit.App, name string, f func(context.Context, *admin.Client, admin.Tenant) error) error {
	return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
		found, err := client.DescribeTenants(ctx, name)
		if err != nil {
			return err
		}
		return f(ctx, client, found[0])
	})
}

// change is a change to one tenant, or to the cluster's policy if name is empty.
type change struct {
	app    *clikit.App
	client *admin.Client
	name   string
	dryRun bool
}

// apply sends the changes and reports the action. A dry run prints each change instead.
func (c change) apply(ctx context.Context, action string, before map[string]string, changes []kadm.AlterConfig) error {
	if err := c.client.AlterTenant(ctx, c.name, changes, c.dryRun); err != nil {
		return err
	}
	addsMembers := func(change kadm.AlterConfig) bool {
		return change.Name == tenant.Members && (change.Op == kadm.SetConfig || change.Op == kadm.AppendConfig) && *change.Value != ""
	}
	if slices.ContainsFunc(changes, addsMembers) {
		if _, err := c.client.ListACLs(ctx); errors.Is(err, kerr.SecurityDisabled) {
			fmt.Fprintln(c.app.Err, "warning: the cluster has no authorizer, so the limits apply but every client can use the tenant's topics: set authorizer.class.name")
		}
	}
	if c.dryRun {
		return c.preview(before, changes)
	}
	if c.name == "" {
		return c.app.PrintNames(action, []string{"the topic policy"}, nil)
	}
	return c.app.PrintNames(action, []string{c.name}, nil)
}

func (c change) preview(before map[string]string, changes []kadm.AlterConfig) error {
	lines := []string{}
	for _, change := range changes {
		old, exists := before[change.Name]
		switch {
		case change.Op == kadm.DeleteConfig && exists:
			lines = append(lines, fmt.Sprintf("would remove %s=%s", change.Name, old))
		case change.Op == kadm.AppendConfig:
			lines = append(lines, "would add the members "+*change.Value)
		case change.Op == kadm.SubtractConfig:
			lines = append(lines, "would remove the members "+*change.Value)
		case change.Op == kadm.SetConfig && exists:
			lines = append(lines, fmt.Sprintf("would change %s from %s to %s", change.Name, old, *change.Value))
		case change.Op == kadm.SetConfig:
			lines = append(lines, fmt.Sprintf("would set %s=%s", change.Name, *change.Value))
		}
	}
	return c.app.Print(lines, nil, func() error {
		for _, line := range lines {
			c.app.Printlnf("%s", clikit.Printable(line))
		}
		return nil
	})
}
