package apiv3

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/service"
)

// aclData is an ACL or a filter, with the names of the API.
type aclData struct {
	Resource   string `json:"resource_type"`
	Name       string `json:"resource_name"`
	Pattern    string `json:"pattern_type"`
	Principal  string `json:"principal"`
	Host       string `json:"host"`
	Operation  string `json:"operation"`
	Permission string `json:"permission"`
}

// named returns the value with a name, or the zero value, which means unknown.
func named[T fmt.Stringer](name string, values ...T) (unknown T) {
	for _, v := range values {
		if strings.EqualFold(v.String(), name) {
			return v
		}
	}
	return unknown
}

func (d aclData) rule() acl.Rule {
	r := acl.Rule{Name: d.Name, Principal: d.Principal, Host: d.Host}
	r.Resource, _ = acl.ParseResourceType(d.Resource)
	r.Operation, _ = acl.ParseOperation(d.Operation)
	r.Pattern = named(d.Pattern, acl.AnyPattern, acl.Match, acl.Literal, acl.Prefixed)
	r.Permission = named(d.Permission, acl.AnyPermission, acl.Deny, acl.Allow)
	return r
}

func queryOf(r acl.Rule) url.Values {
	return url.Values{
		"resource_type": {r.Resource.String()}, "resource_name": {r.Name}, "pattern_type": {r.Pattern.String()},
		"principal": {r.Principal}, "host": {r.Host}, "operation": {r.Operation.String()}, "permission": {r.Permission.String()},
	}
}

func (c *call) aclURL(r acl.Rule) string { return c.root().url + "/acls?" + queryOf(r).Encode() }

func (c *call) aclResource(r acl.Rule) object {
	fields := object{}
	for name, values := range queryOf(r) { //det:ok copies a map
		fields[name] = values[0]
	}
	return c.resource("KafkaAcl", location{url: c.aclURL(r)}, fields)
}

// matchingACLs returns the ACLs that the query selects. fallback replaces a missing type, operation or permission.
func (c *call) matchingACLs(fallback string) ([]acl.Rule, error) {
	query, err := url.ParseQuery(c.URL.RawQuery)
	if err != nil {
		return nil, badRequest("The query is invalid: %v", err)
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if !queryOf(acl.Rule{}).Has(name) { // ignoring it would widen a deletion
			return nil, badRequest("The parameter %q is unknown.", name)
		}
	}
	enum := func(name string) string { return cmp.Or(query.Get(name), fallback) }
	optional := func(name string) *string {
		if query.Get(name) == "" {
			return nil
		}
		return new(query.Get(name))
	}
	r := aclData{Resource: enum("resource_type"), Pattern: enum("pattern_type"), Operation: enum("operation"), Permission: enum("permission")}.rule()
	filter := acl.Filter{
		Resource: r.Resource, Pattern: r.Pattern, Operation: r.Operation, Permission: r.Permission,
		Name: optional("resource_name"), Principal: optional("principal"), Host: optional("host"),
	}
	if problem := filter.Check(); problem != "" {
		return nil, badRequest("The filter needs a valid resource_type, pattern_type, operation and permission: %s", problem)
	}
	all, err := c.Admin().ListACLs(c.Context())
	return slices.DeleteFunc(all, func(r acl.Rule) bool { return !filter.Matches(&r) }), err
}

func searchACLs(c *call, found func(object)) error {
	rules, err := c.matchingACLs("ANY")
	for _, r := range rules {
		found(c.aclResource(r))
	}
	return err
}

func deleteACLs(c *call) error {
	service.Audit(c.Context(), "ACL", c.URL.RawQuery)
	rules, err := c.matchingACLs("")
	if err != nil {
		return err
	}
	if _, err := c.Admin().DeleteACLs(c.Context(), rules); err != nil {
		return err
	}
	var deleted []object
	for _, r := range rules {
		deleted = append(deleted, c.aclResource(r))
	}
	return c.Reply(http.StatusOK, object{"data": deleted})
}

func (c *call) create(given ...aclData) error {
	var rules []acl.Rule
	for i, d := range given {
		rules = append(rules, d.rule())
		if err := rules[i].Check(); err != nil {
			return badRequest("ACL %d is invalid: %v", i, err)
		}
	}
	service.Audit(c.Context(), "ACL", fmt.Sprint(rules))
	return c.Admin().CreateACLs(c.Context(), rules)
}

func createACL(c *call) error {
	body, err := decode[aclData](c)
	if err != nil {
		return err
	}
	if err := c.create(*body); err != nil {
		return err
	}
	c.SetHeader("Location", c.aclURL(body.rule()))
	return c.Send(http.StatusCreated, nil)
}

func createACLs(c *call) error {
	body, err := decode[struct {
		Data []aclData `json:"data"`
	}](c)
	if err != nil {
		return err
	}
	if err := c.create(body.Data...); err != nil {
		return err
	}
	return c.Send(http.StatusCreated, nil)
}
