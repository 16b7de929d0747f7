package declare

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/declare/resource"
)

// Plan is a list of changes in the order of their execution.
type Plan struct {
	Changes  []*Change         `json:"changes"`
	Warnings resource.Problems `json:"warnings"`

	want   *desired
	opts   Options
	owners admin.Owners
}

// Action is the effect of a change on its object.
type Action string

// The actions of changes.
const (
	Create Action = "create"
	Update Action = "update"
	Delete Action = "delete"
)

// Change creates, updates or deletes one object. For ACLs and credentials, it creates or deletes those in Fields.
type Change struct {
	Action Action `json:"action"`
	ID
	Fields []Field `json:"fields,omitempty"`
	// Loss explains which data the change loses. It is empty if the change loses no data.
	Loss string `json:"loss,omitempty"`
	// Error is the reason why Execute did not complete the change.
	Error string `json:"error,omitempty"`

	from  *resource.Resource // nil for a pruned object
	stage stage
	op    operation
}

// Field is a property that a change sets or removes. Secrets are masked.
type Field struct {
	Name string  `json:"name"`
	Old  *string `json:"old,omitempty"` // nil if the property is added
	New  *string `json:"new,omitempty"` // nil if the property is removed
}

// String returns the change in the form "update topic orders".
func (c *Change) String() string { return string(c.Action) + " " + c.ID.String() }

// operation holds the requests of a change as data.
type operation interface {
	run(ctx context.Context, t *Target) error
}

// stage orders the changes of a plan.
type stage int

const (
	stageOwnACLs      stage = iota // the later stages may need the caller's new permissions
	stageTenantUpdate              // a changed policy applies to the changes of topics
	stageConfig
	stageTopicCreate
	stageTopicUpdate
	stageTenantCreate // a new policy does not reject exported topics that are older than the policy
	stageSchema
	stageRegistryLock // a read-only registry accepts no schemas
	stageQuota
	stageUser
	stageACL // with allow.everyone.if.no.acl.found, the first ACL of a resource can exclude the caller
	stageConnector
	stageDeleteConnector // a running connector would create its topics again
	stageDeleteSchema
	stageDeleteTopic
	stageDelete
	stageOwnPassword // the caller cannot open connections afterwards
)

// planner compares the desired with the observed state. It performs no I/O.
type planner struct {
	Plan
	have     *observed
	caller   string
	problems resource.Problems
}

// compare returns the plan, and the reasons why resources cannot be applied.
func compare(want *desired, have *observed, opts Options, caller string) (*Plan, resource.Problems) {
	p := &planner{Plan: Plan{Changes: []*Change{}, Warnings: resource.Problems{}, want: want, opts: opts, owners: have.owners}, have: have, caller: caller}
	p.planConfigs()
	p.planTenants()
	p.planTopics()
	p.planSchemas()
	p.planUsers()
	p.planACLs()
	p.planQuotas()
	p.planConnectors()
	slices.SortStableFunc(p.Changes, func(a, b *Change) int { return cmp.Compare(a.stage, b.stage) })
	return &p.Plan, p.problems
}

// add adds a change, unless another tool would undo it.
func (p *planner) add(c *Change) {
	switch owner := p.operatorOwns(c.ID); {
	case owner == "":
		p.Changes = append(p.Changes, c)
	case c.from == nil:
		p.keep(c.ID, owner)
	default:
		p.warnf(c.from, "spec", "did not %s, because %s", c, owner)
	}
}

func (p *planner) failf(r *resource.Resource, path, format string, args ...any) {
	p.problems = append(p.problems, r.Problemf(path, format, args...))
}

func (p *planner) warnf(r *resource.Resource, path, format string, args ...any) {
	p.Warnings = append(p.Warnings, r.Problemf(path, format, args...))
}

// keep reports an object that pruning spares.
func (p *planner) keep(id ID, reason string) {
	p.Warnings = append(p.Warnings, resource.Problem{Message: fmt.Sprintf("did not prune %s: %s", id, reason)})
}

// declared returns the sorted names of the desired objects of a kind. If the target does not support
// the kind, it reports a problem for each object and returns no names.
func (p *planner) declared(kind Kind) []string {
	names := sortedKeys(p.want.objects[kind])
	reason := p.have.unsupported[kind]
	if reason == nil {
		return names
	}
	for _, name := range names {
		if o := p.want.objects[kind][name]; kind != ACL {
			p.failf(o.from, "kind", "%v", reason)
		} else if len(o.rules) > 0 {
			p.failf(o.from, "spec.authorization", "%v", reason)
		}
	}
	return nil
}

// prunes reports whether the parts of an object that no resource declares are deleted.
func (p *planner) prunes(id ID) bool { return p.opts.Prune.Contains(id) && !p.want.unmanaged[id] }

// orphans returns the sorted names of the observed objects that must be deleted.
func orphans[V any](p *planner, kind Kind, observed map[string]V) []string {
	return slices.DeleteFunc(sortedKeys(observed), func(name string) bool {
		return p.want.objects[kind][name] != nil || !p.prunes(ID{kind, name})
	})
}

// actionFor returns Update for an object that exists, and Create otherwise.
func actionFor(exists bool) Action {
	if exists {
		return Update
	}
	return Create
}
