package render

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/client/declare/resource"

	"github.com/moldau/moldau/deploy/operator/internal/api"
)

// sqlRegistry is the prefix of the properties with which a SQL server reaches the registry.
const sqlRegistry = "ksql.schema.registry."

const defaultSchemasTopic = "_schemas"

// Account is a user that the operator creates for a service.
type Account struct {
	User string
	// PasswordKey is the key of the password in the CredentialsSecret.
	PasswordKey string
	ACLs        []resource.ACLRule
}

func loginKey(name string) string { return name + ".properties" }

// account returns an account whose name differs from the names that people give to the services that they run themselves.
func account(name string, acls ...resource.ACLRule) Account {
	a := Account{OperatorUser + "-" + name, name + "-password", acls}
	if name == connect {
		a.User = ConnectUser
	}
	return a
}

// IsOwnUser reports whether the operator needs a user name for itself.
func IsOwnUser(name string) bool {
	return name == OperatorUser || name == NodeUser ||
		slices.ContainsFunc(allServices(&api.ClusterSpec{}), func(s Service) bool { return account(s.Name).User == name })
}

// Account returns the user of a service.
func (c *Cluster) Account(s Service) Account { return account(s.Name, c.acls(s)...) }

// AccountDigest identifies the password and the ACLs of a service's account. It is empty for Connect,
// whose account is only created, so that the ACLs that an administrator has narrowed stay narrow.
func (c *Cluster) AccountDigest(s Service, credentials map[string][]byte) string {
	if s.Name == connect {
		return ""
	}
	return Digest(fmt.Append(nil, c.Account(s), credentials[loginKey(s.Name)]))
}

func (c *Cluster) schemasTopic() string {
	if c.Spec.Registry == nil {
		return defaultSchemasTopic
	}
	return Service{Service: c.Spec.Registry}.value("kafkastore.topic", defaultSchemasTopic)
}

func allow(kind, name string, operations ...string) resource.ACLRule {
	return resource.ACLRule{Resource: resource.ACLResource{Type: kind, Name: name}, Operations: operations}
}

// acls returns the ACLs that a node grants to a service with --with, and Describe on the cluster for
// health reports. Connect may use all topics and groups.
func (c *Cluster) acls(s Service) []resource.ACLRule {
	var rules []resource.ACLRule
	add := func(kind, name string, operations ...string) { rules = append(rules, allow(kind, name, operations...)) }
	add("cluster", "", "Describe")
	// A service acts for the callers in a password file, so it gets their permissions only if it checks their ACLs.
	passwordFile := s.value("moldau.http.password.file", "") != ""
	checked := !passwordFile || strings.EqualFold(s.value("moldau.http.password.acls", ""), "true")
	switch s.Name {
	case connect:
		add("cluster", "", "DescribeConfigs")
		add("topic", "*", "All")
		add("group", "*", "All")
		add("transactionalId", "*", "All")
	case registry:
		group := s.value("schema.registry.group.id", "schema-registry")
		add("topic", c.schemasTopic(), "All")
		add("group", group, "All")
		add("transactionalId", "moldau-registry-"+group+"-"+c.schemasTopic(), "All")
		add("topic", "_moldau-mirror", "Read")
	case console:
		add("cluster", "", "DescribeConfigs")
		add("topic", "*", "Describe", "DescribeConfigs")
		add("group", "*", "Describe")
		add("topic", c.schemasTopic(), "Read")
	case sql:
		id := s.value("ksql.service.id", "default_")
		for _, kind := range []string{"topic", "group", "transactionalId"} {
			add(kind, "_moldau-sql-"+id, "All")
			rules[len(rules)-1].Resource.PatternType = "prefix"
		}
		add("topic", s.value("ksql.logging.processing.topic.name", id+"ksql_processing_log"), "All")
		if checked {
			add("topic", "*", "Read", "Write", "DescribeConfigs")
			add("cluster", "", "DescribeConfigs") // shows the super users among the owners of queries
		}
	case rest:
		if passwordFile && checked {
			add("cluster", "", "All")
			add("topic", "*", "All")
			add("group", "*", "All")
		}
	case balancer:
		add("cluster", "", "Alter", "AlterConfigs")
		add("topic", "*", "Describe", "AlterConfigs")
		add("group", "*", "Describe")
		add("topic", "_moldau-balancer", "All")
		add("group", "_moldau-balancer", "Read")
	case mirror:
		add("group", "*", "Read")
		add("topic", "*", "Create", "Read", "Write", "Alter", "AlterConfigs")
		if !strings.EqualFold(s.value("sync.acls", ""), "false") {
			add("cluster", "", "Alter")
		}
	}
	return rules
}

// Credentials returns the content of the CredentialsSecret. It keeps the stored passwords, generates
// the metrics token and the services' passwords, and derives the files that pods mount.
func (c *Cluster) Credentials(stored map[string][]byte, generate func() string) map[string][]byte {
	data := maps.Clone(stored)
	login := func(user, password string) []byte { return []byte("sasl.jaas.config=" + JAAS(user, password) + "\n") }
	if len(data) == 0 {
		data = map[string][]byte{KeyPassword: []byte(generate()), KeyNodeLogin: login(NodeUser, generate())}
	}
	if len(data[keyToken]) == 0 {
		data[keyToken] = []byte(generate())
	}
	for _, s := range c.Enabled() {
		a := account(s.Name)
		if len(data[a.PasswordKey]) == 0 {
			data[a.PasswordKey] = []byte(generate())
		}
		file := login(a.User, string(data[a.PasswordKey]))
		_, foreign := s.Config[sqlRegistry+"url"] // another registry must not receive the password
		if s.Name == sql && c.Spec.Registry != nil && !foreign {
			file = fmt.Appendf(file, "%sbasic.auth.credentials.source=USER_INFO\n%[1]sbasic.auth.user.info=%s:%s\n", sqlRegistry, a.User, data[a.PasswordKey])
		}
		data[loginKey(s.Name)] = file
	}
	return data
}
