package api

import (
	"net/http"
	"slices"
	"strings"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/registry/internal/store"
)

// notAuthorized is the error code for a caller without the required permission.
const notAuthorized = 40301

// wholeRegistry is the name whose ACLs protect the global settings and the modes.
const wholeRegistry = ""

// authorize checks the caller's permissions on all subjects that a call uses. The handlers use the values that it
// has decoded. It must make all checks of a change, because the leader does not know a caller that has presented a
// certificate to another instance.
func (c *call) authorize(change bool) error {
	onTopic := acl.Read
	if change {
		onTopic = acl.Write
	}
	unrestricted, err := c.api.Subjects.Unrestricted(c.Context(), onTopic)
	if unrestricted || err != nil {
		return err
	}
	c.restricted = true
	switch _, path, _ := strings.Cut(c.Pattern, " "); {
	case path == "/subjects", path == "/schemas":
		return c.requireAny(append(c.api.Store.Subjects(store.AllContexts, c.filter()), wholeRegistry))
	case strings.HasPrefix(path, "/schemas/ids/"):
		return c.authorizeID()
	case strings.HasPrefix(path, "/schemas/guids/"):
		var subjects []string
		for _, id := range c.contextIDs() {
			subjects = append(subjects, c.subjectsWithID(id.ID, ":"+id.Context+":")...)
		}
		return c.requireAny(subjects)
	case strings.Contains(path, "/subjects/"):
		return c.authorizeSubject(change)
	case strings.HasPrefix(path, "/contexts/"):
		return c.require(acl.Delete, contextPrefix(c.pathSubject()))
	case !change:
		return c.require(acl.Read, c.pathSubject())
	case strings.HasPrefix(path, "/mode"): // the import mode lets a subject choose IDs, which all subjects share
		return c.require(acl.AlterConfigs, c.pathSubject(), wholeRegistry)
	}
	return c.authorizeConfigChange()
}

// authorizeSubject authorizes a call for the versions of a subject. An alias needs the permission on both names.
func (c *call) authorizeSubject(change bool) error {
	names := []string{c.pathSubject(), c.subject()}
	switch {
	case c.Method == http.MethodDelete:
		return c.require(acl.Delete, names...)
	case c.Method != http.MethodPost:
		return c.require(acl.Read, names...)
	case strings.HasSuffix(c.Pattern, "/tags"):
		return c.authorizeTags(names)
	}
	op := acl.Read
	if change {
		op = acl.Write
	}
	err := c.require(op, names...)
	if err != nil {
		return err
	}
	candidate, err := c.candidate()
	if err != nil {
		return err
	}
	err = c.require(acl.Read, candidate.ReferencedSubjects()...)
	if err != nil || !change {
		return err
	}
	if c.on("force") || c.api.Store.ChangesRules(candidate) { // force skips the compatibility check
		return c.require(acl.AlterConfigs, c.subject())
	}
	return nil
}

// authorizeTags also checks the subject that receives the new version, which can be in another context.
func (c *call) authorizeTags(names []string) error {
	err := c.require(acl.Write, names...)
	if err != nil {
		return err
	}
	one, err := c.found(false)
	if err != nil {
		return err
	}
	err = c.require(acl.Write, one.Subject)
	if err != nil {
		return err
	}
	return c.require(acl.AlterConfigs, one.Subject)
}

// authorizeConfigChange also checks the target of a new alias, because the requests of all users follow the alias.
func (c *call) authorizeConfigChange() error {
	err := c.require(acl.AlterConfigs, c.pathSubject())
	if err != nil || c.Method == http.MethodDelete {
		return err
	}
	change, err := decoded[store.ConfigChange](c)
	if err != nil {
		return err
	}
	target, err := change.AliasTarget(c.pathSubject())
	if err != nil || target == "" {
		return err
	}
	return c.require(acl.AlterConfigs, target)
}

// authorizeID requires Read on one of the subjects that use the ID in the path.
func (c *call) authorizeID() error {
	id, err := c.id()
	if err != nil {
		return err
	}
	subjects, named := c.subjectsWithID(id, c.subjectParam()), store.CleanName(c.query().Get("subject"))
	permitted, err := c.permitted(subjects)
	switch {
	case len(permitted) > 0 || err != nil:
		return err
	case slices.Contains(subjects, named):
		return c.api.Subjects.Denied(c.Context(), acl.Read, named)
	}
	return c.requireAny(subjects)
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

func (c *call) require(op acl.Operation, subjects ...string) error {
	return c.api.Subjects.Require(c.Context(), op, subjects...)
}

// requireAny requires Read on one of the subjects. The denial does not reveal their names.
func (c *call) requireAny(subjects []string) error {
	if len(subjects) == 0 {
		subjects = []string{wholeRegistry}
	}
	permitted, err := c.permitted(subjects)
	if len(permitted) > 0 || err != nil {
		return err
	}
	return c.api.Subjects.DeniedAll(c.Context(), acl.Read)
}

// permitted returns the subjects that the caller may read.
func (c *call) permitted(subjects []string) ([]string, error) {
	if !c.restricted {
		return subjects, nil
	}
	return c.api.Subjects.Permitted(c.Context(), subjects, acl.Read)
}

// visible returns a version that a lookup has found, or nil. The lookup of an unqualified subject also searches the
// other contexts, whose subjects have their own ACLs.
func (c *call) visible(one *store.Schema) (*store.Schema, error) {
	if one == nil || one.Subject == c.subject() {
		return one, nil
	}
	permitted, err := c.permitted([]string{one.Subject})
	if len(permitted) == 0 {
		return nil, err
	}
	return one, nil
}

// permittedSchemas removes the versions and the aliases whose subjects the caller may not read.
func (c *call) permittedSchemas(listed []store.Listed) ([]store.Listed, error) {
	var subjects []string
	for _, l := range listed {
		subjects = append(append(subjects, l.Subject), l.Aliases...)
	}
	permitted, err := c.permitted(slices.Compact(slices.Sorted(slices.Values(subjects))))
	if err != nil {
		return nil, err
	}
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
