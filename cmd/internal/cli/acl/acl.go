package acl

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/security/rulecheck"
)

// Command returns the acl command.
func Command(a *clikit.App) *cobra.Command {
	return clikit.Parent("acl", "Manage and check ACLs", addCommand(a), listCommand(a), removeCommand(a), checkCommand(a))
}

func addCommand(a *clikit.App) *cobra.Command {
	var f ruleFlags
	c := &cobra.Command{
		Use: "add", Short: "Add ACLs that allow or deny operations", Args: cobra.NoArgs,
		Example: "  moldau acl add --allow alice --operation read,write --topic orders. --prefixed\n  moldau acl add --allow billing --consumer --topic orders --group billing\n  moldau acl add --deny bob --operation all --topic payroll",
	}
	f.register(c)
	dryRun, expose := clikit.DryRunFlag(c), clikit.ExposeFlag(c)
	c.RunE = func(*cobra.Command, []string) error {
		a.Needs(acl.Alter, acl.Cluster, "")
		rules, err := f.rules()
		if err != nil {
			return err
		}
		for _, host := range f.hosts {
			if _, err := netip.ParsePrefix(host); err != nil && host != acl.Everything && !acl.IsAddress(host) {
				return clikit.Usagef("invalid value %q for --host: must be an IP address, a range such as 10.0.0.0/24, or '*'; ACLs do not match host names", host)
			}
		}
		if err := rulecheck.ACLs(rules); err != nil {
			return clikit.Usagef("%v", err)
		}
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			if err := expose.Check(ctx, client, rules); err != nil {
				return err
			}
			if err := client.CheckDenials(ctx, rules); err != nil {
				return err
			}
			if err := warnUnassignedGroups(ctx, a, client, rules); err != nil {
				return err
			}
			if *dryRun {
				_, err := preview(ctx, a, client, rules, "already exists", "would add")
				return err
			}
			if err := client.CreateACLs(ctx, rules); err != nil {
				return err
			}
			for _, r := range rules {
				a.Printlnf("%s", r)
			}
			return nil
		})
	}
	return c
}

// warnUnassignedGroups warns about ACLs for groups that no client of the brokers can have.
func warnUnassignedGroups(ctx context.Context, a *clikit.App, client *admin.Client, rules []acl.Rule) error {
	if !slices.ContainsFunc(rules, acl.Rule.ForGroup) {
		return nil
	}
	warning, err := client.GroupsWarning(ctx)
	if warning != "" {
		fmt.Fprintln(a.Err, "warning:", warning)
	}
	return err
}

// preview prints each rule with a label that depends on whether the cluster has
// the rule. It returns the number of rules that exist.
func preview(ctx context.Context, a *clikit.App, client *admin.Client, rules []acl.Rule, ifExists, ifMissing string) (existing int, err error) {
	all, err := client.ListACLs(ctx)
	if err != nil {
		return 0, err
	}
	for _, r := range rules {
		label := ifMissing
		if slices.Contains(all, r) {
			label = ifExists
			existing++
		}
		a.Printlnf("%s: %s", label, r)
	}
	return existing, nil
}

// ruleJSON is the JSON form of an ACL, with Kafka's field names.
type ruleJSON struct {
	Resource   string `json:"resourceType"`
	Name       string `json:"resourceName"`
	Pattern    string `json:"patternType"`
	Principal  string `json:"principal"`
	Host       string `json:"host"`
	Operation  string `json:"operation"`
	Permission string `json:"permissionType"`
}

func newRuleJSON(r acl.Rule) *ruleJSON {
	return &ruleJSON{r.Resource.String(), r.Name, r.Pattern.String(), r.Principal, r.Host, r.Operation.String(), r.Permission.String()}
}

func listCommand(a *clikit.App) *cobra.Command {
	var f ruleFlags
	c := &cobra.Command{Use: "list", Short: "List all ACLs, or the ACLs that apply to specific resources", Args: cobra.NoArgs}
	f.registerResources(c)
	c.RunE = func(*cobra.Command, []string) error {
		a.Needs(acl.Describe, acl.Cluster, "")
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			rules, err := client.ListACLs(ctx)
			selected := f.resources()
			list, rows := []*ruleJSON{}, [][]string{}
			for _, r := range rules {
				matches := func(o resource) bool {
					filter := acl.Filter{Resource: o.kind, Name: &o.name, Pattern: acl.Match, Operation: acl.AnyOperation, Permission: acl.AnyPermission}
					return filter.Matches(&r)
				}
				if len(selected) == 0 || slices.ContainsFunc(selected, matches) {
					l := newRuleJSON(r)
					list = append(list, l)
					rows = append(rows, []string{l.Permission, l.Principal, l.Operation, l.Resource, l.Name, l.Pattern, l.Host})
				}
			}
			return a.Print(list, err, func() error {
				return a.Table([]string{"PERMISSION", "PRINCIPAL", "OPERATION", "RESOURCE", "NAME", "PATTERN", "HOST"}, rows)
			})
		})
	}
	return c
}

