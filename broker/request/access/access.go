package access

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/request/server"
)

// Access authorizes requests against the cluster's ACLs. It is safe for concurrent use.
type Access struct {
	cfg Config

	mu   sync.Mutex // serializes compilation
	last atomic.Pointer[compiled]
}

// Config configures authorization.
type Config struct {
	// Authorize enables ACL enforcement. If it is false, all requests are allowed.
	Authorize bool
	// SuperUsers may perform every operation. AllowUnspoken allows access to resources that have no
	// ACL.
	SuperUsers    []acl.Principal
	AllowUnspoken bool
	// Newest returns this node's latest metadata, or nil if it has none yet. Its ACLs apply even
	// while requests are still served from an older image because new replicas are being opened.
	Newest func() *metaimage.Image
	// Notice receives audit entries. It must not block. It may be nil.
	Notice func(audit.Entry)
}

// compiled caches the authorizer for an image.
type compiled struct {
	img     *metaimage.Image
	by      *acl.Authorizer
	edition Edition
}

// Edition identifies the ACLs that a node has compiled. It changes with them.
type Edition uint64

// New returns an Access.
func New(cfg Config) *Access { return &Access{cfg: cfg} }

// Enabled reports whether the node has an authorizer.
func (a *Access) Enabled() bool { return a != nil && a.cfg.Authorize }

// authorizer returns the authorizer for the newest ACLs, or else for those of img. A nil result allows everything.
func (a *Access) authorizer(img *metaimage.Image) (*acl.Authorizer, Edition) {
	if !a.Enabled() {
		return nil, 0
	}
	if a.cfg.Newest != nil {
		img = cmp.Or(a.cfg.Newest(), img)
	}
	if c := a.last.Load(); c != nil && c.img.SameRules(img) {
		return c.by, c.edition
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	by := &acl.Authorizer{SuperUsers: a.cfg.SuperUsers, AllowUnspoken: a.cfg.AllowUnspoken}
	edition := Edition(1)
	switch c := a.last.Load(); {
	case c == nil:
		by.Rules = acl.Compile(img.Rules())
	case c.img.SameRules(img):
		return c.by, c.edition
	default:
		edition = c.edition + 1
		by.Rules = c.by.Rules.With(img.RulesSince(c.img))
	}
	a.last.Store(&compiled{img, by, edition})
	return by, edition
}

// Permissions holds the permissions of one caller under the ACLs of one image.
type Permissions struct {
	by  *acl.Authorizer // nil allows everything
	who acl.Caller
	img *metaimage.Image
	// trail records the authorization checks for the audit log. It is nil if auditing is disabled.
	trail   *auditTrail
	edition Edition
}

// OfConn returns the permissions of a connection's client under the newest ACLs.
func (a *Access) OfConn(c *server.Conn, img func() *metaimage.Image) Permissions {
	if a == nil || c.Trusted || !a.cfg.Authorize && a.cfg.Notice == nil {
		return Permissions{}
	}
	r := a.OfCaller(c.Caller(), img())
	if a.cfg.Notice != nil {
		r.trail = &auditTrail{to: a.cfg.Notice}
	}
	return r
}

// MayAct reports whether a caller may act as a node of the cluster.
func (a *Access) MayAct(who acl.Caller, img *metaimage.Image) bool {
	if !a.Enabled() {
		return true
	}
	if img == nil { // a cluster that is being bootstrapped has no ACLs yet
		return slices.Contains(a.cfg.SuperUsers, who.Principal)
	}
	r := a.OfCaller(who, img)
	return r.MayCluster(acl.ClusterAction)
}

// OfCaller returns the permissions of a caller.
func (a *Access) OfCaller(who acl.Caller, img *metaimage.Image) Permissions {
	by, edition := a.authorizer(img)
	return Permissions{by: by, edition: edition, who: who, img: img}
}

// Renew applies the newest ACLs to permissions, and reports whether the ACLs have changed. A request that has
// waited must call it before it returns records, because they may have been written after a revocation.
func (a *Access) Renew(r *Permissions, img func() *metaimage.Image) bool {
	if r.All() {
		return false
	}
	before := r.edition
	r.by, r.edition = a.authorizer(img())
	return r.edition != before
}

// Edition returns the edition of the ACLs that decide.
func (r *Permissions) Edition() Edition { return r.edition }

// All reports whether the caller is exempt from ACL checks.
func (r *Permissions) All() bool { return r.by == nil }

// Caller returns the caller and its authorizer. A nil authorizer allows everything.
func (r *Permissions) Caller() (acl.Caller, *acl.Authorizer) { return r.who, r.by }

// Exempt allows the caller every operation.
func (r *Permissions) Exempt() { r.by = nil }

// May reports whether the caller may perform an operation on a resource.
func (r *Permissions) May(op acl.Operation, t acl.ResourceType, name string) bool {
	if r.by == nil {
		return true
	}
	may := r.by.Allowed(r.who, op, t, name)
	if n := r.trail; n != nil {
		n.last = auditResource{of: t, name: name}
		if may && len(n.allowed) < allowedMax {
			n.allowed = append(n.allowed, n.last)
		}
	}
	return may
}

// MayCluster reports whether the caller may perform an operation on the cluster.
func (r *Permissions) MayCluster(op acl.Operation) bool {
	return r.May(op, acl.Cluster, acl.ClusterName)
}

// MayTopic authorizes an operation on a topic given by name or ID. It allows an unknown ID, so that
// the handler can return the proper error.
func (r *Permissions) MayTopic(op acl.Operation, name string, id kafka.UUID) bool {
	if r.by == nil {
		return true
	}
	if !id.IsZero() {
		t := r.img.Topic(id)
		if t == nil {
			return true
		}
		name = t.Name
	}
	return r.May(op, acl.Topic, name)
}

// Authorized operations, as bit sets indexed by Kafka's operation codes. Without an authorizer, all
// operations are allowed.
const (
	operationsGroup   = 1<<3 | 1<<6 | 1<<8 | 1<<10 | 1<<11
	operationsTopic   = 1<<3 | 1<<4 | 1<<5 | 1<<6 | 1<<7 | 1<<8 | 1<<10 | 1<<11
	operationsCluster = 1<<5 | 1<<7 | 1<<8 | 1<<9 | 1<<10 | 1<<11 | 1<<12
)

// Operations returns the operations that the caller may perform on a resource, as a bit set.
func (r *Permissions) Operations(t acl.ResourceType, name string) int32 {
	if r.by != nil {
		return r.by.Operations(r.who, t, name)
	}
	switch t {
	case acl.Topic:
		return operationsTopic
	case acl.Group:
		return operationsGroup
	}
	return operationsCluster
}

// ClusterOperations returns the caller's operations on the cluster. It returns none if the caller
// may not describe the cluster.
func (r *Permissions) ClusterOperations() int32 {
	if !r.MayCluster(acl.Describe) {
		return 0
	}
	return r.Operations(acl.Cluster, acl.ClusterName)
}

// DeniedCode returns the authorization error code for a resource type.
func DeniedCode(t acl.ResourceType) kafka.ErrorCode {
	switch t {
	case acl.Topic:
		return kafka.ErrTopicAuthorizationFailed
	case acl.Group:
		return kafka.ErrGroupAuthorizationFailed
	case acl.TransactionalID:
		return kafka.ErrTransactionalIDAuthorizationFailed
	case acl.DelegationToken:
		return kafka.ErrDelegationTokenAuthorizationFailed
	}
	return kafka.ErrClusterAuthorizationFailed
}
