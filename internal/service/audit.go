package service

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"net"
	"net/http"
	"strconv"
	"strings"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/internal/security/redact"
)

// auditNameBytesMax limits the text of a caller in an audit entry.
const auditNameBytesMax = 1024

// auditNote collects the facts about a request that the audit log and the request log need.
type auditNote struct {
	user           string
	groups         acl.Groups
	resource, name string
	rejected       bool // the request had invalid credentials
	denied         bool
}

type auditKey struct{}

// Audit marks the request that ctx belongs to as a change of a resource, such as a Subject or a
// Connector. When the request completes, the audit log records it with its caller and its outcome.
// Denied requests are recorded without this call.
func Audit(ctx context.Context, resource, name string) {
	if note := noteOf(ctx); note != nil {
		note.resource = resource
		note.name = redact.URLs(name)
	}
}

// AuditDenial records the request that ctx belongs to as denied. It is for a response whose status was
// sent before the denial.
func AuditDenial(ctx context.Context) {
	if note := noteOf(ctx); note != nil {
		note.denied = true
	}
}

func noteOf(ctx context.Context) *auditNote {
	note, _ := ctx.Value(auditKey{}).(*auditNote)
	return note
}

// entry returns the audit entry of a completed request, and whether the request needs one.
func (n *auditNote) entry(r *http.Request, service string, status int) (audit.Entry, bool) {
	denied := n.rejected || (n.denied || status == http.StatusForbidden) && n.user != ""
	if n.resource == "" && !denied {
		return audit.Entry{}, false
	}
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	e := audit.Entry{
		Principal: "User:" + cmp.Or(n.user, "ANONYMOUS"), Host: host, Request: service + " " + cmp.Or(r.Pattern, "authentication"),
		Resource: n.resource, Name: n.name[:min(len(n.name), auditNameBytesMax)], Allowed: !denied, Groups: n.groups.String(),
	}
	if !denied && status >= http.StatusBadRequest {
		e.Error = "HTTP " + strconv.Itoa(status)
	}
	return e, true
}

// auditName returns the name of an authenticated caller. For a token that the cluster has verified,
// that is the token's subject.
func (c *Caller) auditName() string {
	parts := strings.Split(c.header, ".")
	if c.Name != "" || len(parts) != 3 {
		return cmp.Or(c.Name, "unknown")
	}
	var claims struct{ Sub string }
	payload, _ := base64.RawURLEncoding.DecodeString(parts[1])
	_ = json.Unmarshal(payload, &claims) // the subject stays empty for other kinds of tokens
	return cmp.Or(claims.Sub, "unknown")
}
