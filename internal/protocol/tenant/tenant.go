package tenant

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// ResourceType is the config resource type of tenants. Kafka's types are the smaller powers of two.
const ResourceType = extension.ResourceTenant

// The properties of a tenant, in addition to those of its policy.
const (
	Prefix         = "prefix"
	Members        = "members"
	MaxPartitions  = "max.partitions"
	MaxBytes       = "max.bytes"
	MaxConnections = "max.connections"
	ProduceRate    = "produce.byte.rate"
	ConsumeRate    = "consume.byte.rate"
	MutationRate   = "partition.mutation.rate"
	ConnectionRate = "connection.creation.rate"
)

// The read-only properties in which DescribeConfigs reports a tenant's usage of the whole cluster.
const (
	UsedTopics      = "usage.topics"
	UsedPartitions  = "usage.partitions"
	UsedBytes       = "usage.bytes"
	UsedConnections = "usage.connections"
	UsedProduceRate = "usage.produce.byte.rate"
	UsedConsumeRate = "usage.consume.byte.rate"
)

// MemberSeparator separates principals in Members, as in super.users. A principal may contain
// commas.
const MemberSeparator = ";"

// SubjectTopicPrefix precedes a Schema Registry subject in the name of the topic whose ACLs apply
// to the subject. No real topic can have such a name.
const SubjectTopicPrefix = "_schemas/"

const (
	// membersMax keeps the ACLs of a tenant within one metadata batch.
	membersMax = 200
	// nameBytesMax limits names and prefixes, so that a prefix leaves room for a topic name.
	nameBytesMax = 100

	// The defaults protect other tenants from loops that create topics or reconnect.
	defaultMutationRate   = 20
	defaultConnectionRate = 100
)

// Tenant is a team's share of a cluster. It owns the topics, groups, transactional IDs and subjects
// whose names start with its prefix. A limit of zero means no limit.
type Tenant struct {
	Name, Prefix string
	Members      []acl.Principal

	MaxPartitions, MaxBytes, MaxConnections int64
	ProduceRate, ConsumeRate                int64 // bytes per second
	MutationRate                            int64 // partitions created or deleted per second
	ConnectionRate                          int64 // new connections per second on each broker

	Policy Policy
}

// Parse returns the tenant that the properties describe. For the empty name, it accepts only the
// properties of a policy.
func Parse(name string, properties map[string]string) (*Tenant, error) {
	t := &Tenant{Name: name, MutationRate: defaultMutationRate, ConnectionRate: defaultConnectionRate}
	for _, key := range slices.Sorted(maps.Keys(properties)) {
		if err := t.set(key, strings.TrimSpace(properties[key])); err != nil {
			return nil, err
		}
	}
	if err := t.Policy.validate(); err != nil || name == "" {
		return t, err
	}
	if err := checkName(name); err != nil {
		return nil, fmt.Errorf("invalid tenant name %q: %w", name, err)
	}
	if t.Prefix == "" {
		return nil, fmt.Errorf("tenant %s needs a prefix", name)
	}
	return t, nil
}

// Limits returns the tenant's numeric limits by property name.
func (t *Tenant) Limits() map[string]*int64 {
	return map[string]*int64{
		MaxPartitions: &t.MaxPartitions, MaxBytes: &t.MaxBytes, MaxConnections: &t.MaxConnections,
		ProduceRate: &t.ProduceRate, ConsumeRate: &t.ConsumeRate, MutationRate: &t.MutationRate, ConnectionRate: &t.ConnectionRate,
	}
}

func (t *Tenant) set(key, value string) (err error) {
	bound, limit := t.Policy.bounds()[key], t.Limits()[key]
	switch {
	case key == TopicNamePattern:
		err = t.Policy.setPattern(value)
	case bound != nil:
		*bound, err = positive(value)
	case limit == nil && key != Prefix && key != Members:
		return fmt.Errorf("unknown tenant property %q", key)
	case t.Name == "":
		return fmt.Errorf("%s applies to a tenant, not to the topic policy of the cluster", key)
	case key == Prefix:
		t.Prefix, err = value, checkPrefix(value)
	case key == Members:
		t.Members, err = ParseMembers(value)
	default:
		*limit, err = positive(value)
	}
	if err != nil {
		return fmt.Errorf("invalid value %q for %s: %w", value, key, err)
	}
	return nil
}

func positive(value string) (int64, error) {
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil || n <= 0 {
		return 0, errors.New("must be a positive integer")
	}
	return n, nil
}

func checkName(name string) error {
	if valid, _ := regexp.MatchString(`^[a-zA-Z0-9._-]+$`, name); !valid || len(name) > nameBytesMax {
		return fmt.Errorf("must consist of 1 to %d ASCII letters, digits, '.', '_' and '-'", nameBytesMax)
	}
	return nil
}

func checkPrefix(prefix string) error {
	if strings.HasPrefix(prefix, "_") {
		return errors.New("must not start with '_', because the names of internal topics do")
	}
	return checkName(prefix)
}

// ParseMembers parses the value of Members.
func ParseMembers(list string) (members []acl.Principal, err error) {
	for text := range strings.SplitSeq(list, MemberSeparator) {
		if text = strings.TrimSpace(text); text == "" {
			continue
		}
		kind, name, _ := strings.Cut(text, ":")
		member := acl.Principal{Type: kind, Name: name}
		switch {
		case kind == acl.GroupType:
			return nil, fmt.Errorf("%q must have the form User:NAME: a group cannot be a member, but ACLs can give it access to the tenant's prefix", text)
		case kind != "User" || name == "":
			return nil, fmt.Errorf("%q must have the form User:NAME", text)
		case name == "*" || name == "ANONYMOUS":
			return nil, fmt.Errorf("%s is not an individual user", text)
		case len(members) == membersMax:
			return nil, fmt.Errorf("a tenant can have at most %d members", membersMax)
		case !slices.Contains(members, member):
			members = append(members, member)
		}
	}
	return members, nil
}

// Owns reports whether a name starts with the tenant's prefix.
func (t *Tenant) Owns(name string) bool { return strings.HasPrefix(name, t.Prefix) }

// Rules returns the ACLs of the tenant's members. A nil tenant has none.
func (t *Tenant) Rules() (rules []acl.Rule) {
	if t == nil {
		return nil
	}
	for _, member := range t.Members {
		allow := func(resource acl.ResourceType, prefix string) {
			rules = append(rules, acl.Rule{
				Resource: resource, Name: prefix, Pattern: acl.Prefixed,
				Principal: member.String(), Host: "*", Operation: acl.All, Permission: acl.Allow,
			})
		}
		allow(acl.Topic, t.Prefix)
		allow(acl.Group, t.Prefix)
		allow(acl.TransactionalID, t.Prefix)
		allow(acl.Topic, SubjectTopicPrefix+t.Prefix)
	}
	return rules
}
