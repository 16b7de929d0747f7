package cutover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/java/regex"
)

// carrier gives the target the final state of the source's groups and ACLs, for the topics that move. See
// docs/adr/0086-final-state-of-a-cutover.md.
type carrier struct {
	*Operator
	source *mirroring.Catalog
	topics []*mirroring.Topic // of the target
	// ends limits the offsets. Other partitions keep theirs.
	ends   mirroring.Offsets
	mirror string
	// reversing means that the target's offsets are from before the promotion of the source.
	reversing bool

	seen *mirrorinfo.Seen
	// ancestor is the state of the last copy, in whichever direction. It has no maps if it cannot be read.
	ancestor          *mirrorinfo.Seen
	changes, warnings []string
}

// carry can be repeated after a failure.
func (c *carrier) carry(ctx context.Context) error {
	if len(c.topics) == 0 {
		return nil
	}
	c.seen, c.ancestor = mirrorinfo.SeenIn(nil, c.source.ClusterID), &mirrorinfo.Seen{}
	if err := c.tolerate(c.loadSeen(ctx)); err != nil {
		return err
	}
	if err := c.carryGroups(ctx); err != nil {
		return err
	}
	if !c.ACLs {
		return nil
	}
	return c.tolerate(c.carryACLs(ctx))
}

// recovers reports whether only deleted topics return, so that the target's settings are the newer ones.
func (c *carrier) recovers() bool {
	return !slices.ContainsFunc(c.topics, func(t *mirroring.Topic) bool { return !t.Recovering() })
}

// tolerate turns an error into a warning if the caller lacks a permission or a cluster lacks a feature.
// Another attempt would not help, and the topics must still be able to move.
func (c *carrier) tolerate(err error) error {
	lacks := []error{kerr.ClusterAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.TopicAuthorizationFailed, kerr.SecurityDisabled}
	if !admin.IsUnsupported(err) && !slices.ContainsFunc(lacks, func(code error) bool { return errors.Is(err, code) }) {
		return err
	}
	c.warnf("%v", err)
	return nil
}

func (c *carrier) warnf(format string, args ...any) {
	c.warnings = append(c.warnings, fmt.Sprintf(format, args...))
}

// change performs and reports a change, which is described in the imperative.
func (c *carrier) change(description string, perform func() error) error {
	if !c.DryRun {
		if err := perform(); err != nil {
			return c.tolerate(fmt.Errorf("cannot %s: %w", description, err))
		}
	}
	c.changes = append(c.changes, description)
	return nil
}

// loadSeen reads what both clusters are known to have had. Before a reversal, only the source knows that.
func (c *carrier) loadSeen(ctx context.Context) error {
	if c.reversing && !c.DryRun {
		if err := c.Target.PrepareStore(ctx); err != nil {
			return err
		}
	}
	values, err := mirrorinfo.Values(ctx, c.Target.Client)
	if err != nil {
		return fmt.Errorf("cannot find the deleted groups and ACLs: %w", err)
	}
	c.seen = mirrorinfo.SeenIn(values, c.source.ClusterID)
	if !c.reversing {
		c.ancestor = c.seen
		return nil
	}
	values, err = mirrorinfo.Values(ctx, c.Source.Client)
	if err != nil {
		return fmt.Errorf("cannot find the deleted groups and ACLs in the source: %w", err)
	}
	promoted := c.source.Topic(c.topics[0].Name)
	earlier := mirrorinfo.SeenIn(values, promoted.Source().ClusterID)
	created, err := mirroring.CreatedACLs(values, promoted.Generation().Mirror)
	for _, r := range created { // version 0.3.0 recorded only these
		earlier.ACLs[r] = true
	}
	c.ancestor = earlier
	if err != nil || c.DryRun {
		maps.Copy(c.seen.Groups, earlier.Groups)
		maps.Copy(c.seen.ACLs, earlier.ACLs)
		return err
	}
	if err := c.Target.RememberGroups(ctx, c.seen, slices.Sorted(maps.Keys(earlier.Groups)), nil); err != nil {
		return err
	}
	return c.Target.RememberACLs(ctx, c.seen, slices.Collect(maps.Keys(earlier.ACLs)), nil) //det:ok the entries are written in the order of their keys
}

func (c *carrier) carryACLs(ctx context.Context) error {
	source, err := c.Source.Describe(ctx, regex.All, mirroring.Configs()...)
	if err != nil {
		return fmt.Errorf("describe the source: %w", err)
	}
	target, err := c.Target.Describe(ctx, regex.All, mirroring.Configs()...)
	if err != nil {
		return fmt.Errorf("describe the target: %w", err)
	}
	topics := c.topics
	if !c.recovers() {
		topics = slices.DeleteFunc(slices.Clone(topics), (*mirroring.Topic).Recovering)
	}
	scope := mirroring.NewACLScope(c.mirror, c.Topics, topics, source, target)
	scope.Final, scope.Reversing, scope.Ancestor = true, c.reversing, c.ancestor.ACLs
	plan, err := (&mirroring.ACLCopier{Link: c.Link, Mirror: c.mirror, Seen: c.seen, DryRun: c.DryRun || c.recovers()}).Copy(ctx, scope)
	if c.recovers() {
		for _, r := range plan.Create {
			c.warnf("the ACL (%s) is not copied, because the recovery of a deleted topic leaves the target's ACLs unchanged", acl.Rule(r))
		}
		return err
	}
	for _, r := range plan.Create {
		c.changes = append(c.changes, fmt.Sprintf("create the ACL (%s)", acl.Rule(r)))
	}
	for _, r := range plan.Delete {
		c.changes = append(c.changes, fmt.Sprintf("delete the ACL (%s)", acl.Rule(r)))
	}
	c.warnings = slices.Concat(c.warnings, plan.Withheld, plan.Shared)
	return err
}
