package acl

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/clikit"
)

// ruleFlags select the resources, principals and operations of ACLs.
type ruleFlags struct {
	topics, groups, txns []string
	tokens, tokenOwners  []string
	cluster, prefixed    bool
	allow, deny, hosts   []string
	operations           []string
	producer, consumer   bool
}

// registerResources adds the flags that select resources.
func (f *ruleFlags) registerResources(c *cobra.Command) {
	c.Flags().StringArrayVar(&f.topics, "topic", nil, "topic name, or '*' for all topics (repeatable)")
	c.Flags().StringArrayVar(&f.groups, "group", nil, "consumer group ID, or '*' for all groups (repeatable)")
	c.Flags().StringArrayVar(&f.txns, "transactional-id", nil, "transactional ID, or '*' for all IDs (repeatable)")
	c.Flags().StringArrayVar(&f.tokens, "delegation-token", nil, "delegation token ID, or '*' for all tokens (repeatable)")
	c.Flags().StringArrayVar(&f.tokenOwners, "user-principal", nil, "user whose delegation tokens may be created or described, or '*' for all users (repeatable)")
	c.Flags().BoolVar(&f.cluster, "cluster", false, "select the cluster resource")
}

// register adds all flags that define an ACL.
func (f *ruleFlags) register(c *cobra.Command) {
	f.registerResources(c)
	c.Flags().BoolVar(&f.prefixed, "prefixed", false, "treat resource names as prefixes")
	c.Flags().StringArrayVar(&f.allow, "allow", nil, "user or Group:NAME to allow, or '*' for all users (repeatable)")
	c.Flags().StringArrayVar(&f.deny, "deny", nil, "user or Group:NAME to deny; a deny takes precedence over any allow (repeatable)")
	c.Flags().StringArrayVar(&f.hosts, "host", nil, "client IP address or CIDR range; all hosts by default (repeatable)")
	c.Flags().StringSliceVar(&f.operations, "operation", nil, "operations: "+operationNames)
	c.Flags().BoolVar(&f.producer, "producer", false, "instead of --operation: create and write the topics, register their schemas, and use the transactional IDs")
	c.Flags().BoolVar(&f.consumer, "consumer", false, "instead of --operation: read the topics and their schemas, and use the groups")
}

const operationNames = "read, write, create, delete, alter, describe, cluster-action, describe-configs, alter-configs, idempotent-write, create-tokens, describe-tokens or all"

// Operations returns the values of --operation.
func Operations() []string {
	return strings.Split(strings.Replace(operationNames, " or ", ", ", 1), ", ")
}

type resource struct {
	kind acl.ResourceType
	name string
}

// resources returns the selected resources, sorted by type.
func (f *ruleFlags) resources() []resource {
	var out []resource
	for kind, names := range map[acl.ResourceType][]string{acl.Topic: f.topics, acl.Group: f.groups, acl.TransactionalID: f.txns, acl.DelegationToken: f.tokens} { //det:ok sorted below
		for _, name := range names {
			out = append(out, resource{kind, name})
		}
	}
	for _, name := range f.tokenOwners {
		if name != acl.Everything {
			name = principal(name)
		}
		out = append(out, resource{acl.UserResource, name})
	}
	if f.cluster {
		out = append(out, resource{acl.Cluster, acl.ClusterName})
	}
	slices.SortFunc(out, func(a, b resource) int { return int(a.kind) - int(b.kind) })
	return out
}

func (f *ruleFlags) parseOperations() ([]acl.Operation, error) {
	var out []acl.Operation
	for _, name := range f.operations {
		op, ok := acl.ParseOperation(name)
		if !ok || op == acl.AnyOperation {
			return nil, clikit.Usagef("invalid value %q for --operation: must be %s", name, operationNames)
		}
		out = append(out, op)
	}
	return out, nil
}

// rules returns one ACL for each combination of resource, principal, host and operation.
func (f *ruleFlags) rules() ([]acl.Rule, error) {
	operations, err := f.parseOperations()
	switch {
	case err != nil:
		return nil, err
	case len(f.resources()) == 0:
		return nil, clikit.Usagef("a resource is required: use --topic, --group, --transactional-id or --cluster")
	case len(f.allow)+len(f.deny) == 0:
		return nil, clikit.Usagef("a principal is required: use --allow USER or --deny USER")
	case f.producer || f.consumer:
		if len(f.topics) == 0 || f.cluster || len(operations)+len(f.deny)+len(f.tokens)+len(f.tokenOwners) > 0 {
			return nil, clikit.Usagef("--producer and --consumer need --allow and --topic, and also accept only --group, --transactional-id, --prefixed and --host")
		}
		return f.presetRules(), nil
	case len(operations) == 0:
		return nil, clikit.Usagef("an operation is required: use --operation with a value such as read, write or all")
	}
	hosts := f.hosts
	if len(hosts) == 0 {
		hosts = []string{acl.Everything}
	}
	var out []acl.Rule
	for _, r := range f.resources() {
		pattern := acl.Literal
		if f.prefixed && r.kind != acl.Cluster {
			pattern = acl.Prefixed
		}
		for permission, users := range [][]string{acl.Deny: f.deny, acl.Allow: f.allow} {
			for _, user := range users {
				for _, host := range hosts {
					for _, op := range operations {
						out = append(out, acl.Rule{
							Resource: r.kind, Name: r.name, Pattern: pattern, Principal: principal(user), Host: host, Operation: op, Permission: acl.Permission(permission),
						})
					}
				}
			}
		}
	}
	return out, nil
}

// principal adds the prefix "User:" to a name that has no principal type.
func principal(name string) string {
	if _, ok := acl.ParsePrincipal(name); ok {
		return name
	}
	return acl.UserType + ":" + name
}

// warnPrincipalTypes warns about names that contain a colon and are therefore
// parsed as a principal type that no client can have.
func warnPrincipalTypes(a *clikit.App, names ...string) {
	for _, name := range names {
		if p, ok := acl.ParsePrincipal(name); ok && p.Type != acl.UserType && p.Type != acl.GroupType {
			fmt.Fprintf(a.Err, "warning: %s is parsed as a principal of type %s, but only the types User and Group match clients; for a user with this name, write User:%s\n", name, p.Type, name)
		}
	}
}
