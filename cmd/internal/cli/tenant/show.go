package tenant

import (
	"cmp"
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// printTenants prints one row for each named tenant, or for all tenants if names is empty.
func printTenants(a *clikit.App, names, headings []string, row func(admin.Tenant) []string) error {
	return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
		tenants, err := client.DescribeTenants(ctx, names...)
		if len(names) == 0 {
			tenants, err = client.ListTenants(ctx)
		}
		summaries, rows := []admin.TenantSummary{}, [][]string{}
		for _, t := range tenants {
			summaries, rows = append(summaries, t.Summary()), append(rows, row(t))
		}
		return a.Print(summaries, err, func() error { return a.Table(headings, rows) })
	})
}

func listCommand(a *clikit.App) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the tenants and their members", Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			return printTenants(a, nil, []string{"TENANT", "PREFIX", "MEMBERS"}, func(t admin.Tenant) []string {
				return []string{t.Name, t.Prefix, membersText(t)}
			})
		},
	}
}

func membersText(t admin.Tenant) string {
	return cmp.Or(strings.Join(t.Summary().Members, tenant.MemberSeparator+" "), none)
}

func usageCommand(a *clikit.App) *cobra.Command {
	headings := []string{"TENANT", "TOPICS", "PARTITIONS", "STORAGE", "PRODUCE", "CONSUME", "CONNECTIONS"}
	return &cobra.Command{
		Use: "usage [NAME...]", Short: "Show what tenants use, with their limits", Args: anyNames,
		RunE: func(_ *cobra.Command, names []string) error { return printTenants(a, names, headings, usageRow) },
	}
}

func usageRow(t admin.Tenant) []string {
	of := func(u unit, used, limit int64) string {
		if limit == 0 {
			return u.format(used)
		}
		return u.format(used) + " of " + u.format(limit)
	}
	u := t.Usage
	storage := of(size, u.Bytes, t.MaxBytes)
	if t.MaxBytes > 0 && u.Bytes >= t.MaxBytes {
		storage += " (full)"
	}
	return []string{
		t.Name, count.format(u.Topics), of(count, u.Partitions, t.MaxPartitions), storage,
		of(byteRate, u.ProduceRate, t.ProduceRate), of(byteRate, u.ConsumeRate, t.ConsumeRate), of(count, u.Connections, t.MaxConnections),
	}
}

func describeCommand(a *clikit.App) *cobra.Command {
	return &cobra.Command{
		Use: "describe NAME", Short: "Show a tenant's members, limits and topic policy", Args: oneName,
		RunE: func(_ *cobra.Command, args []string) error {
			return withTenant(a, args[0], func(_ context.Context, _ *admin.Client, t admin.Tenant) error {
				rows := [][]string{{"prefix", t.Prefix}, {"members", membersText(t)}}
				for _, l := range limits {
					value := none
					if n := *t.Limits()[l.key]; n > 0 {
						value = l.unit.format(n)
					}
					rows = append(rows, []string{l.flag, value})
				}
				rows = append(rows, policyRows(t.Policy, "as for the cluster")...)
				return a.Print(t.Summary(), nil, func() error { return a.Table([]string{"SETTING", "VALUE"}, rows) })
			})
		},
	}
}

// policyRows returns a row for each rule, with the text unset for a rule that the policy does not have.
func policyRows(p tenant.Policy, unset string) [][]string {
	rows := [][]string{{patternFlag, cmp.Or(p.Pattern, unset)}}
	for _, r := range rules {
		text := unset
		if allowed := r.of(p); allowed != (tenant.Range{}) {
			text = allowed.Format(r.unit.format)
		}
		rows = append(rows, []string{r.flag, text})
	}
	return rows
}
