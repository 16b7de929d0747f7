// Package servicestate recognizes the topics in which services store their state, and the ACLs that expose them.
//
// Such a topic holds the data of all users of the service, including the passwords of connectors. A writer
// bypasses all checks of the service.
package servicestate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/acl"
)

// Flag is the command-line flag that permits an ACL on a state topic.
const Flag = "expose-service-state"

// FlagUsage is the help text of Flag.
const FlagUsage = "allow ACLs that cover the state topics of services, " +
	"which exposes the passwords of all connectors, and all schemas and queries"

const (
	schemasTopic   = "_schemas"
	balancerTopic  = "_moldau-balancer"
	sqlTopicPrefix = "_moldau-sql-"
	// serviceUserPrefix starts the principals of nodes and services, which need their state.
	serviceUserPrefix = "User:moldau-"
)

// connectTopics holds the default names of Kafka Connect's state topics.
var connectTopics = [...]string{"connect-configs", "connect-offsets", "connect-status"}

// IsConnectTopic reports whether a name is that of a Connect state topic, also with a prefix as in
// docker-connect-configs.
func IsConnectTopic(name string) bool {
	return slices.ContainsFunc(connectTopics[:], func(suffix string) bool {
		rest, found := strings.CutSuffix(name, suffix)
		return found && (rest == "" || strings.TrimRight(rest, "-_.") != rest)
	})
}

// IsTopic reports whether a name shows that a topic holds the state of a service. A name with a slash is not a
// topic, but a single resource of a service.
func IsTopic(name string) bool {
	if strings.Contains(name, "/") {
		return false
	}
	return name == schemasTopic || name == balancerTopic || strings.HasPrefix(name, sqlTopicPrefix) ||
		IsConnectTopic(name)
}

// ExposedError reports an ACL that gives access to a state topic.
type ExposedError struct {
	Rule  acl.Rule
	Topic string
}

func (e *ExposedError) Error() string {
	return fmt.Sprintf("the ACL \"%s\" covers the topic %s, which holds the state of a service: "+
		"such topics expose the passwords of all connectors, and all schemas and queries", e.Rule, e.Topic)
}

// Cluster holds the facts about a cluster that Check uses. The zero value knows only the default names.
type Cluster struct {
	// Declared lists the topics that services have declared as their state.
	Declared []string
	// Rules holds the existing ACLs.
	Rules []acl.Rule
}

// Check returns an *ExposedError if new ACLs give a user other than a service access to a state topic.
func (c Cluster) Check(rules []acl.Rule) error {
	topics := slices.Concat(connectTopics[:], []string{schemasTopic, balancerTopic, sqlTopicPrefix}, c.Declared)
	denials := slices.DeleteFunc(slices.Concat(c.Rules, rules), func(r acl.Rule) bool {
		return r.Permission != acl.Deny
	})
	for _, r := range rules {
		if !grantsContent(r) || slices.Contains(c.Rules, r) {
			continue
		}
		candidates := topics
		if IsTopic(r.Name) {
			candidates = append([]string{r.Name}, topics...)
		}
		for _, topic := range candidates {
			overrides := func(denial acl.Rule) bool { return covers(denial, topic) && cancels(denial, r) }
			if covers(r, topic) && !slices.ContainsFunc(denials, overrides) {
				return &ExposedError{Rule: r, Topic: topic}
			}
		}
	}
	return nil
}

// grantsContent reports whether an ACL lets an ordinary user read, change or destroy records.
func grantsContent(r acl.Rule) bool {
	harmless := []acl.Operation{acl.Describe, acl.DescribeConfigs, acl.Create}
	return r.Permission == acl.Allow && !slices.Contains(harmless, r.Operation) &&
		!strings.HasPrefix(r.Principal, serviceUserPrefix)
}

func covers(r acl.Rule, topic string) bool {
	switch {
	case r.Resource != acl.Topic:
		return false
	case r.Pattern == acl.Prefixed:
		return strings.HasPrefix(topic, r.Name)
	}
	return r.Name == topic || r.Name == acl.Everything
}

// cancels reports whether a denial applies to the principal, the host and the operation of a grant.
func cancels(denial, grant acl.Rule) bool {
	sameHost := denial.Host == acl.Everything || denial.Host == grant.Host
	sameOperation := denial.Operation == acl.All || denial.Operation == grant.Operation
	return denial.Principal == grant.Principal && sameHost && sameOperation
}
