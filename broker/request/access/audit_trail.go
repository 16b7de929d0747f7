package access

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/broker/kafka"
)

type auditTrail struct {
	to           func(audit.Entry)
	last         auditResource
	allowed      []auditResource
	denialLogged bool // a denial has been logged
}

// auditResource is a resource that was authorized or that a request changes.
type auditResource struct {
	of   acl.ResourceType
	name string
	kind string // for objects that are not ACL resources: RULE, QUOTA or BROKER
	// settings lists the properties that the request changes. err is the error if the change
	// failed.
	settings string
	values   string // as in audit.Entry
	err      kafka.ErrorCode
}

// allowedMax is the maximum number of resources that are recorded for one request.
const allowedMax = 100

// AuditDenied logs that a request was denied access to the resource that was checked last.
func (r *Permissions) AuditDenied(key int16) {
	r.AuditDeniedAs(kmsg.NameForKey(key))
}

// AuditDeniedAs is AuditDenied for an operation that has no Kafka request of its own.
func (r *Permissions) AuditDeniedAs(request string) {
	if r.trail != nil {
		r.trail.denialLogged = true
		r.trail.log(r.who, request, r.trail.last, false)
	}
}

// AuditDeniedOnce logs that the whole request was denied, unless a denial has already been logged.
func (r *Permissions) AuditDeniedOnce(key int16) {
	if r.trail != nil && !r.trail.denialLogged {
		r.AuditDenied(key)
	}
}

// AuditChange logs a completed request that modifies the cluster.
func (r *Permissions) AuditChange(req kmsg.Request, resp kmsg.Response) {
	if r.trail == nil || onlyValidated(req) {
		return
	}
	on := changed(req, resp)
	addValues(req, on)
	if len(on) == 0 {
		on = r.trail.allowed
	}
	if len(on) == 0 {
		on = []auditResource{{}}
	}
	for _, a := range on {
		if a.err == kafka.ErrNone {
			a.err = failure(resp, a)
		}
		r.trail.log(r.who, kmsg.NameForKey(req.Key()), a, true)
	}
}

// RestoreTopic is the name of a restore in the audit log.
const RestoreTopic = "RestoreTopic"

// AuditRestore logs that the caller begins or continues to restore a topic under the name as.
func (r *Permissions) AuditRestore(topic, as, point string) {
	if r.trail == nil {
		return
	}
	settings := "point=" + point + ",as=" + as
	r.trail.to(audit.Entry{
		Principal: r.who.Principal.String(), Groups: r.who.Groups.String(), Host: r.who.Host, Request: RestoreTopic, Resource: acl.Topic.String(), Name: topic,
		Allowed: true, Settings: settings[:min(len(settings), settingsMax)],
	})
}

func (n *auditTrail) log(who acl.Caller, request string, a auditResource, allowed bool) {
	e := audit.Entry{Principal: who.Principal.String(), Host: who.Host, Request: request, Resource: a.kind, Name: a.name, Allowed: allowed, Settings: a.settings}
	e.Groups, e.Values = who.Groups.String(), a.values
	if a.err != kafka.ErrNone {
		e.Error = a.err.Name()
	}
	if a.of != acl.UnknownResource {
		e.Resource = a.of.String()
	}
	n.to(e)
}

// AuditRepair logs an operation on the cluster that has no Kafka request of its own.
func (r *Permissions) AuditRepair(request, detail string, allowed bool, code kafka.ErrorCode) {
	if r.trail == nil {
		return
	}
	e := audit.Entry{
		Principal: r.who.Principal.String(), Groups: r.who.Groups.String(), Host: r.who.Host, Request: request, Resource: acl.Cluster.String(), Name: acl.ClusterName,
		Allowed: allowed, Settings: detail[:min(len(detail), settingsMax)],
	}
	if code != kafka.ErrNone {
		e.Error = code.Name()
	}
	r.trail.denialLogged = !allowed
	r.trail.to(e)
}

// Audited reports whether the request is recorded in the audit log.
func (r *Permissions) Audited() bool { return r.trail != nil }

// SkipAudit keeps the request out of the audit log.
func (r *Permissions) SkipAudit() { r.trail = nil }

// RestartAudit discards the resources that earlier checks have recorded. If checkExempt is set, later
// checks also run for an exempt caller, and allow everything. The request must be audited.
func (r *Permissions) RestartAudit(checkExempt bool) {
	r.trail.allowed = nil
	if r.by == nil && checkExempt {
		r.by = &acl.Authorizer{Rules: acl.Compile(nil), SuperUsers: []acl.Principal{r.who.Principal}}
	}
}
