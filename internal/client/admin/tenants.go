package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/tenant"
)

var (
	// ErrNoSuchTenant matches the error for a tenant that does not exist.
	ErrNoSuchTenant = errors.New("the tenant does not exist")
	// ErrTenantsUnsupported is the error for a cluster that has no tenants as a feature.
	ErrTenantsUnsupported = errors.New("the cluster does not support tenants: they need a current version of Moldau on every node")
)

// Tenant is a tenant with its usage of the cluster.
type Tenant struct {
	*tenant.Tenant
	// Properties holds the properties that were set explicitly.
	Properties map[string]string
	Usage      TenantUsage
}

// TenantUsage is what a tenant uses of the whole cluster.
type TenantUsage struct {
	Topics      int64 `json:"topics"`
	Partitions  int64 `json:"partitions"`
	Bytes       int64 `json:"bytes"`
	Connections int64 `json:"connections"`
	ProduceRate int64 `json:"produceByteRate"`
	ConsumeRate int64 `json:"consumeByteRate"`
}

// TenantSummary is the JSON form of a tenant.
type TenantSummary struct {
	Name    string   `json:"name"`
	Prefix  string   `json:"prefix"`
	Members []string `json:"members"`
	// Limits holds the effective limits and Policy the rules of the topic policy, by property name.
	Limits map[string]int64  `json:"limits"`
	Policy map[string]string `json:"policy"`
	Usage  TenantUsage       `json:"usage"`
}

// Summary returns the JSON form of the tenant.
func (t Tenant) Summary() TenantSummary {
	s := TenantSummary{Name: t.Name, Prefix: t.Prefix, Members: []string{}, Limits: map[string]int64{}, Policy: maps.Clone(t.Properties), Usage: t.Usage}
	for _, member := range t.Members {
		s.Members = append(s.Members, member.String())
	}
	for key, limit := range t.Limits() {
		if *limit > 0 {
			s.Limits[key] = *limit
		}
	}
	maps.DeleteFunc(s.Policy, func(key, _ string) bool { return !strings.HasPrefix(key, "topic.") })
	return s
}

// ListTenants returns all tenants, sorted by name.
func (c *Client) ListTenants(ctx context.Context) ([]Tenant, error) {
	req := kmsg.NewPtrListConfigResourcesRequest()
	req.ResourceTypes = []int8{tenant.ResourceType}
	resp, err := req.RequestWith(ctx, c.raw)
	switch {
	case err != nil:
		return nil, RequestError(err, "")
	case resp.Version == 0 || resp.ErrorCode == kerr.UnsupportedVersion.Code:
		return nil, ErrTenantsUnsupported
	case resp.ErrorCode != 0:
		return nil, fmt.Errorf("list tenants: %w", codeError(resp.ErrorCode, nil))
	}
	var names []string
	for _, r := range resp.ConfigResources {
		if r.Name != "" {
			names = append(names, r.Name)
		}
	}
	slices.Sort(names)
	return c.describeTenants(ctx, names, true)
}

// DescribeTenants returns the named tenants. The empty name stands for the topic policy of the
// cluster.
func (c *Client) DescribeTenants(ctx context.Context, names ...string) ([]Tenant, error) {
	return c.describeTenants(ctx, names, false)
}

func (c *Client) describeTenants(ctx context.Context, names []string, skipMissing bool) (tenants []Tenant, err error) {
	if len(names) == 0 {
		return nil, nil
	}
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, name := range names {
		resource := kmsg.NewDescribeConfigsRequestResource()
		resource.ResourceType, resource.ResourceName = tenant.ResourceType, name
		req.Resources = append(req.Resources, resource)
	}
	resp, err := req.RequestWith(ctx, c.raw)
	if err != nil {
		return nil, RequestError(err, "")
	}
	for _, res := range resp.Resources {
		switch err := codeError(res.ErrorCode, res.ErrorMessage); {
		case errors.Is(err, kerr.ResourceNotFound) && skipMissing:
			continue
		case errors.Is(err, kerr.ResourceNotFound):
			return nil, detailf(ErrNoSuchTenant, "tenant %q does not exist", res.ResourceName)
		case errors.Is(err, kerr.InvalidRequest):
			return nil, ErrTenantsUnsupported
		case err != nil:
			return nil, fmt.Errorf("describe %s: %w", tenantResource(res.ResourceName), err)
		}
		t, err := parseTenant(&res)
		if err != nil {
			return nil, fmt.Errorf("describe %s: %w", tenantResource(res.ResourceName), err)
		}
		tenants = append(tenants, t)
	}
	return tenants, nil
}

func parseTenant(res *kmsg.DescribeConfigsResponseResource) (t Tenant, err error) {
	t.Properties = map[string]string{}
	u := &t.Usage
	usage := map[string]*int64{
		tenant.UsedTopics: &u.Topics, tenant.UsedPartitions: &u.Partitions, tenant.UsedBytes: &u.Bytes,
		tenant.UsedConnections: &u.Connections, tenant.UsedProduceRate: &u.ProduceRate, tenant.UsedConsumeRate: &u.ConsumeRate,
	}
	for _, config := range res.Configs {
		if field := usage[config.Name]; field != nil {
			if *field, err = strconv.ParseInt(orEmpty(config.Value), 10, 64); err != nil {
				return t, err
			}
		} else if !config.ReadOnly {
			t.Properties[config.Name] = orEmpty(config.Value)
		}
	}
	t.Tenant, err = tenant.Parse(res.ResourceName, t.Properties)
	return t, err
}

// AlterTenant applies changes to the properties of a tenant, or to the cluster's topic policy if
// name is empty. Setting a prefix creates the tenant, and deleting all properties deletes it. If
// validateOnly is true, the cluster checks the changes without applying them.
func (c *Client) AlterTenant(ctx context.Context, name string, changes []kadm.AlterConfig, validateOnly bool) error {
	req := alterConfigsRequest(ConfigResource{Type: tenant.ResourceType, Name: name}, changes)
	req.ValidateOnly = validateOnly
	resp, err := req.RequestWith(ctx, c.raw)
	if err != nil {
		return changeError(err)
	}
	for _, res := range resp.Resources {
		if err := codeError(res.ErrorCode, res.ErrorMessage); err != nil {
			return fmt.Errorf("alter %s: %w", tenantResource(name), err)
		}
	}
	return nil
}

func tenantResource(name string) string {
	if name == "" {
		return "the topic policy"
	}
	return "tenant " + name
}
