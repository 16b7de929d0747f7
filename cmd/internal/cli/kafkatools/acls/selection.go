package acls

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
)

// resource is a resource pattern, or a filter for such patterns.
type resource struct {
	kind    kmsg.ACLResourceType
	name    string
	pattern kmsg.ACLResourcePatternType
}

func (r resource) String() string {
	return fmt.Sprintf("ResourcePattern(resourceType=%s, name=%s, patternType=%s)", r.kind, r.name, r.pattern)
}

func cluster() resource {
	return resource{kmsg.ACLResourceTypeCluster, "kafka-cluster", kmsg.ACLResourcePatternTypeLiteral}
}

// entry is the part of an ACL that does not name the resource.
type entry struct {
	principal, host string
	operation       kmsg.ACLOperation
	permission      kmsg.ACLPermissionType
}

func (e entry) String() string {
	return fmt.Sprintf("(principal=%s, host=%s, operation=%s, permissionType=%s)", e.principal, e.host, operationName(e.operation), e.permission)
}

// operationNames holds the name of each operation, by its number in the protocol.
var operationNames = [...]string{
	"UNKNOWN", "ANY", "ALL", "READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE", "CLUSTER_ACTION",
	"DESCRIBE_CONFIGS", "ALTER_CONFIGS", "IDEMPOTENT_WRITE", "CREATE_TOKENS", "DESCRIBE_TOKENS", "TWO_PHASE_COMMIT",
}

func operationName(op kmsg.ACLOperation) string {
	if op < 0 || int(op) >= len(operationNames) {
		return operationNames[0]
	}
	return operationNames[op]
}

// parseOperation parses a name such as DescribeConfigs or DESCRIBE_CONFIGS. It returns the unknown
// operation for any other name.
func parseOperation(name string) kmsg.ACLOperation {
	name = strings.ReplaceAll(strings.TrimSpace(name), "_", "")
	return kmsg.ACLOperation(max(0, slices.IndexFunc(operationNames[:], func(known string) bool {
		return strings.EqualFold(strings.ReplaceAll(known, "_", ""), name)
	})))
}

// supported returns the names of the operations on a resource type.
func supported(kind kmsg.ACLResourceType) []string {
	names := "ALL "
	switch kind {
	case kmsg.ACLResourceTypeTopic:
		names += "READ WRITE CREATE DELETE ALTER DESCRIBE DESCRIBE_CONFIGS ALTER_CONFIGS"
	case kmsg.ACLResourceTypeGroup:
		names += "READ DELETE DESCRIBE DESCRIBE_CONFIGS ALTER_CONFIGS"
	case kmsg.ACLResourceTypeCluster:
		names += "CREATE ALTER DESCRIBE CLUSTER_ACTION DESCRIBE_CONFIGS ALTER_CONFIGS IDEMPOTENT_WRITE"
	case kmsg.ACLResourceTypeTransactionalId:
		names += "WRITE DESCRIBE TWO_PHASE_COMMIT"
	case kmsg.ACLResourceTypeDelegationToken:
		names += "DESCRIBE"
	case kmsg.ACLResourceTypeUser:
		names += "CREATE_TOKENS DESCRIBE_TOKENS"
	}
	return strings.Fields(names)
}

// aclSet holds distinct entries for each resource.
type aclSet map[resource][]entry

// add adds the resource even if there are no entries.
func (s aclSet) add(r resource, entries ...entry) { s[r] = java.Distinct(append(s[r], entries...)) }

func patternType(c *tool.Call) (kmsg.ACLResourcePatternType, error) {
	i := slices.Index([]string{"any", "match", "literal", "prefixed"}, strings.ToLower(c.String("resource-pattern-type")))
	if i < 0 {
		return 0, tool.Failf("Cannot parse argument '%s' of option resource-pattern-type", c.String("resource-pattern-type"))
	}
	return kmsg.ACLResourcePatternTypeAny + kmsg.ACLResourcePatternType(i), nil
}

// resources returns the resources that the options select.
func resources(c *tool.Call) (all []resource, err error) {
	pattern, err := patternType(c)
	if pattern == kmsg.ACLResourcePatternTypeLiteral && c.Has("cluster", "idempotent") {
		all = append(all, cluster())
	}
	for _, option := range []struct {
		name string
		kind kmsg.ACLResourceType
	}{
		{"topic", kmsg.ACLResourceTypeTopic}, {"group", kmsg.ACLResourceTypeGroup}, {"transactional-id", kmsg.ACLResourceTypeTransactionalId},
		{"delegation-token", kmsg.ACLResourceTypeDelegationToken}, {"user-principal", kmsg.ACLResourceTypeUser},
	} {
		for _, name := range c.Strings(option.name) {
			if option.kind != kmsg.ACLResourceTypeTransactionalId {
				name = strings.TrimSpace(name)
			}
			all = append(all, resource{option.kind, name, pattern})
		}
	}
	return all, err
}

func principals(c *tool.Call, option string) (all []string, err error) {
	for _, text := range c.Strings(option) {
		kind, name, err := tool.ParsePrincipal(text)
		if err != nil {
			return nil, err
		}
		all = append(all, kind+":"+name)
	}
	return java.Distinct(all), nil
}

// entries returns an entry for each combination of principal, host and operation.
func entries(c *tool.Call, operations []string) (all []entry, err error) {
	for _, permission := range []kmsg.ACLPermissionType{kmsg.ACLPermissionTypeAllow, kmsg.ACLPermissionTypeDeny} {
		prefix := strings.ToLower(permission.String())
		names, err := principals(c, prefix+"-principal")
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			for _, host := range c.Strings(prefix + "-host") {
				for _, operation := range operations {
					all = append(all, entry{name, strings.TrimSpace(host), parseOperation(operation), permission})
				}
			}
		}
	}
	return all, nil
}

// operationsOn returns the operations that the options request on a resource type. The result is
// empty if --producer and --consumer do not apply to the type.
func operationsOn(c *tool.Call, kind kmsg.ACLResourceType) (operations []string) {
	if !c.Has("producer", "consumer") {
		return c.Strings("operation")
	}
	include := func(option string, on kmsg.ACLResourceType, names ...string) {
		if c.Has(option) && kind == on {
			operations = append(operations, names...)
		}
	}
	include("producer", kmsg.ACLResourceTypeTopic, "Write", "Describe", "Create")
	include("producer", kmsg.ACLResourceTypeTransactionalId, "Write", "Describe")
	include("idempotent", kmsg.ACLResourceTypeCluster, "IdempotentWrite")
	include("consumer", kmsg.ACLResourceTypeTopic, "Read", "Describe")
	include("consumer", kmsg.ACLResourceTypeGroup, "Read")
	return operations
}

// requested returns the ACLs to add or remove. A resource has no entries if no principal is given.
func requested(c *tool.Call) (aclSet, error) {
	all, err := resources(c)
	if err := cmp.Or(err, options.Reject(len(all) == 0, "You must provide at least one resource: --topic <topic> or --cluster or --group <group> or --delegation-token <Delegation Token ID>")); err != nil {
		return nil, err
	}
	if c.Has("idempotent") {
		all = append(all, cluster())
	}
	set := aclSet{}
	for _, r := range all {
		operations := operationsOn(c, r.kind)
		if len(operations) == 0 {
			continue
		}
		list, err := entries(c, operations)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(list, func(e entry) bool { return !slices.Contains(supported(r.kind), operationName(e.operation)) }) {
			return nil, options.Errorf("ResourceType %s only supports operations %s", r.kind, java.List(supported(r.kind)))
		}
		set.add(r, list...)
	}
	return set, nil
}
