package metaimage

import (
	"cmp"
	"fmt"
	"iter"
	"strconv"
	"strings"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage/pmap"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

type scramKey struct {
	user      string
	mechanism int8
}

func compareScramKey(a, b scramKey) int {
	return cmp.Or(strings.Compare(a.user, b.user), cmp.Compare(a.mechanism, b.mechanism))
}

func newPartitions() pmap.View[int32, *Partition] {
	return pmap.New[int32, *Partition](cmp.Compare[int32]).View()
}

// quotaKey returns a unique key for an entity and a quota name. The keys determine the order in a
// snapshot. The parts are quoted, so that no two entities share a key.
func quotaKey(r *metarecord.ClientQuota) string { return QuotaEntityText(r.Entity) + r.Key }

// QuotaEntityText returns a string that uniquely identifies an entity.
func QuotaEntityText(entity []metarecord.QuotaEntity) string {
	var b strings.Builder
	for _, e := range entity {
		b.WriteString(strconv.Quote(e.EntityType))
		if e.EntityName != nil {
			b.WriteString(strconv.Quote(*e.EntityName))
		}
		b.WriteByte(' ')
	}
	return b.String()
}

// applySecurity applies the records that the image stores unchanged: quotas, SCRAM credentials,
// ACLs, tokens and Kafka's ZooKeeper migration state.
func (e *editor) applySecurity(r metarecord.Record) error {
	switch r := r.(type) {
	case *metarecord.ClientQuota:
		if r.Remove {
			e.quotas.Delete(quotaKey(r))
		} else {
			e.quotas.Set(quotaKey(r), r)
		}
	case *metarecord.UserScramCredential:
		e.scram.Set(scramKey{r.Name, r.Mechanism}, r)
	case *metarecord.RemoveUserScramCredential:
		e.scram.Delete(scramKey{r.Name, r.Mechanism})
	case *metarecord.AccessControlEntry:
		e.acls.Set(r.ID, r)
	case *metarecord.RemoveAccessControlEntry:
		if !e.acls.Delete(r.ID) {
			return fmt.Errorf("no acl %s: %w", r.ID, ErrInvalid)
		}
	case *metarecord.DelegationToken:
		e.tokens.Set(r.TokenID, r)
	case *metarecord.RemoveDelegationToken:
		e.tokens.Delete(r.TokenID)
	case *metarecord.ZkMigrationState:
		e.c.zkMigration = r.ZkMigrationState
	default:
		return fmt.Errorf("unsupported record type: %w", metarecord.ErrTooNew)
	}
	return nil
}

// Rules returns the ACLs, sorted by id.
func (m *Image) Rules() []acl.Rule {
	out := make([]acl.Rule, 0, m.acls.Len())
	for _, r := range m.acls.All() {
		out = append(out, RuleOf(r))
	}
	return out
}

// RuleOf converts an ACL record to an acl.Rule.
func RuleOf(r *metarecord.AccessControlEntry) acl.Rule {
	return acl.Rule{
		Resource: acl.ResourceType(r.ResourceType), Name: r.ResourceName, Pattern: acl.Pattern(r.PatternType),
		Principal: r.Principal, Host: r.Host, Operation: acl.Operation(r.Operation), Permission: acl.Permission(r.PermissionType),
	}
}

// AccessControlEntries yields the ACL records, sorted by id.
func (m *Image) AccessControlEntries() iter.Seq2[kafka.UUID, *metarecord.AccessControlEntry] {
	return m.acls.All()
}

// HasAccessControlEntry reports whether an ACL with the id exists.
func (m *Image) HasAccessControlEntry(id kafka.UUID) bool {
	_, ok := m.acls.Get(id)
	return ok
}

// SameRules reports whether two images have the same ACLs. It may return false if the ACLs were
// changed and then restored.
func (m *Image) SameRules(o *Image) bool { return m.acls.Same(o.acls) }

// Scram returns a user's credential for a mechanism, or nil.
func (m *Image) Scram(user string, mechanism int8) *metarecord.UserScramCredential {
	c, _ := m.scram.Get(scramKey{user, mechanism})
	return c
}

// HasPassword reports whether a user has a credential for SCRAM-SHA-256 or SCRAM-SHA-512.
func (m *Image) HasPassword(user string) bool {
	return m.Scram(user, 1) != nil || m.Scram(user, 2) != nil
}

// SameScrams is like SameRules, for SCRAM credentials.
func (m *Image) SameScrams(o *Image) bool { return m.scram.Same(o.scram) }

// Scrams yields all credentials, sorted by user and mechanism.
func (m *Image) Scrams() iter.Seq[*metarecord.UserScramCredential] {
	return func(yield func(*metarecord.UserScramCredential) bool) {
		for _, c := range m.scram.All() {
			if !yield(c) {
				return
			}
		}
	}
}

// Quotas yields all quotas, sorted by entity.
func (m *Image) Quotas() iter.Seq[*metarecord.ClientQuota] {
	return func(yield func(*metarecord.ClientQuota) bool) {
		for _, q := range m.quotas.All() {
			if !yield(q) {
				return
			}
		}
	}
}

// SameQuotas is like SameRules, for quotas.
func (m *Image) SameQuotas(o *Image) bool { return m.quotas.Same(o.quotas) }
