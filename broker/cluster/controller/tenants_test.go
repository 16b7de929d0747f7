package controller

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// tenantResource returns a tenant's config resource. The empty name is the cluster's topic policy.
func tenantResource(name string) metaimage.Resource {
	return metaimage.Resource{Type: metaimage.ResourceTenant, Name: name}
}

// memberACLs returns the ACLs that give users all permissions on the topics, groups, transactional
// IDs and schema subjects with a prefix.
func memberACLs(prefix string, users ...string) (acls []aclCreation) {
	for _, user := range users {
		allow := func(typ kmsg.ACLResourceType, name string) {
			acls = append(acls, aclCreation{
				ResourceType: typ, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypePrefixed,
				Principal: "User:" + user, Host: "*", Operation: kmsg.ACLOperationAll, PermissionType: kmsg.ACLPermissionTypeAllow,
			})
		}
		allow(kmsg.ACLResourceTypeTopic, prefix)
		allow(kmsg.ACLResourceTypeGroup, prefix)
		allow(kmsg.ACLResourceTypeTransactionalId, prefix)
		allow(kmsg.ACLResourceTypeTopic, "_schemas/"+prefix)
	}
	return acls
}

// TestTenantLifecycle checks that the members' ACLs follow each change of a tenant, and that other
// ACLs and the tenant's topics are not affected.
func TestTenantLifecycle(t *testing.T) {
	f, r := newFixture(t), tenantResource("pay")
	f.addACLs(readACL("pay.orders"))
	f.create(kafka.ErrNone, requestedTopic("pay.orders", 1, 1))
	for _, step := range []struct {
		edits, configs []string
		acls           []aclCreation
	}{
		{[]string{"prefix=pay.", "members=User:alice"}, []string{"prefix=pay.", "members=User:alice"}, memberACLs("pay.", "alice")},
		{[]string{"members+= User:bob ;"}, []string{"prefix=pay.", "members=User:alice;User:bob"}, memberACLs("pay.", "alice", "bob")},
		{[]string{"members+=User:bob"}, []string{"prefix=pay.", "members=User:alice;User:bob"}, memberACLs("pay.", "alice", "bob")},
		{[]string{"members-=User:alice", "max.bytes=1"}, []string{"prefix=pay.", "members=User:bob", "max.bytes=1"}, memberACLs("pay.", "bob")},
		{[]string{"prefix=pay", "-max.bytes"}, []string{"prefix=pay", "members=User:bob"}, memberACLs("pay", "bob")},
		{[]string{"-prefix", "-members"}, nil, nil},
	} {
		f.alter(kafka.ErrNone, r, step.edits...)
		f.checkConfigs(r, step.configs...)
		checkACLs(t, fmt.Sprintf("after %q: stored", step.edits), f.storedACLs(), append(step.acls, readACL("pay.orders")))
	}
	if f.Image().TopicByName("pay.orders") == nil {
		t.Error("deleting the tenant deleted its topic")
	}
}

// TestTenantKeepsExistingACLs checks that a tenant neither duplicates nor recreates an ACL.
func TestTenantKeepsExistingACLs(t *testing.T) {
	f, r := newFixture(t), tenantResource("pay")
	f.addACLs(memberACLs("pay.", "alice")[0])
	f.alter(kafka.ErrNone, r, "prefix=pay.", "members=User:alice")
	checkACLs(t, "stored", f.storedACLs(), memberACLs("pay.", "alice"))
	before := maps.Collect(f.Image().AccessControlEntries())
	if records := f.alter(kafka.ErrNone, r, "members=User:alice", "max.bytes=1"); len(records) != 1 {
		t.Errorf("a change of one limit wrote %d records", len(records))
	}
	if !maps.Equal(maps.Collect(f.Image().AccessControlEntries()), before) {
		t.Error("a change of one limit changed the ACLs")
	}
}

func TestInvalidTenantChanges(t *testing.T) {
	long := strings.Repeat("a", 1<<15)
	for _, c := range []struct {
		name, tenant string
		edits        []string
		want         kafka.ErrorCode
	}{
		{"same prefix", "new", []string{"prefix=pay."}, kafka.ErrInvalidConfig},
		{"longer prefix", "new", []string{"prefix=pay.eu."}, kafka.ErrInvalidConfig},
		{"shorter prefix", "new", []string{"prefix=p"}, kafka.ErrInvalidConfig},
		{"no prefix", "new", []string{"members=User:bob"}, kafka.ErrInvalidConfig},
		{"deleted prefix", "pay", []string{"-prefix"}, kafka.ErrInvalidConfig},
		{"unknown property", "pay", []string{"members+=User:bob", "unknown=1"}, kafka.ErrInvalidConfig},
		{"append to a number", "pay", []string{"max.bytes+=1"}, kafka.ErrInvalidConfig},
		{"limit in the cluster policy", "", []string{"max.bytes=1"}, kafka.ErrInvalidConfig},
		{"null value", "pay", []string{"max.bytes"}, kafka.ErrInvalidRequest},
		{"long value", "pay", []string{"members=User:" + long}, kafka.ErrInvalidRequest},
		{"long operand", "pay", []string{"members-=User:" + long}, kafka.ErrInvalidRequest},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixture(t)
			f.alter(kafka.ErrNone, tenantResource("pay"), "prefix=pay.", "members=User:alice")
			f.alter(c.want, tenantResource(c.tenant), c.edits...)
		})
	}
}

// TestTenantLimit checks that the limit on tenants applies only to new tenants.
func TestTenantLimit(t *testing.T) {
	var records []metarecord.Record
	for i := range tenantsMax - 1 {
		name := fmt.Sprintf("t%04d", i)
		records = append(records, &metarecord.Config{ResourceType: tenant.ResourceType, ResourceName: name, Name: tenant.Prefix, Value: &name})
	}
	f := newFixture(t, records...)
	f.alter(kafka.ErrNone, tenantResource("last"), "prefix=last.")
	f.alter(kafka.ErrPolicyViolation, tenantResource("extra"), "prefix=extra.")
	f.alter(kafka.ErrNone, tenantResource("last"), "max.bytes=1")
	f.alter(kafka.ErrNone, tenantResource(""), "topic.partitions.max=1")
}
