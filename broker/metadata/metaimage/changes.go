package metaimage

import (
	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage/pmap"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// The functions in this file let an index follow the images. Their cost is proportional to the changes. The other
// image may be older or newer.

// RulesSince returns the ACLs that the image has gained and lost.
func (m *Image) RulesSince(o *Image) (added, removed []acl.Rule) {
	type entry = metarecord.AccessControlEntry
	diffViews(o.acls, m.acls, samePointer[entry], func(c pmap.Change[kafka.UUID, *entry]) {
		if c.InOld {
			removed = append(removed, RuleOf(c.Old))
		}
		if c.InNew {
			added = append(added, RuleOf(c.New))
		}
	})
	return added, removed
}

// QuotasSince returns the quotas that the image has gained and lost. A changed quota is in both lists.
func (m *Image) QuotasSince(o *Image) (added, removed []*metarecord.ClientQuota) {
	type quota = metarecord.ClientQuota
	diffViews(o.quotas, m.quotas, samePointer[quota], func(c pmap.Change[string, *quota]) {
		if c.InOld {
			removed = append(removed, c.Old)
		}
		if c.InNew {
			added = append(added, c.New)
		}
	})
	return added, removed
}

// ConfigsSince returns the resources of a type whose configs differ, sorted by name.
func (m *Image) ConfigsSince(o *Image, t ResourceType) (names []string) {
	diffViews(o.configs, m.configs, sameValue[ConfigValue], func(c pmap.Change[ConfigKey, ConfigValue]) {
		if n := len(names); c.Key.Type == t && (n == 0 || names[n-1] != c.Key.Name) {
			names = append(names, c.Key.Name)
		}
	})
	return names
}
