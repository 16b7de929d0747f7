package admin

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/security/rulecheck"
)

// Quota holds the client quotas of one entity, in the order of the response.
type Quota struct {
	Entity kadm.ClientQuotaEntity // a component with a nil name is the default entity
	Values kadm.ClientQuotaValues
}

// ListQuotas returns all client quotas.
func (c *Client) ListQuotas(ctx context.Context) ([]Quota, error) {
	return c.describeQuotas(ctx, kmsg.NewPtrDescribeClientQuotasRequest())
}

// DescribeQuota returns the quotas that are set for exactly this entity, by key.
func (c *Client) DescribeQuota(ctx context.Context, entity kadm.ClientQuotaEntity) (map[string]float64, error) {
	req := kmsg.NewPtrDescribeClientQuotasRequest()
	req.Strict = true
	for _, part := range entity {
		component := kmsg.NewDescribeClientQuotasRequestComponent()
		component.EntityType, component.Match, component.MatchType = part.Type, part.Name, kmsg.QuotasMatchTypeExact
		if part.Name == nil {
			component.MatchType = kmsg.QuotasMatchTypeDefault
		}
		req.Components = append(req.Components, component)
	}
	quotas, err := c.describeQuotas(ctx, req)
	if err != nil {
		return nil, err
	}
	values := map[string]float64{}
	for _, q := range quotas {
		for _, v := range q.Values {
			values[v.Key] = v.Value
		}
	}
	return values, nil
}

func (c *Client) describeQuotas(ctx context.Context, req *kmsg.DescribeClientQuotasRequest) ([]Quota, error) {
	resp, err := req.RequestWith(ctx, c.raw)
	if err != nil {
		return nil, RequestError(err, "")
	}
	if err := codeError(resp.ErrorCode, resp.ErrorMessage); err != nil {
		return nil, err
	}
	var quotas []Quota
	for _, e := range resp.Entries {
		var q Quota
		for _, part := range e.Entity {
			q.Entity = append(q.Entity, kadm.ClientQuotaEntityComponent{Type: part.Type, Name: part.Name})
		}
		for _, v := range e.Values {
			q.Values = append(q.Values, kadm.ClientQuotaValue{Key: v.Key, Value: v.Value})
		}
		quotas = append(quotas, q)
	}
	return quotas, nil
}

// AlterQuota sets and removes quotas of one entity. If validateOnly is true, the
// cluster checks the change without applying it.
func (c *Client) AlterQuota(ctx context.Context, change kadm.AlterClientQuotaEntry, validateOnly bool) error {
	entry := kmsg.NewAlterClientQuotasRequestEntry()
	for _, part := range change.Entity {
		component := kmsg.NewAlterClientQuotasRequestEntryEntity()
		component.Type, component.Name = part.Type, part.Name
		entry.Entity = append(entry.Entity, component)
	}
	for _, o := range change.Ops {
		op := kmsg.NewAlterClientQuotasRequestEntryOp()
		op.Key, op.Value, op.Remove = o.Key, o.Value, o.Remove
		entry.Ops = append(entry.Ops, op)
	}
	req := kmsg.NewPtrAlterClientQuotasRequest()
	req.Entries, req.ValidateOnly = append(req.Entries, entry), validateOnly
	resp, err := req.RequestWith(ctx, c.raw)
	if err != nil {
		return RequestError(err, "")
	}
	for _, e := range resp.Entries {
		if err := codeError(e.ErrorCode, e.ErrorMessage); err != nil {
			return err
		}
	}
	return nil
}

// CheckQuotaNames returns an error if a change sets a quota that would limit nobody. It accepts any removal.
func CheckQuotaNames(change kadm.AlterClientQuotaEntry) error {
	if !slices.ContainsFunc(change.Ops, func(op kadm.AlterClientQuotaOp) bool { return !op.Remove }) {
		return nil
	}
	for _, part := range change.Entity {
		if part.Name == nil {
			continue
		}
		err := rulecheck.QuotaName(part.Type, *part.Name)
		if err != nil {
			return err
		}
	}
	return nil
}
