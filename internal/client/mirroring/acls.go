package mirroring

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
)

// ACLCopier makes the target's ACLs follow the source's.
type ACLCopier struct {
	Link
	// Mirror is the name of the mirror.
	Mirror string
	// Seen is what the target remembers of the source.
	Seen   *mirrorinfo.Seen
	DryRun bool
	// Logger receives the changes, unless it is nil.
	Logger *slog.Logger

	loaded  bool
	created []rule          // by the mirror, sorted
	topics  map[string]bool // see findHidden
	shared  []string        // of the last plan
}

// CreatedACLs returns the sorted ACLs that a mirror has created, according to the values of mirrorinfo.Topic.
func CreatedACLs(values map[string][]byte, mirror string) (created []mirrorinfo.ACL, err error) {
	if value := values[createdKey(mirror)]; value != nil {
		err = json.Unmarshal(value, &created)
	}
	return created, err
}

func createdKey(mirror string) string { return "acls/" + mirror }

// Copy creates the source's ACLs in the target, and deletes those that the source has deleted.
func (a *ACLCopier) Copy(ctx context.Context, scope *ACLScope) (ACLPlan, error) {
	source, err := a.Source.listACLs(ctx)
	if errors.Is(err, kerr.SecurityDisabled) {
		return ACLPlan{}, nil
	}
	if err != nil {
		return ACLPlan{}, fmt.Errorf("cannot read the source's ACLs (sync.acls): %w", err)
	}
	plan, err := a.copy(ctx, scope, source)
	if err != nil {
		a.loaded = false
		return ACLPlan{}, fmt.Errorf("cannot copy ACLs to the target (sync.acls): %w", err)
	}
	return plan, nil
}

// copy records an ACL as created before it creates it, and as seen afterwards. It deletes an ACL before it
// forgets it. An interrupted attempt therefore loses no deletion, and does not look like one.
func (a *ACLCopier) copy(ctx context.Context, scope *ACLScope, source []rule) (ACLPlan, error) {
	target, err := a.Target.listACLs(ctx)
	if errors.Is(err, kerr.SecurityDisabled) && !slices.ContainsFunc(source, scope.copies) {
		return ACLPlan{}, scope.err
	}
	if err == nil {
		from, to := a.Source.administrator(), a.Target.administrator()
		scope.losesDenials, err = admin.LosesGroupDenials(ctx, from, to, toACLs(source))
	}
	isCurrent := !a.loaded
	if err == nil && !a.loaded {
		err = a.load(ctx)
	}
	if err == nil {
		err = a.findHidden(ctx, scope)
	}
	scope.mayBeOpen = true
	plan := scope.merge(source, target, a.created, a.Seen)
	if err == nil && slices.ContainsFunc(plan.wanted, isClosing) { // most plans do not depend on the property
		scope.mayBeOpen, err = a.Target.administrator().MayAllowWithoutACL(ctx)
		plan = scope.merge(source, target, a.created, a.Seen)
	}
	if err == nil && !isCurrent && len(plan.Create)+len(plan.Delete) > 0 { // another process may have created or held ACLs
		err = a.load(ctx)
		plan = scope.merge(source, target, a.created, a.Seen)
	}
	err = cmp.Or(err, scope.err)
	if err != nil || a.DryRun {
		return plan, err
	}
	released := without(slices.SortedFunc(maps.Keys(a.Seen.Held), compareRules), plan.held)
	if err := remember(ctx, a.Target, a.Seen.Held, a.Seen.HeldKey, plan.held, released); err != nil {
		return plan, err
	}
	if err := a.create(ctx, plan.Create); err != nil {
		return plan, err
	}
	a.log("created an ACL that the source has", plan.Create)
	if _, err := a.Target.administrator().DeleteACLs(ctx, toACLs(plan.Delete)); err != nil {
		return plan, err
	}
	a.log("deleted an ACL that the source has deleted", plan.Delete)
	a.logShared(plan.Shared)
	source, target = plan.wanted, without(target, plan.Delete)
	gone := slices.SortedFunc(maps.Keys(a.Seen.ACLs), compareRules)
	err = a.Target.RememberACLs(ctx, a.Seen, plan.followed, without(without(gone, source), target))
	if forgotten := without(without(a.created, source), target); err == nil && len(forgotten) > 0 {
		err = a.store(ctx, without(a.created, forgotten))
	}
	return plan, err
}

func (a *ACLCopier) log(message string, rules []rule) {
	if a.Logger == nil {
		return
	}
	for _, r := range rules {
		a.Logger.Info(message, "acl", fmt.Sprint(acl.Rule(r)))
	}
}

// logShared logs each remaining difference once.
func (a *ACLCopier) logShared(reasons []string) {
	for _, reason := range reasons {
		if a.Logger != nil && !slices.Contains(a.shared, reason) {
			a.Logger.Info("kept an ACL", "reason", reason)
		}
	}
	a.shared = reasons
}

func (a *ACLCopier) create(ctx context.Context, missing []rule) error {
	if len(missing) == 0 {
		return nil
	}
	if err := a.store(ctx, slices.Concat(a.created, missing)); err != nil {
		return err
	}
	return a.Target.administrator().CreateACLs(ctx, toACLs(missing))
}

func (a *ACLCopier) load(ctx context.Context) error {
	values, err := mirrorinfo.Values(ctx, a.Target.Client)
	if err == nil {
		a.Seen.Held = mirrorinfo.SeenIn(values, a.Seen.Source).Held
		a.created, err = CreatedACLs(values, a.Mirror)
	}
	a.topics = map[string]bool{}
	for key := range values { //det:ok builds a set
		name, found := strings.CutPrefix(key, topicPrefix(a.Mirror))
		if found {
			a.topics[name] = true
		}
	}
	a.loaded = err == nil
	return err
}

func (a *ACLCopier) store(ctx context.Context, created []rule) error {
	slices.SortFunc(created, compareRules)
	a.created = slices.Compact(created)
	value, _ := json.Marshal(a.created) // plain structs
	return a.Target.put(ctx, map[string][]byte{createdKey(a.Mirror): value})
}

// RememberACLs adds ACLs to seen, and removes others.
func (c *Cluster) RememberACLs(ctx context.Context, seen *mirrorinfo.Seen, add, remove []mirrorinfo.ACL) error {
	return remember(ctx, c, seen.ACLs, seen.ACLKey, add, remove)
}

func (c *Cluster) administrator() *admin.Client { return admin.NewClient(c.Client, c.Timeout) }

func (c *Cluster) listACLs(ctx context.Context) (rules []rule, err error) {
	all, err := c.administrator().ListACLs(ctx)
	for _, r := range all {
		rules = append(rules, rule(r))
	}
	slices.SortFunc(rules, compareRules)
	return slices.Compact(rules), err
}
