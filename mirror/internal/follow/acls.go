package follow

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/admin"
	"github.com/moldau/moldau/internal/java/regex"
	"github.com/moldau/moldau/internal/mirroring"
	"github.com/moldau/moldau/internal/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// rule is an ACL. It is stored as JSON, with the numbers of Kafka's protocol.
type rule struct {
	Resource   acl.ResourceType `json:"resource"`
	Name       string           `json:"name"`
	Pattern    acl.Pattern      `json:"pattern"`
	Principal  string           `json:"principal"`
	Host       string           `json:"host"`
	Operation  acl.Operation    `json:"operation"`
	Permission acl.Permission   `json:"permission"`
}

// compareRules sorts rules that deny before rules that allow.
func compareRules(a, b rule) int {
	return cmp.Or(cmp.Compare(a.Permission, b.Permission), cmp.Compare(a.Resource, b.Resource), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Pattern, b.Pattern),
		cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.Host, b.Host), cmp.Compare(a.Operation, b.Operation))
}

// without returns the rules of a that are not in the sorted list b.
func without(a, b []rule) []rule {
	return slices.DeleteFunc(slices.Clone(a), func(r rule) bool { _, found := slices.BinarySearchFunc(b, r, compareRules); return found })
}

// aclCopier remembers the ACLs that the mirror has created, because it may delete only those.
type aclCopier struct {
	loaded bool
	owned  []rule // sorted
}

// aclScope decides which ACLs follow the source.
type aclScope struct {
	topics   regex.Matcher
	err      error // the first error of topics, after which no ACL may change
	target   *mirroring.Catalog
	mirrored []string // the mirror topics
	promoted bool     // a topic of the mirror was promoted
}

func (s *aclScope) selected(topic string) (ok bool) {
	if s.err == nil {
		ok, s.err = s.topics(topic)
	}
	return ok
}

// copies reports whether an ACL of the source belongs in the target. ACLs on the cluster do not, because
// they would make the source's administrators administrators of the target.
func (s *aclScope) copies(r rule) bool {
	switch kmsg.ACLResourceType(r.Resource) {
	case kmsg.ACLResourceTypeGroup, kmsg.ACLResourceTypeTransactionalId:
		return true
	case kmsg.ACLResourceTypeCluster:
		return kmsg.ACLOperation(r.Operation) == kmsg.ACLOperationIdempotentWrite
	case kmsg.ACLResourceTypeTopic:
		if kmsg.ACLResourcePatternType(r.Pattern) == kmsg.ACLResourcePatternTypePrefixed {
			return s.selected(r.Name) || s.selected(r.Name+"x") || slices.ContainsFunc(s.mirrored, func(t string) bool { return strings.HasPrefix(t, r.Name) })
		}
		return r.Name == "*" || slices.Contains(s.mirrored, r.Name) || s.selected(r.Name) && s.target.Topic(r.Name) == nil && r.Name != mirrorinfo.Topic
	}
	return false
}

// deletes reports whether the deletion of an ACL is copied. After the first promotion, applications in the
// target depend on the ACLs, and only those of a single mirror topic still follow.
func (s *aclScope) deletes(r rule) bool {
	return !s.promoted || kmsg.ACLResourceType(r.Resource) == kmsg.ACLResourceTypeTopic &&
		kmsg.ACLResourcePatternType(r.Pattern) == kmsg.ACLResourcePatternTypeLiteral && slices.Contains(s.mirrored, r.Name)
}

// copyACLs creates the source's ACLs in the target, and deletes those that it has created and the source
// no longer has.
func (f *Follower) copyACLs(ctx context.Context, source, target *mirroring.Catalog) error {
	scope := aclScope{topics: f.Settings.Topics, target: target}
	for _, t := range target.Topics {
		switch {
		case t.Source().ClusterID != source.ClusterID || !scope.selected(t.Name):
		case t.State() == mirrorapi.Starting || t.State() == mirrorapi.Following:
			scope.mirrored = append(scope.mirrored, t.Name)
		default:
			scope.promoted = true
		}
	}
	if len(scope.mirrored) == 0 || scope.err != nil {
		return scope.err
	}
	all, err := listACLs(ctx, f.Source)
	if errors.Is(err, kerr.SecurityDisabled) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot read the source's ACLs (sync.acls): %w", err)
	}
	have, err := listACLs(ctx, f.Target)
	want := slices.DeleteFunc(slices.Clone(all), func(r rule) bool { return !scope.copies(r) })
	err = cmp.Or(scope.err, err)
	if errors.Is(err, kerr.SecurityDisabled) && len(want) == 0 {
		return nil
	}
	if err == nil {
		err = f.reconcileACLs(ctx, without(want, have), func(owned []rule) []rule {
			return slices.DeleteFunc(without(owned, all), func(r rule) bool { return !scope.deletes(r) })
		})
	}
	if err != nil {
		f.acls.loaded = false
		return fmt.Errorf("cannot copy ACLs to the target (sync.acls): %w", err)
	}
	return nil
}

// reconcileACLs records an ACL before it creates it, and deletes an ACL before it forgets it.
func (f *Follower) reconcileACLs(ctx context.Context, missing []rule, obsolete func(owned []rule) []rule) error {
	a, key := &f.acls, "acls/"+f.Settings.Name
	if !a.loaded || len(missing) > 0 { // another instance may have led in between
		values, err := mirrorinfo.Values(ctx, f.Target.Client)
		if a.owned = nil; err == nil && values[key] != nil {
			err = json.Unmarshal(values[key], &a.owned)
		}
		if a.loaded = err == nil; err != nil {
			return err
		}
	}
	store := func(owned []rule) error {
		slices.SortFunc(owned, compareRules)
		a.owned = slices.Compact(owned)
		value, _ := json.Marshal(a.owned) // plain structs
		return f.Store(ctx, key, value)
	}
	if len(missing) > 0 {
		if err := store(slices.Concat(a.owned, missing)); err != nil {
			return err
		}
		if err := createACLs(ctx, f.Target, missing); err != nil {
			return err
		}
	}
	gone := obsolete(a.owned)
	if len(gone) == 0 {
		return nil
	}
	if err := deleteACLs(ctx, f.Target, gone); err != nil {
		return err
	}
	return store(without(a.owned, gone))
}

func listACLs(ctx context.Context, c *mirroring.Cluster) (rules []rule, err error) {
	all, err := admin.NewClient(c.Client, c.Timeout).ListACLs(ctx)
	for _, r := range all {
		rules = append(rules, rule(r))
	}
	slices.SortFunc(rules, compareRules)
	return rules, err
}

func createACLs(ctx context.Context, c *mirroring.Cluster, rules []rule) error {
	return admin.NewClient(c.Client, c.Timeout).CreateACLs(ctx, toACLs(rules))
}

func deleteACLs(ctx context.Context, c *mirroring.Cluster, rules []rule) error {
	_, err := admin.NewClient(c.Client, c.Timeout).DeleteACLs(ctx, toACLs(rules))
	return err
}

func toACLs(rules []rule) (converted []acl.Rule) {
	for _, r := range rules {
		converted = append(converted, acl.Rule(r))
	}
	return converted
}
