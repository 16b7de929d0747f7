package controller

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/policy/tenancy"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// tenantsMax is the maximum number of tenants. Each adds to the brokers' usage reports.
const tenantsMax = 1000

// tenantsAt returns the tenants of an image.
func (m *Machine) tenantsAt(img *metaimage.Image) *tenancy.Set {
	m.tenants = m.tenants.At(img)
	return m.tenants
}

// alterTenant creates, changes or deletes a tenant, together with the ACLs of its members. A tenant
// without properties does not exist. The empty name is the cluster's topic policy.
func (x *decisionBuilder) alterTenant(name string, edits []configEdit) *apiError {
	set := x.m.tenantsAt(x.img)
	before, after := set.Properties(name), set.Properties(name)
	for _, e := range edits {
		if rejected := editTenant(after, e); rejected != nil {
			return rejected
		}
	}
	var next *tenant.Tenant
	if len(after) > 0 {
		var err error
		if next, err = tenant.Parse(name, after); err != nil {
			return toAPIError(err)
		}
		if rejected := checkTenantFits(set, next); rejected != nil {
			return rejected
		}
	}
	maps.Copy(before, after)
	for _, key := range slices.Sorted(maps.Keys(before)) {
		var value *string
		if v, ok := after[key]; ok {
			value = &v
		}
		if record := x.configRecord(metaimage.Resource{Type: metaimage.ResourceTenant, Name: name}, key, value); record != nil {
			x.records = append(x.records, record)
		}
	}
	x.replaceRules(set.Named(name).Rules(), next.Rules())
	return nil
}

// editTenant applies one edit to a tenant's properties.
func editTenant(properties map[string]string, e configEdit) *apiError {
	if e.op == kmsg.IncrementalAlterConfigOpDelete {
		delete(properties, e.name)
		return nil
	}
	if e.value == nil {
		return apiErrorf(kafka.ErrInvalidRequest, "Null value not supported for : %s", e.name)
	}
	value := *e.value
	switch appends := e.op == kmsg.IncrementalAlterConfigOpAppend; {
	case e.op == kmsg.IncrementalAlterConfigOpSet:
	case e.name == tenant.Members && (appends || e.op == kmsg.IncrementalAlterConfigOpSubtract):
		if rejected := checkValueSize(value); rejected != nil {
			return rejected
		}
		value = strings.Join(editedList(splitMembers(properties[e.name]), splitMembers(value), appends), tenant.MemberSeparator)
	default:
		return apiErrorf(kafka.ErrInvalidConfig, "Config operation %d is not supported for %s.", e.op, e.name)
	}
	properties[e.name] = value
	return checkValueSize(value)
}

func splitMembers(list string) (members []string) {
	for member := range strings.SplitSeq(list, tenant.MemberSeparator) {
		if member = strings.TrimSpace(member); member != "" {
			members = append(members, member)
		}
	}
	return members
}

// checkTenantFits rejects a tenant that would share names with another, or exceed tenantsMax.
func checkTenantFits(set *tenancy.Set, t *tenant.Tenant) *apiError {
	if t.Name == "" {
		return nil
	}
	for _, other := range set.All() {
		if other.Name != t.Name && (other.Owns(t.Prefix) || t.Owns(other.Prefix)) {
			return apiErrorf(kafka.ErrInvalidConfig, "The prefix %s overlaps the prefix %s of tenant %s.", t.Prefix, other.Prefix, other.Name)
		}
	}
	if set.Named(t.Name) == nil && len(set.All()) >= tenantsMax {
		return apiErrorf(kafka.ErrPolicyViolation, "A cluster can have at most %d tenants.", tenantsMax)
	}
	return nil
}

// replaceRules deletes the ACLs that are only in before, and creates those that are only in after.
func (x *decisionBuilder) replaceRules(before, after []acl.Rule) {
	wanted := map[acl.Rule]bool{}
	for _, rule := range before {
		wanted[rule] = false
	}
	for _, rule := range after {
		if _, unchanged := wanted[rule]; unchanged {
			delete(wanted, rule)
		} else {
			wanted[rule] = true
		}
	}
	for id, e := range x.img.AccessControlEntries() {
		rule := metaimage.RuleOf(e)
		if create, changed := wanted[rule]; changed && !create {
			x.records = append(x.records, &metarecord.RemoveAccessControlEntry{ID: id})
		}
		delete(wanted, rule)
	}
	made := map[kafka.UUID]bool{}
	for _, rule := range after {
		if wanted[rule] {
			x.records = append(x.records, aclRecord(x.m.newACLID(made), rule))
		}
	}
}
