package api

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/security/rulecheck"
	"github.com/moldau/moldau/internal/security/servicestate"
)

const aclsDisabled = "ACLs are disabled on this cluster, so every operation is allowed. Set authorizer.class.name to enable them."

// rule is the JSON form of an ACL. Enumerations use Kafka's names in lower case.
type rule struct {
	Principal  string `json:"principal"`
	Host       string `json:"host"`
	Resource   string `json:"resource"` // topic, group, cluster, transactional_id, ...
	Name       string `json:"name"`
	Pattern    string `json:"pattern"` // literal or prefixed
	Operation  string `json:"operation"`
	Permission string `json:"permission"` // allow or deny
}

func newRule(r acl.Rule) rule {
	return rule{
		r.Principal, r.Host, strings.ToLower(r.Resource.String()), r.Name, strings.ToLower(r.Pattern.String()),
		strings.ToLower(r.Operation.String()), strings.ToLower(r.Permission.String()),
	}
}

// withType adds the type User to a principal that has no type.
func withType(principal string) string {
	if principal == "" || strings.Contains(principal, ":") {
		return principal
	}
	return acl.User(principal).String()
}

// rules returns the selected ACLs in their JSON form, sorted.
func rules(r *request, selected func(*acl.Rule) bool) (list []rule, err error) {
	described, err := r.admin().ListACLs(r.Context())
	for _, d := range described {
		if !selected(&d) {
			continue
		}
		list = append(list, newRule(d))
	}
	slices.SortFunc(list, func(a, b rule) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	return list, err
}

func topicACLs(r *request) (any, error) { return resourceACLs(r, acl.Topic, r.PathValue("topic")) }

func groupACLs(r *request) (any, error) { return resourceACLs(r, acl.Group, r.URL.Query().Get("name")) }

// resourceACLs returns the literal, prefixed and wildcard ACLs that apply to a resource.
func resourceACLs(r *request, of acl.ResourceType, name string) (any, error) {
	filter := acl.Filter{Resource: of, Name: &name, Pattern: acl.Match, Operation: acl.AnyOperation, Permission: acl.AnyPermission}
	list, err := rules(r, filter.Matches)
	if errors.Is(err, kerr.SecurityDisabled) {
		return map[string]any{"rules": []rule{}, "rulesError": aclsDisabled}, nil
	}
	return map[string]any{"rules": orEmpty(list)}, err
}

// access returns the ACLs, SCRAM users and client quotas. Each list comes with the error, if any,
// that prevented reading it.
func access(r *request) (any, error) {
	result := map[string]any{}
	list, err := rules(r, func(*acl.Rule) bool { return true })
	result["rules"], result["rulesError"] = orEmpty(list), errorText(err)
	if errors.Is(err, kerr.SecurityDisabled) {
		result["rulesError"] = aclsDisabled
	}
	if slices.ContainsFunc(list, func(r rule) bool { return strings.HasPrefix(r.Principal, acl.GroupType+":") }) {
		warning, err := r.admin().GroupsWarning(r.Context())
		result["rulesWarning"] = cmp.Or(warning, errorText(err))
	}
	superUsers := []string{}
	configs, _ := r.liveBrokerConfigs() // the page is useful without the super users
	for text := range strings.SplitSeq(configs["super.users"], ";") {
		p, ok := acl.ParsePrincipal(strings.TrimSpace(text))
		if ok {
			superUsers = append(superUsers, p.String())
		}
	}
	result["superUsers"] = superUsers
	type user struct {
		Name       string   `json:"name"`
		Mechanisms []string `json:"mechanisms"`
	}
	users := []user{}
	listed, err := r.admin().ListUsers(r.Context())
	for _, u := range listed {
		users = append(users, user{u.User, slices.Sorted(maps.Keys(u.Mechanisms))})
	}
	result["users"], result["usersError"] = users, errorText(err)
	type quota struct {
		Who    string             `json:"who"`
		Of     map[string]string  `json:"of"` // the entity, in the form that setQuota accepts
		Values map[string]float64 `json:"values"`
	}
	quotas := []quota{}
	described, err := r.admin().ListQuotas(r.Context())
	for _, q := range described {
		var parts []string
		one := quota{Of: map[string]string{}, Values: map[string]float64{}}
		for _, e := range q.Entity {
			part := "all other " + e.Type + "s"
			if e.Name != nil {
				part = e.Type + " " + *e.Name
			}
			parts = append(parts, part)
			one.Of[strings.TrimSuffix(e.Type, "-id")] = textOr(e.Name)
		}
		one.Who = strings.Join(parts, ", ")
		for _, v := range q.Values {
			one.Values[v.Key] = v.Value
		}
		quotas = append(quotas, one)
	}
	result["quotas"], result["quotasError"] = quotas, errorText(err)
	return result, nil
}

func orEmpty[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

// parseRule reads and validates the ACL in the request body.
func parseRule(r *request) (parsed acl.Rule, err error) {
	var out rule
	if err := body(r, &out); err != nil {
		return parsed, err
	}
	resource, ok := acl.ParseResourceType(out.Resource)
	operation, known := acl.ParseOperation(out.Operation)
	if out.Host == "" {
		out.Host = "*"
	}
	out.Principal = withType(out.Principal)
	switch {
	case !ok:
		err = badRequest(fmt.Sprintf("unknown resource type %q", out.Resource))
	case !known:
		err = badRequest(fmt.Sprintf("unknown operation %q", out.Operation))
	case out.Permission != "allow" && out.Permission != "deny":
		err = badRequest("permission must be allow or deny")
	case out.Pattern != "literal" && out.Pattern != "prefixed":
		err = badRequest("pattern must be literal or prefixed")
	case out.Principal == "":
		err = badRequest("a principal is required")
	}
	r.about = fmt.Sprintf("%s: %s %s %s %s", out.Principal, out.Permission, out.Operation, out.Resource, out.Name)
	parsed = acl.Rule{
		Resource: resource, Name: out.Name, Pattern: acl.Literal,
		Principal: out.Principal, Host: out.Host, Operation: operation, Permission: acl.Allow,
	}
	if out.Pattern == "prefixed" {
		parsed.Pattern = acl.Prefixed
	}
	if out.Permission == "deny" {
		parsed.Permission = acl.Deny
	}
	return parsed, err
}

func addRule(r *request) (any, error) {
	parsed, err := parseRule(r)
	if err != nil {
		return nil, err
	}
	if err := r.checkNewACLs([]acl.Rule{parsed}); err != nil {
		return nil, err
	}
	return nil, r.admin().CreateACLs(r.Context(), []acl.Rule{parsed})
}

// checkNewACLs rejects ACLs that cannot apply. It also rejects ACLs that expose the state of a service, unless the
// request confirms that.
func (r *request) checkNewACLs(rules []acl.Rule) error {
	err := rulecheck.ACLs(rules)
	if err == nil {
		err = r.admin().CheckDenials(r.Context(), rules)
	}
	if err != nil {
		return badRequest(err.Error())
	}
	if r.confirms(servicestate.Flag) {
		return nil
	}
	denied, _ := deniedOperations(r.Context(), acl.Cluster, acl.ClusterName)
	if slices.Contains(denied, acl.Alter) { // the cluster rejects the change, and a confirmation would not help
		return nil
	}
	err = r.admin().ServiceState(r.Context()).Check(rules)
	if err != nil {
		return badRequest(err.Error() + "; use narrower names, or select \"Expose the state of services\"")
	}
	return nil
}

func removeRule(r *request) (any, error) {
	parsed, err := parseRule(r)
	if err != nil {
		return nil, err
	}
	if err := r.admin().CheckNotOfTenant(r.Context(), []acl.Rule{parsed}); err != nil {
		return nil, err
	}
	removed, err := r.admin().DeleteACLs(r.Context(), []acl.Rule{parsed})
	if err == nil && removed == 0 {
		err = httpError{404, "the ACL does not exist"}
	}
	return nil, err
}

// checkAccess reports whether the ACLs allow a principal to perform an operation, and names the
// deciding ACL. It sees super users only if the caller may describe the broker configuration.
func checkAccess(r *request) (any, error) {
	q := r.URL.Query()
	resource, known := acl.ParseResourceType(q.Get("resource"))
	operation, ok := acl.ParseOperation(q.Get("operation"))
	name := q.Get("principal")
	if !known || !ok || name == "" {
		return nil, badRequest("a principal, a valid operation and a valid resource type are required")
	}
	who, err := admin.ParseCaller(name, q.Get("host"), q["memberOf"])
	if err != nil {
		return nil, badRequest(err.Error())
	}
	d, err := r.admin().CheckAccess(r.Context(), who, operation, resource, q.Get("name"))
	if errors.Is(err, kerr.SecurityDisabled) {
		return map[string]any{"allowed": true, "why": aclsDisabled}, nil
	}
	if err != nil {
		return nil, err
	}
	why := "No ACL allows this operation. The broker properties super.users and allow.everyone.if.no.acl.found may still allow it."
	if d.Rule != nil {
		why = d.Rule.String()
	} else if d.Allowed {
		why = "The broker property super.users or allow.everyone.if.no.acl.found allows this operation."
	}
	return map[string]any{"allowed": d.Allowed, "why": why, "notes": orEmpty(d.Notes)}, nil
}
