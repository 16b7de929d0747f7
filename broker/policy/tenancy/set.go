package tenancy

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// Set holds the tenants and the topic policies of one metadata image. It is immutable.
type Set struct {
	img      *metaimage.Image
	configs  map[string]map[string]string
	cluster  tenant.Policy
	byPrefix []*tenant.Tenant // sorted; no prefix is a prefix of another
	byName   map[string]*tenant.Tenant
	byMember map[acl.Principal]*tenant.Tenant
}

// At returns the set of an image. It reuses what has not changed since s, which may be nil.
func (s *Set) At(img *metaimage.Image) *Set {
	if s != nil && s.img.SameConfigs(img) {
		return s
	}
	if s == nil {
		s = &Set{img: metaimage.New(img.ClusterID())}
	}
	next := *s
	next.img = img
	changed := img.ConfigsSince(s.img, metaimage.ResourceTenant)
	if len(changed) > 0 {
		next.change(changed)
	}
	return &next
}

// change parses the tenants with the given names again, and replaces all indexes.
func (s *Set) change(names []string) {
	parsed, configs := maps.Clone(s.byName), maps.Clone(s.configs)
	if configs == nil {
		parsed, configs = map[string]*tenant.Tenant{}, map[string]map[string]string{}
	}
	for _, name := range names {
		own := map[string]string{}
		for key, value := range s.img.ConfigsOf(metaimage.Resource{Type: metaimage.ResourceTenant, Name: name}) {
			own[key] = value.Value
		}
		delete(parsed, name)
		delete(configs, name)
		if name == "" {
			s.cluster = tenant.Policy{}
		}
		if len(own) > 0 {
			t, err := tenant.Parse(name, own)
			invariant.Check(err == nil, "the controller stored an invalid tenant: %v", err)
			parsed[name], configs[name] = t, own
		}
	}
	s.configs, s.byPrefix = configs, nil
	s.byName, s.byMember = map[string]*tenant.Tenant{}, map[acl.Principal]*tenant.Tenant{}
	for _, name := range slices.Sorted(maps.Keys(parsed)) {
		s.add(parsed[name])
	}
	slices.SortFunc(s.byPrefix, func(a, b *tenant.Tenant) int { return strings.Compare(a.Prefix, b.Prefix) })
}

func (s *Set) add(t *tenant.Tenant) {
	if t.Name == "" {
		s.cluster = t.Policy
		return
	}
	s.byName[t.Name], s.byPrefix = t, append(s.byPrefix, t)
	for _, member := range t.Members {
		if s.byMember[member] == nil {
			s.byMember[member] = t
		}
	}
}

// All returns the tenants, sorted by prefix. The caller must not modify the list.
func (s *Set) All() []*tenant.Tenant { return s.byPrefix }

// Named returns the tenant with a name, or nil.
func (s *Set) Named(name string) *tenant.Tenant { return s.byName[name] }

// Properties returns a copy of the stored properties of a tenant, or of the cluster's policy if
// name is empty.
func (s *Set) Properties(name string) map[string]string {
	properties := map[string]string{}
	maps.Copy(properties, s.configs[name])
	return properties
}

// Owner returns the tenant that owns a topic, or nil.
func (s *Set) Owner(topic string) *tenant.Tenant {
	i, found := slices.BinarySearchFunc(s.byPrefix, topic, func(t *tenant.Tenant, name string) int { return strings.Compare(t.Prefix, name) })
	if !found {
		i--
	}
	if i < 0 || !s.byPrefix[i].Owns(topic) {
		return nil
	}
	return s.byPrefix[i]
}

// Of returns the tenant that a principal's connections and fetches count against, or nil. For a
// member of several tenants, it is the first by name.
func (s *Set) Of(member acl.Principal) *tenant.Tenant { return s.byMember[member] }

// Policy returns the policy that applies to a topic. Internal topics have none.
func (s *Set) Policy(topic string) tenant.Policy {
	if metaimage.IsInternal(topic) {
		return tenant.Policy{}
	}
	if t := s.Owner(topic); t != nil {
		return t.Policy.Over(s.cluster)
	}
	return s.cluster
}

// Count returns the numbers of topics and partitions that a tenant owns in an image.
func Count(img *metaimage.Image, t *tenant.Tenant) (topics, partitions int) {
	for topic := range topicsOf(img, t) {
		topics, partitions = topics+1, partitions+topic.NumPartitions()
	}
	return topics, partitions
}

func topicsOf(img *metaimage.Image, t *tenant.Tenant) iter.Seq[*metaimage.Topic] {
	return func(yield func(*metaimage.Topic) bool) {
		for name, topic := range img.TopicsFrom(t.Prefix) {
			if !t.Owns(name) || !yield(topic) {
				return
			}
		}
	}
}
