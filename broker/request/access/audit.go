package access

import (
	"reflect"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/protocol/encryption"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// changed returns the topics, ACLs, users and quotas that a request changed, for requests that one
// cluster permission can authorize. It returns nil for other requests.
func changed(req kmsg.Request, resp kmsg.Response) (out []auditResource) {
	rule := func(r acl.Rule) { out = append(out, auditResource{kind: "RULE", name: r.String()}) }
	user := func(name string) { out = append(out, auditResource{of: acl.UserResource, name: name}) }
	topic := func(name string) { out = append(out, auditResource{of: acl.Topic, name: name}) }
	switch r := req.(type) {
	case *kmsg.CreateTopicsRequest:
		for _, t := range r.Topics {
			topic(t.Topic)
		}
	case *kmsg.DeleteTopicsRequest: // the request may contain only IDs
		gone, _ := resp.(*kmsg.DeleteTopicsResponse)
		for i := 0; gone != nil && i < len(gone.Topics); i++ {
			out = append(out, auditResource{of: acl.Topic, name: deref(gone.Topics[i].Topic), err: kafka.ErrorCode(gone.Topics[i].ErrorCode)})
		}
	case *kmsg.CreateACLsRequest:
		made, _ := resp.(*kmsg.CreateACLsResponse)
		for i, c := range r.Creations {
			rule(acl.Rule{
				Resource: acl.ResourceType(c.ResourceType), Name: c.ResourceName, Pattern: acl.Pattern(c.ResourcePatternType),
				Principal: c.Principal, Host: c.Host, Operation: acl.Operation(c.Operation), Permission: acl.Permission(c.PermissionType),
			})
			if made != nil && i < len(made.Results) {
				out[i].err = kafka.ErrorCode(made.Results[i].ErrorCode)
			}
		}
	case *kmsg.DeleteACLsRequest: // the request has filters, and the response has the ACLs
		gone, _ := resp.(*kmsg.DeleteACLsResponse)
		for i := 0; gone != nil && i < len(gone.Results); i++ {
			for _, c := range gone.Results[i].MatchingACLs {
				rule(acl.Rule{
					Resource: acl.ResourceType(c.ResourceType), Name: c.ResourceName, Pattern: acl.Pattern(c.ResourcePatternType),
					Principal: c.Principal, Host: c.Host, Operation: acl.Operation(c.Operation), Permission: acl.Permission(c.PermissionType),
				})
			}
		}
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		for _, d := range r.Deletions {
			user(d.Name)
		}
		for _, u := range r.Upsertions {
			user(u.Name)
		}
	case *kmsg.AlterClientQuotasRequest:
		set, _ := resp.(*kmsg.AlterClientQuotasResponse)
		for i, e := range r.Entries {
			var of []string
			for _, part := range e.Entity {
				name := "default"
				if part.Name != nil {
					name = *part.Name
				}
				of = append(of, part.Type+" "+name)
			}
			quota := auditResource{kind: "QUOTA", name: strings.Join(of, ", ")}
			if set != nil && i < len(set.Entries) {
				quota.err = kafka.ErrorCode(set.Entries[i].ErrorCode)
			}
			out = append(out, quota)
		}
	case *kmsg.UpdateFeaturesRequest:
		var levels []string
		for _, u := range r.FeatureUpdates {
			levels = append(levels, u.Feature+"="+strconv.Itoa(int(u.MaxVersionLevel)))
		}
		list := strings.Join(levels, ",")
		out = append(out, auditResource{of: acl.Cluster, name: acl.ClusterName, settings: list[:min(len(list), settingsMax)]})
	case *kmsg.AlterConfigsRequest:
		for _, on := range r.Resources {
			out = append(out, configured(on.ResourceType, on.ResourceName, on.Configs, func(c kmsg.AlterConfigsRequestResourceConfig) string { return c.Name }))
		}
	case *kmsg.IncrementalAlterConfigsRequest:
		for _, on := range r.Resources {
			out = append(out, configured(on.ResourceType, on.ResourceName, on.Configs, func(c kmsg.IncrementalAlterConfigsRequestResourceConfig) string { return c.Name }))
		}
	}
	return out
}

// settingsMax is the maximum size in bytes of the property list in an audit entry.
const settingsMax = 1000

// configured returns the audit resource for a configuration change. addValues adds the values.
func configured[C any](t kmsg.ConfigResourceType, name string, configs []C, nameOf func(C) string) auditResource {
	a := auditResource{kind: t.String(), name: name}
	switch t {
	case kmsg.ConfigResourceTypeTopic:
		a.of = acl.Topic
	case kmsg.ConfigResourceTypeGroupConfig:
		a.of = acl.Group
	case encryption.ResourceType:
		a.kind = "ENCRYPTION"
	case tenant.ResourceType:
		a.kind = "TENANT"
	}
	var names []string
	for _, c := range configs {
		names = append(names, nameOf(c))
	}
	a.settings = strings.Join(names, ",")
	a.settings = a.settings[:min(len(a.settings), settingsMax)]
	return a
}

// onlyValidated reports whether a request is validate-only.
func onlyValidated(req kmsg.Request) bool {
	f := reflect.ValueOf(req).Elem().FieldByName("ValidateOnly")
	return f.IsValid() && f.Bool()
}

// failure returns the error code that a response has for a resource. If the resource has no name,
// it returns the first error code.
func failure(resp kmsg.Response, a auditResource) kafka.ErrorCode {
	if resp == nil {
		return kafka.ErrNone
	}
	named := a.of != acl.UnknownResource && a.of != acl.Cluster || a.kind != "" && a.name != ""
	return failureIn(reflect.ValueOf(resp).Elem(), a.name, !named, true)
}

// failureIn searches one struct of a response and its lists. An error code counts if it is at the
// top level or belongs to the resource.
func failureIn(v reflect.Value, name string, about, top bool) kafka.ErrorCode {
	for i := range v.NumField() {
		f := v.Field(i)
		if f.Kind() == reflect.Pointer && !f.IsNil() {
			f = f.Elem()
		}
		about = about || f.Kind() == reflect.String && f.String() == name && v.Type().Field(i).Name != "ErrorMessage"
	}
	if f := v.FieldByName("ErrorCode"); f.IsValid() && f.Int() != 0 && (about || top) {
		return kafka.ErrorCode(f.Int())
	}
	for i := range v.NumField() {
		f := v.Field(i)
		if f.Kind() != reflect.Slice || f.Type().Elem().Kind() != reflect.Struct {
			continue
		}
		for j := range f.Len() {
			if code := failureIn(f.Index(j), name, about, false); code != kafka.ErrNone {
				return code
			}
		}
	}
	return kafka.ErrNone
}
