package api

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin/aclpreset"
)

// grantPreset creates the ACLs of a producer or a consumer, and returns them. A dry run only returns them.
func grantPreset(r *request) (any, error) {
	var params struct {
		Principal        string   `json:"principal"`
		Produce          []string `json:"produce"`
		Consume          []string `json:"consume"`
		Groups           []string `json:"groups"`
		TransactionalIDs []string `json:"transactionalIds"`
		Prefixed         bool     `json:"prefixed"`
	}
	if err := body(r, &params); err != nil {
		return nil, err
	}
	r.about = withType(params.Principal)
	granted, err := presetRules(aclpreset.Application{
		Principal: r.about, Host: acl.Everything, Produce: params.Produce, Consume: params.Consume,
		Groups: params.Groups, TransactionalIDs: params.TransactionalIDs, Prefixed: params.Prefixed,
	})
	if err == nil {
		err = r.checkNewACLs(granted)
	}
	if err == nil && r.URL.Query().Get("dry") == "" {
		err = r.admin().CreateACLs(r.Context(), granted)
	}
	if errors.Is(err, kerr.SecurityDisabled) {
		err = badRequest(aclsDisabled)
	}
	var list []rule
	for _, one := range granted {
		list = append(list, newRule(one))
	}
	return map[string]any{"rules": list}, err
}

// presetRules validates an application, and returns its ACLs. As with `moldau user create`, a user who
// consumes without a group gets the group with the user's name.
func presetRules(p aclpreset.Application) ([]acl.Rule, error) {
	who, ok := acl.ParsePrincipal(p.Principal)
	topics := slices.Concat(p.Produce, p.Consume)
	invalid := slices.IndexFunc(topics, func(name string) bool { return !aclpreset.ValidTopic(name) })
	switch {
	case !ok || who.Name == "":
		return nil, badRequest("a principal is required")
	case len(topics) == 0:
		return nil, badRequest("a topic to produce to or to consume from is required")
	case invalid >= 0:
		return nil, badRequest(fmt.Sprintf(`invalid topic name %q: use letters, digits and the characters "-_.", and a prefix instead of a pattern`, topics[invalid]))
	case slices.Contains(p.Groups, "") || slices.Contains(p.TransactionalIDs, ""):
		return nil, badRequest("a group or a transactional ID is empty")
	case who.Type != acl.UserType || who.Name == acl.Everything:
		return p.Rules(), nil
	}
	return p.RulesWithGroup(who.Name), nil
}