// errNoMatch is returned by a removal that matches no ACL.
var errNoMatch = errors.New("no matching ACL exists: 'moldau acl list' shows all ACLs")

func removeCommand(a *clikit.App) *cobra.Command {
	var f ruleFlags
	c := &cobra.Command{
		Use: "remove", Short: "Remove ACLs", Args: cobra.NoArgs,
		Long:    "Remove ACLs. Pass the same flags that were used to add them.",
		Example: "  moldau acl remove --allow alice --operation write --topic orders. --prefixed",
	}
	f.register(c)
	dryRun := clikit.DryRunFlag(c)
	c.RunE = func(*cobra.Command, []string) error {
		a.Needs(acl.Alter, acl.Cluster, "")
		rules, err := f.rules()
		if err != nil {
			return err
		}
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) (err error) {
			if err := client.CheckNotOfTenant(ctx, rules); err != nil {
				return err
			}
			matched := 0
			if *dryRun {
				matched, err = preview(ctx, a, client, rules, "would remove", "does not exist")
			} else {
				matched, err = client.DeleteACLs(ctx, rules)
			}
			switch {
			case err != nil:
				return err
			case matched == 0:
				return errNoMatch
			case !*dryRun:
				a.Printlnf("removed %d of %d ACLs", matched, len(rules))
			}
			return nil
		})
	}
	return c
}

// decisionJSON is the JSON form of an authorization decision.
type decisionJSON struct {
	Allowed bool      `json:"allowed"`
	Reason  string    `json:"reason"`
	Rule    *ruleJSON `json:"rule"`
	Notes   []string  `json:"notes,omitempty"`
}

func checkCommand(a *clikit.App) *cobra.Command {
	var f ruleFlags
	var user, host string
	var groups []string
	c := &cobra.Command{
		Use: "check", Short: "Check whether a user is authorized, and show the deciding ACL", Args: cobra.NoArgs,
		Long: `Check whether a user is authorized for an operation, and show the ACL that decides.

In this command, --user selects the user to check. To authenticate, use MOLDAU_USER or
--command-config.

The groups of a user are in its OAuth token, so list them with --member-of.`,
		Example: "  moldau acl check --user alice --operation read --topic orders\n  moldau acl check --user alice --member-of ops --member-of temps --operation read --topic orders",
	}
	f.registerResources(c)
	c.Flags().StringVar(&user, "user", "", "user to check")
	c.Flags().StringArrayVar(&groups, "member-of", nil, "user group to which the user belongs (repeatable)")
	c.Flags().StringVar(&host, "from", "127.0.0.1", "IP address from which the user connects")
	c.Flags().StringSliceVar(&f.operations, "operation", nil, "operation to check, such as read or write")
	c.RunE = func(*cobra.Command, []string) error {
		a.Needs(acl.Describe, acl.Cluster, "")
		operations, err := f.parseOperations()
		resources := f.resources()
		switch {
		case err != nil:
			return err
		case user == "" || len(operations) != 1 || len(resources) != 1:
			return clikit.Usagef("--user, one --operation, and one of --topic, --group, --transactional-id and --cluster are required")
		case !acl.IsAddress(host):
			return clikit.Usagef("invalid value %q for --from: must be an IP address", host)
		}
		warnPrincipalTypes(a, user)
		who, err := admin.ParseCaller(user, host, groups)
		if err != nil {
			return clikit.Usagef("invalid value for --member-of: %v", err)
		}
		for _, name := range groups {
			if strings.Contains(name, ",") && !strings.Contains(name, "=") { // not a distinguished name
				fmt.Fprintf(a.Err, "warning: %q is checked as one group; repeat --member-of for several groups\n", name)
			}
		}
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			d, err := client.CheckAccess(ctx, who, operations[0], resources[0].kind, resources[0].name)
			if err != nil {
				return err
			}
			out := decisionJSON{Allowed: d.Allowed, Reason: explain(d), Notes: d.Notes}
			if d.Rule != nil {
				out.Rule = newRuleJSON(*d.Rule)
			}
			return a.Print(out, nil, func() error {
				result := "denied"
				if d.Allowed {
					result = "allowed"
				}
				a.Printlnf("%s: %s", result, out.Reason)
				for _, note := range out.Notes {
					a.Printlnf("note: %s", note)
				}
				return nil
			})
		})
	}
	return c
}

// explain returns the reason for a decision.
func explain(d admin.AccessCheck) string {
	switch d.Reason {
	case acl.SuperUser:
		if d.SuperUser.Type == acl.GroupType {
			return d.SuperUser.String() + " is in super.users"
		}
		return "the user is in super.users"
	case acl.Unspoken:
		return "the resource has no ACLs, and allow.everyone.if.no.acl.found is true"
	case acl.NotAllowed:
		return "no ACL allows the operation"
	}
	return d.Rule.String()
}
