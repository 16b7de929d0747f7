package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/internal/errorresponse"
	"github.com/moldau/moldau/broker/request/server"
)

// Without an authorizer, the ACL requests (keys 29 to 31) return SECURITY_DISABLED, as in Kafka.

// noAuthorizer is the message for SECURITY_DISABLED. Kafka's message varies by request.
const noAuthorizer = "No Authorizer is configured."

// describeACLs handles DescribeAcls (key 29) from this node's metadata.
func (h *Handler) describeACLs(_ *server.Request, r *kmsg.DescribeACLsRequest) kmsg.Response {
	return describeACLs(h.cfg.Access, h.cfg.Manager.Image(), r)
}

func describeACLs(a *access.Access, img *metaimage.Image, r *kmsg.DescribeACLsRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeACLsResponse()
	if !a.Enabled() {
		resp.ErrorCode, resp.ErrorMessage = int16(kafka.ErrSecurityDisabled), ptr(noAuthorizer)
		return resp
	}
	f := acl.Filter{
		Resource: acl.ResourceType(r.ResourceType), Name: r.ResourceName, Pattern: acl.Pattern(r.ResourcePatternType),
		Principal: r.Principal, Host: r.Host, Operation: acl.Operation(r.Operation), Permission: acl.Permission(r.PermissionType),
	}
	if text := f.Check(); text != "" {
		resp.ErrorCode, resp.ErrorMessage = int16(kafka.ErrInvalidRequest), ptr(text)
		return resp
	}
	type resource struct {
		kind    acl.ResourceType
		name    string
		pattern acl.Pattern
	}
	at := map[resource]int{}
	for _, rule := range img.Rules() {
		if !f.Matches(&rule) {
			continue
		}
		key := resource{rule.Resource, rule.Name, rule.Pattern}
		i, ok := at[key]
		if !ok {
			i = len(resp.Resources)
			at[key] = i
			out := kmsg.NewDescribeACLsResponseResource()
			out.ResourceType, out.ResourceName, out.ResourcePatternType = kmsg.ACLResourceType(rule.Resource), rule.Name, kmsg.ACLResourcePatternType(rule.Pattern)
			resp.Resources = append(resp.Resources, out)
		}
		e := kmsg.NewDescribeACLsResponseResourceACL()
		e.Principal, e.Host = rule.Principal, rule.Host
		e.Operation, e.PermissionType = kmsg.ACLOperation(rule.Operation), kmsg.ACLPermissionType(rule.Permission)
		resp.Resources[i].ACLs = append(resp.Resources[i].ACLs, e)
	}
	return resp
}

// alterACLs handles CreateAcls and DeleteAcls (keys 30 and 31).
func (h *Handler) alterACLs(req *server.Request, r kmsg.Request) kmsg.Response {
	if !h.cfg.Access.Enabled() {
		return errorresponse.New(r, kafka.ErrSecurityDisabled, noAuthorizer)
	}
	return h.forwardFor(req, r)
}
