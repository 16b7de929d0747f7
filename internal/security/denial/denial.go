// Package denial describes a missing permission, with the command that grants it.
package denial

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/security/servicestate"
)

// Permission is an operation on a resource that a user needs.
type Permission struct {
	// User is empty if the name is unknown, as for a token that only the brokers validate.
	User      string
	Operation acl.Operation
	Resource  acl.ResourceType
	Name      string
	// Prefixed means all resources that start with Name.
	Prefixed bool
}

// Missing returns a sentence that names the user, the resource and the command.
func (p Permission) Missing() string {
	resource := p.resourceType() + " " + p.Name
	switch {
	case p.Resource == acl.Cluster:
		resource = "the cluster"
	case p.Prefixed:
		resource = fmt.Sprintf("every %s that starts with %s", p.resourceType(), p.Name)
	}
	return fmt.Sprintf("%s is missing the %s permission on %s%s", strings.TrimSpace("the user "+p.User), p.Operation, resource, p.Remedy())
}

// NotAuthorized is like Missing, for the response to a user's own request.
func (p Permission) NotAuthorized() string {
	return fmt.Sprintf("User %s is not authorized: this request requires %s on %s %s%s", p.User, p.Operation, p.resourceType(), p.Name, p.Remedy())
}

// Remedy returns the command as a clause that can end a message. It advises no grant on the state topic of a service.
func (p Permission) Remedy() string {
	if p.Resource == acl.Topic && servicestate.IsTopic(p.Name) {
		return "; that topic holds the state of a service, including secrets, so use the service's own commands or API"
	}
	operations := flagForm(p.Operation.String())
	if p.Operation == acl.AlterConfigs && strings.Contains(p.Name, "/") && p.Resource == acl.Topic {
		operations = "describe," + operations // brokers tell a service only the permissions of a user with Describe
	}
	resource := "--" + p.resourceType()
	if p.Resource != acl.Cluster {
		resource += " " + quote(p.Name)
	}
	if p.Prefixed {
		resource += " --prefixed"
	}
	user := cmp.Or(p.User, "USER")
	if strings.Contains(user, ":") { // the command would take the text before the colon as the type
		user = acl.User(user).String()
	}
	const command = "; to grant it, run `moldau acl add --allow %s --operation %s %s`"
	return fmt.Sprintf(command, quote(user), operations, resource)
}

func (p Permission) resourceType() string { return flagForm(p.Resource.String()) }

// flagForm converts a name such as DESCRIBE_CONFIGS to describe-configs.
func flagForm(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "-")) }

var plainWord = regexp.MustCompile(`^[\w/.+:,@%-]+$`)

// quote makes a name one word of a shell command. Callers choose these names, and administrators paste the command.
func quote(name string) string {
	if plainWord.MatchString(name) {
		return name
	}
	return "'" + strings.ReplaceAll(name, "'", `'\''`) + "'"
}
