package api

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/protocol/tenant"
	"github.com/moldau/moldau/internal/security/denial"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/registry/internal/store"
)

// notAuthorized is the error code for a caller without the required permission.
const notAuthorized = 40301

// authorize checks the caller's permission on the whole registry. A caller without it may still
// have permissions on single subjects, as the members of a tenant do.
func (c *call) authorize(change bool) error {
	denied := c.api.Core.May(c.Context(), change)
	var storeErr *store.Error
	if c.api.Permitted == nil || !errors.As(denied, &storeErr) || storeErr.Code != notAuthorized {
		return denied
	}
	if allowed, err := c.allowedBySubject(change); err != nil || allowed {
		return err
	}
	return cmp.Or(c.subjectDenial(change), denied)
}

// subjectDenial returns the error for a missing permission on the subject in the path, or nil. Its
// remedy grants less than a permission on the whole registry.
func (c *call) subjectDenial(change bool) error {
	caller, subject := service.CallerOf(c.Context()), store.CleanName(c.PathValue("subject"))
	if caller == nil || !strings.Contains(c.Pattern, "/subjects/{subject}") {
		return nil
	}
	if allowed, err := c.permitsAll(change, []string{subject}); allowed || err != nil {
		return nil
	}
	missing := denial.Permission{User: caller.Name, Operation: acl.Read, Resource: acl.Topic, Name: tenant.SubjectTopicPrefix + subject}
	if change {
		missing.Operation = acl.Write
	}
	return &store.Error{Code: notAuthorized, Message: missing.NotAuthorized()}
}

// allowedBySubject reports whether the caller's permissions on subjects cover the call.
func (c *call) allowedBySubject(change bool) (bool, error) {
	switch _, path, _ := strings.Cut(c.Pattern, " "); {
	case path == "/subjects", path == "/schemas":
		c.onlyPermitted = true
		return c.permitsAny(c.api.Store.Subjects(store.AllContexts, c.filter()))
	case path == "/schemas/ids/{id}", path == "/schemas/ids/{id}/schema":
		id, err := c.id()
		if err != nil {
			return false, err
		}
		return c.permitsAny(c.subjectsWithID(id, c.subjectParam()))
	case path == "/schemas/guids/{guid}":
		var subjects []string
		for _, id := range c.contextIDs() {
			subjects = append(subjects, c.subjectsWithID(id.ID, ":"+id.Context+":")...)
		}
		return c.permitsAny(subjects)
	case strings.HasPrefix(path, "/subjects/"), strings.HasPrefix(path, "/compatibility/subjects/"), path == "/config/{subject}":
		return c.permitsSubjectCall(change)
	case path == "/mode/{subject}": // the import mode would let a subject choose IDs, which all subjects share
		allowed, err := c.permitsSubjectCall(false)
		return allowed && !change, err
	}
	return false, nil
}

// permitsSubjectCall checks the subject in the path, and the subjects that the body refers to.
func (c *call) permitsSubjectCall(change bool) (bool, error) {
	var body struct {
		Alias      string
		References []struct{ Subject string }
	}
	_ = json.Unmarshal(c.body, &body) // the handler rejects a malformed body
	subjects := []string{store.CleanName(c.PathValue("subject")), c.subject()}
	if body.Alias != "" {
		subjects = append(subjects, store.CleanName(body.Alias))
	}
	var referenced []string
	for _, r := range body.References {
		referenced = append(referenced, store.CleanName(r.Subject))
	}
	if allowed, err := c.permitsAll(change, subjects); !allowed {
		return false, err
	}
	return c.permitsAll(false, referenced)
}

// subjectsWithID returns the subjects that have a schema, also in deleted versions: records may
// still use it.
func (c *call) subjectsWithID(id int32, context string) (subjects []string) {
	versions, _ := c.api.Store.VersionsOfID(id, context, true)
	for _, v := range versions {
		subjects = append(subjects, v.Subject)
	}
	return subjects
}

// permittedSchemas removes the versions and the aliases whose subjects the caller may not read.
func (c *call) permittedSchemas(listed []store.Listed) ([]store.Listed, error) {
	var subjects []string
	for _, l := range listed {
		subjects = append(append(subjects, l.Subject), l.Aliases...)
	}
	permitted, err := c.api.Permitted(c.Context(), false, slices.Compact(slices.Sorted(slices.Values(subjects))))
	if err != nil {
		return nil, err
	}
	slices.Sort(permitted)
	hidden := func(subject string) bool {
		_, found := slices.BinarySearch(permitted, subject)
		return !found
	}
	listed = slices.DeleteFunc(listed, func(l store.Listed) bool { return hidden(l.Subject) })
	for i := range listed {
		listed[i].Aliases = slices.DeleteFunc(slices.Clone(listed[i].Aliases), hidden) // versions share the list
	}
	return listed, nil
}

func (c *call) permitsAll(change bool, subjects []string) (bool, error) {
	subjects = slices.Compact(slices.Sorted(slices.Values(subjects)))
	permitted, err := c.api.Permitted(c.Context(), change, subjects)
	return err == nil && len(permitted) == len(subjects), err
}

func (c *call) permitsAny(subjects []string) (bool, error) {
	permitted, err := c.api.Permitted(c.Context(), false, subjects)
	return len(permitted) > 0, err
}
