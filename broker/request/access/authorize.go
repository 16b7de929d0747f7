package access

import (
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/request/internal/errorresponse"
)

// AuthorizeFunc authorizes a request before its handler runs. It removes the denied parts from the
// request and returns how to report them in the response.
type AuthorizeFunc func(r *Permissions, req kmsg.Request) Decision

// Decision is the result of an AuthorizeFunc. The zero value allows the request unchanged.
type Decision struct {
	// Denial, if set, is the response that denies the whole request.
	Denial kmsg.Response
	// Amend, if set, adds the denied parts to the handler's response or removes what the caller may
	// not see.
	Amend func(kmsg.Response)
}

// InHandler is the AuthorizeFunc for requests that the handler authorizes itself, because only the
// handler knows the affected resources.
func InHandler(*Permissions, kmsg.Request) Decision { return Decision{} }

// authorizeAll chains several authorizeFuncs. Each one sees the request as the previous one left
// it.
func authorizeAll(list ...AuthorizeFunc) AuthorizeFunc {
	return func(r *Permissions, req kmsg.Request) Decision {
		var amends []func(kmsg.Response)
		amend := func(resp kmsg.Response) {
			for _, f := range amends {
				f(resp)
			}
		}
		for _, s := range list {
			v := s(r, req)
			if v.Amend != nil {
				amends = append(amends, v.Amend)
			}
			if v.Denial != nil {
				amend(v.Denial)
				return Decision{Denial: v.Denial}
			}
		}
		if len(amends) == 0 {
			return Decision{}
		}
		return Decision{Amend: amend}
	}
}

// OnCluster requires one operation on the cluster for the whole request.
func OnCluster(op acl.Operation) AuthorizeFunc {
	return func(r *Permissions, req kmsg.Request) Decision {
		if r.MayCluster(op) {
			return Decision{}
		}
		r.AuditDenied(req.Key())
		return Decision{Denial: DeniedResponse(req, acl.Cluster)}
	}
}

// DeniedResponse returns the response to a request that is denied entirely.
func DeniedResponse(req kmsg.Request, t acl.ResourceType) kmsg.Response {
	code := DeniedCode(t)
	return errorresponse.New(req, code, DeniedText(code))
}

// DeniedText returns Kafka's message for an authorization error code.
func DeniedText(code kafka.ErrorCode) string {
	switch code {
	case kafka.ErrTopicAuthorizationFailed:
		return "Topic authorization failed."
	case kafka.ErrGroupAuthorizationFailed:
		return "Group authorization failed."
	case kafka.ErrTransactionalIDAuthorizationFailed:
		return "Transactional Id authorization failed."
	case kafka.ErrDelegationTokenAuthorizationFailed:
		return "Delegation Token authorization failed."
	}
	return "Cluster authorization failed."
}

// each authorizes every resource in a list. It removes the denied resources from the list and adds
// them to the response with their error code. If the list becomes empty, the handler is not called,
// because some handlers treat an empty list as all resources.
func each[R kmsg.Request, T any](t acl.ResourceType, list func(R) *[]T, may func(*Permissions, *T) bool) AuthorizeFunc {
	return func(r *Permissions, req kmsg.Request) Decision {
		at := list(req.(R))
		var allowed, out []T
		for i := range *at {
			if may(r, &(*at)[i]) {
				allowed = append(allowed, (*at)[i])
			} else {
				out = append(out, (*at)[i])
				r.AuditDenied(req.Key())
			}
		}
		if len(out) == 0 {
			return Decision{}
		}
		*at = out
		denial := DeniedResponse(req, t)
		*at = allowed
		amend := func(resp kmsg.Response) { join(resp, denial) }
		if len(allowed) > 0 {
			return Decision{Amend: amend}
		}
		resp := req.ResponseKind()
		resp.SetVersion(req.GetVersion())
		amend(resp)
		return Decision{Denial: resp}
	}
}

// join appends the lists of one response to those of another.
func join(to, from kmsg.Response) {
	a, b := reflect.ValueOf(to).Elem(), reflect.ValueOf(from).Elem()
	for i := range a.NumField() {
		if f := a.Field(i); f.Kind() == reflect.Slice && f.Type().Elem().Kind() == reflect.Struct {
			f.Set(reflect.AppendSlice(f, b.Field(i)))
		}
	}
}

func deref(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
