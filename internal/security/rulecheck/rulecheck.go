// Package rulecheck rejects ACLs, quotas and user names that the cluster would store, but that could never apply.
//
// The brokers accept them, as Kafka does. Check only new rules, so that an existing one can still be removed.
package rulecheck

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/moldau/moldau/acl"
)

// ReservedPrefix starts the names of the users of nodes, services and the operator.
const ReservedPrefix = "moldau-"

// topicOrObject matches a topic name, and the names under which services authorize their objects: STATE-TOPIC/NAME,
// sql-function:NAME and sql-type:NAME.
const topicOrObject = `^([\w.-]{1,249}|([\w.-]+/|sql-function:|sql-type:).*)$`

// ACL returns an error if an ACL can match no request.
func ACL(r acl.Rule) error {
	who, _ := acl.ParsePrincipal(r.Principal)
	_, invalidRange := netip.ParsePrefix(r.Host)
	switch {
	case strings.EqualFold(who.Type, acl.UserType) && who.Type != acl.UserType:
		return fmt.Errorf("invalid principal %q: the type is case-sensitive, so write User:%s", r.Principal, who.Name)
	case who.Type != acl.UserType && who.Type != acl.GroupType:
		return fmt.Errorf("invalid principal %q: only the types User and Group match clients; "+
			"for a user with this name, write User:%[1]s", r.Principal)
	case isPadded(who.Name) || hasType(who.Name):
		return fmt.Errorf("invalid principal %q: expected User:NAME or Group:NAME, without spaces around NAME",
			r.Principal)
	case isPatternOrList(who.Name):
		return fmt.Errorf("invalid principal %q: ACLs have no patterns or lists, so use one ACL for each user, or *",
			r.Principal)
	case r.Host != acl.Everything && !acl.IsAddress(r.Host) && invalidRange != nil:
		return fmt.Errorf("invalid host %q: must be an IP address, a range such as 10.0.0.0/24, or *", r.Host)
	}
	return resourceName(r)
}

func resourceName(r acl.Rule) error {
	switch {
	case r.Name == acl.Everything && r.Pattern == acl.Prefixed:
		return errors.New("the prefix * matches only names that start with an asterisk: use the literal name *")
	case r.Name == acl.Everything:
		return nil
	case isPadded(r.Name):
		return fmt.Errorf("invalid resource name %q: remove the spaces around it", r.Name)
	case strings.HasSuffix(r.Name, "*"):
		return fmt.Errorf("invalid resource name %q: ACLs have no patterns, so use the prefix %q instead",
			r.Name, strings.TrimRight(r.Name, "*"))
	case r.Resource == acl.Topic && !regexp.MustCompile(topicOrObject).MatchString(r.Name):
		return fmt.Errorf(`invalid topic name %q: use letters, digits and the characters "-_.", `+
			"and one ACL for each topic", r.Name)
	}
	return nil
}

// ACLs returns the first error of ACL, or one for an operation that its resource does not have. A command with several
// operations and resources combines all of them, so each operation and each type only needs one ACL that applies.
func ACLs(rules []acl.Rule) error {
	operations, types := map[acl.Operation]bool{}, map[acl.ResourceType]bool{}
	for _, r := range rules {
		err := ACL(r)
		if err != nil {
			return err
		}
		if hasOperation(r.Resource, r.Operation) {
			operations[r.Operation] = true
			types[r.Resource] = true
		}
	}
	for _, r := range rules {
		if !operations[r.Operation] || !types[r.Resource] {
			return fmt.Errorf("the operation %s does not apply to the resource type %s, whose operations are %v",
				r.Operation, r.Resource, acl.OperationsOf(r.Resource))
		}
	}
	return nil
}

func hasOperation(t acl.ResourceType, op acl.Operation) bool {
	deletesTopics := t == acl.Cluster && op == acl.Delete // as in Kafka, which does not list it either
	return op == acl.All || deletesTopics || slices.Contains(acl.OperationsOf(t), op)
}

// isPatternOrList accepts the distinguished name of a certificate.
func isPatternOrList(name string) bool {
	return name != acl.Everything && strings.ContainsAny(name, "*,") && !strings.Contains(name, "=")
}

// QuotaName returns an error if a quota for the user or the client ID with a name would limit nobody. kind is Kafka's
// entity type.
func QuotaName(kind, name string) error {
	defaults := []string{"default", "<default>", acl.Everything}
	switch {
	case slices.Contains(defaults, strings.ToLower(name)):
		return fmt.Errorf("a quota for the %s %q applies only to that exact name: select the default %[1]s instead",
			kind, name)
	case isPadded(name):
		return fmt.Errorf("invalid %s %q: remove the spaces around it", kind, name)
	case strings.HasSuffix(name, "*") && !strings.Contains(name, "="):
		return fmt.Errorf("invalid %s %q: quotas have no patterns, so name one %[1]s or select the default", kind, name)
	case kind == "user" && hasType(name):
		return fmt.Errorf("invalid user %q: a quota takes the name of one user, without a principal type", name)
	}
	return nil
}

// UserName returns an error if a new user with a password must not have a name.
func UserName(name string) error {
	switch {
	case isPadded(name) || strings.ContainsFunc(name, unicode.IsControl):
		return fmt.Errorf("invalid name %q: remove the spaces around it, and all control characters", name)
	case strings.Contains(name, ":"):
		return fmt.Errorf("invalid name %q: a name with a colon cannot sign in to the console or to a service", name)
	case name == acl.Everything:
		return fmt.Errorf("invalid name %q: its ACLs would apply to all users", name)
	case isPatternOrList(name):
		return fmt.Errorf("invalid name %q: in an ACL, it would look like a pattern or a list", name)
	case name == acl.Anonymous.Name:
		return fmt.Errorf("invalid name %q: its ACLs would apply to all unauthenticated clients", name)
	case strings.HasPrefix(name, ReservedPrefix):
		return fmt.Errorf("invalid name %q: the prefix %s is reserved for nodes and services", name, ReservedPrefix)
	}
	return nil
}

func isPadded(name string) bool { return name == "" || name != strings.TrimSpace(name) }

// hasType reports whether a name starts with a principal type, in any case.
func hasType(name string) bool {
	kind, _, found := strings.Cut(name, ":")
	return found && (strings.EqualFold(kind, acl.UserType) || strings.EqualFold(kind, acl.GroupType))
}
