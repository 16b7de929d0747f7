package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
)

// ListACLs returns all ACLs, sorted by resource and then by principal.
func (c *Client) ListACLs(ctx context.Context) ([]acl.Rule, error) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	resp, err := req.RequestWith(ctx, c.raw)
	if err != nil {
		return nil, RequestError(err, "")
	}
	if err := codeError(resp.ErrorCode, resp.ErrorMessage); err != nil {
		return nil, err
	}
	var rules []acl.Rule
	for _, r := range resp.Resources {
		for _, e := range r.ACLs {
			rules = append(rules, acl.Rule{
				Resource: acl.ResourceType(r.ResourceType), Name: r.ResourceName, Pattern: acl.Pattern(r.ResourcePatternType),
				Principal: e.Principal, Host: e.Host, Operation: acl.Operation(e.Operation), Permission: acl.Permission(e.PermissionType),
			})
		}
	}
	slices.SortFunc(rules, func(x, y acl.Rule) int { return strings.Compare(sortKey(x), sortKey(y)) })
	return rules, nil
}

func sortKey(r acl.Rule) string {
	return fmt.Sprint(r.Resource, "\x00", r.Name, "\x00", r.Pattern, r.Principal, "\x00", r.Permission, r.Operation, r.Host)
}

// aclsMax is the maximum number of ACLs in one request.
const aclsMax = 500

// ACLBatches splits ACLs into the contents of requests. The ACLs with the given permission come first.
func ACLBatches(rules []acl.Rule, first acl.Permission) [][]acl.Rule {
	var early, late []acl.Rule
	for _, r := range rules {
		if r.Permission == first {
			early = append(early, r)
		} else {
			late = append(late, r)
		}
	}
	return slices.AppendSeq(slices.Collect(slices.Chunk(early, aclsMax)), slices.Chunk(late, aclsMax))
}

// CreateACLs creates ACLs. It returns the error of the first ACL that the cluster rejects. It creates
// the denying ACLs first, so that a failure never leaves more access than all ACLs together grant.
func (c *Client) CreateACLs(ctx context.Context, rules []acl.Rule) error {
	for _, batch := range ACLBatches(rules, acl.Deny) {
		if err := c.createACLs(ctx, batch); err != nil {
			return err
		}
	}
	return nil
}

func (c *Client) createACLs(ctx context.Context, rules []acl.Rule) error {
	req := kmsg.NewPtrCreateACLsRequest()
	for _, r := range rules {
		e := kmsg.NewCreateACLsRequestCreation()
		e.ResourceType, e.ResourceName, e.ResourcePatternType = kmsg.ACLResourceType(r.Resource), r.Name, kmsg.ACLResourcePatternType(r.Pattern)
		e.Principal, e.Host, e.Operation, e.PermissionType = r.Principal, r.Host, kmsg.ACLOperation(r.Operation), kmsg.ACLPermissionType(r.Permission)
		req.Creations = append(req.Creations, e)
	}
	resp, err := req.RequestWith(ctx, c.raw)
	if err != nil {
		return RequestError(err, "")
	}
	if len(resp.Results) != len(rules) {
		return fmt.Errorf("the response has %d results for %d ACLs", len(resp.Results), len(rules))
	}
	for i, res := range resp.Results {
		if err := codeError(res.ErrorCode, res.ErrorMessage); err != nil {
			return fmt.Errorf("%s: %w", rules[i], err)
		}
	}
	return nil
}

// DeleteACLs deletes the ACLs that match rules exactly, and returns their number. It deletes the
// denying ACLs last.
func (c *Client) DeleteACLs(ctx context.Context, rules []acl.Rule) (deleted int, err error) {
	for _, batch := range ACLBatches(rules, acl.Allow) {
		n, err := c.deleteACLs(ctx, batch)
		deleted += n
		if err != nil {
			return deleted, err
		}
	}
	return deleted, nil
}

func (c *Client) deleteACLs(ctx context.Context, rules []acl.Rule) (deleted int, err error) {
	req := kmsg.NewPtrDeleteACLsRequest()
	for _, r := range rules {
		e := kmsg.NewDeleteACLsRequestFilter()
		e.ResourceType, e.ResourceName, e.ResourcePatternType = kmsg.ACLResourceType(r.Resource), &r.Name, kmsg.ACLResourcePatternType(r.Pattern)
		e.Principal, e.Host, e.Operation, e.PermissionType = &r.Principal, &r.Host, kmsg.ACLOperation(r.Operation), kmsg.ACLPermissionType(r.Permission)
		req.Filters = append(req.Filters, e)
	}
	resp, err := req.RequestWith(ctx, c.raw)
	if err != nil {
		return 0, RequestError(err, "")
	}
	for _, res := range resp.Results {
		if err := codeError(res.ErrorCode, res.ErrorMessage); err != nil {
			return deleted, err
		}
		deleted += len(res.MatchingACLs)
	}
	return deleted, nil
}

// Authorizer returns an authorizer that makes the same decisions as the cluster.
// It combines the ACLs with one broker's super.users and
// allow.everyone.if.no.acl.found. If the caller may not describe broker configs,
// the authorizer has no super users.
func (c *Client) Authorizer(ctx context.Context, rules []acl.Rule) (*acl.Authorizer, error) {
	authorizer := &acl.Authorizer{Rules: acl.Compile(rules)}
	brokers, err := c.BrokerIDs(ctx)
	if err != nil {
		return nil, err
	}
	if len(brokers) == 0 {
		return authorizer, nil
	}
	configs, err := c.brokerConfigs(ctx, brokers[0])
	if err != nil {
		return nil, err
	}
	authorizer.AllowUnspoken = configs["allow.everyone.if.no.acl.found"] == "true"
	for s := range strings.SplitSeq(configs["super.users"], ";") {
		if p, ok := acl.ParsePrincipal(strings.TrimSpace(s)); ok {
			authorizer.SuperUsers = append(authorizer.SuperUsers, p)
		}
	}
	return authorizer, nil
}

// MayAllowWithoutACL reports whether the cluster may allow all access to resources without ACLs. It
// returns false only if all brokers show that allow.everyone.if.no.acl.found is false.
func (c *Client) MayAllowWithoutACL(ctx context.Context) (bool, error) {
	return c.anyBroker(ctx, func(id int32) (bool, error) {
		configs, err := c.brokerConfigs(ctx, id)
		return !strings.EqualFold(configs["allow.everyone.if.no.acl.found"], "false"), err
	})
}
