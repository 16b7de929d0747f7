package declare

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/declare/resource"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/internal/httpclient/registryclient"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// Snapshot is the state of a target as resources.
type Snapshot struct {
	Resources []resource.Resource
	// Unsupported holds, for each requested kind that the target cannot have, the reason.
	Unsupported map[Kind]error
	// Warnings describes the state that the resources omit.
	Warnings []string
}

// exporter converts the observed state into resources.
type exporter struct {
	Snapshot
	have      *observed
	scope     Scope
	variables map[string]bool // the names of the environment variables that references use
}

// Export returns the objects in a scope as resources, in a stable order. Each secret is an optional
// reference to an environment variable. Export omits the topics of the brokers and the services.
func Export(ctx context.Context, t *Target, scope Scope) (*Snapshot, error) {
	have, err := observe(ctx, t, &desired{}, scope)
	if err != nil {
		return nil, err
	}
	e := &exporter{Snapshot: Snapshot{Unsupported: have.unsupported}, have: have, scope: scope, variables: map[string]bool{}}
	e.configs()
	e.tenants()
	e.topics()
	if err := e.subjects(ctx, t.Registry); err != nil {
		return nil, fmt.Errorf("cannot read the schemas: %w", err)
	}
	if err := e.principals(); err != nil {
		return nil, err
	}
	e.connectors()
	return &e.Snapshot, nil
}

// selected returns the sorted names of the observed objects in the scope.
func selected[V any](e *exporter, kind Kind, observed map[string]V) []string {
	return slices.DeleteFunc(sortedKeys(observed), func(name string) bool { return !e.scope.Contains(ID{kind, name}) })
}

func (e *exporter) add(name string, spec resource.Spec) {
	e.Resources = append(e.Resources, resource.Resource{Name: name, Spec: spec})
}

// objectName returns a valid Kubernetes name for an object. If that name differs from the object's
// own, it ends in a hash, and override is the object's name.
func objectName(own string) (name, override string) {
	const nameMax, stemMax = 253, 200
	alphanumeric := func(r rune) bool { return r >= 'a' && r <= 'z' || r >= '0' && r <= '9' }
	valid := len(own) <= nameMax && !slices.ContainsFunc(strings.Split(own, "."), func(label string) bool {
		return label == "" || strings.Trim(label, "-") != label || strings.ContainsFunc(label, func(r rune) bool { return !alphanumeric(r) && r != '-' })
	})
	if valid {
		return own, ""
	}
	stem := strings.Join(strings.FieldsFunc(strings.ToLower(own), func(r rune) bool { return !alphanumeric(r) }), "-")
	hash := sha256.Sum256([]byte(own))
	return strings.TrimPrefix(fmt.Sprintf("%s-%x", stem[:min(len(stem), stemMax)], hash[:4]), "-"), own
}

// reference returns a source with an environment variable that no other secret uses.
func (e *exporter) reference(id ID, property string) *resource.SecretSource {
	words := strings.FieldsFunc(strings.ToUpper(string(id.Kind)+" "+id.Name+" "+property), func(r rune) bool { return (r < 'A' || r > 'Z') && (r < '0' || r > '9') })
	stem := strings.Join(words, "_")
	name := stem
	for n := 2; e.variables[name]; n++ {
		name = stem + "_" + strconv.Itoa(n)
	}
	e.variables[name] = true
	return &resource.SecretSource{Env: name, Optional: true}
}

// config converts settings. If guess is true, the names and values of properties also identify secrets.
func (e *exporter) config(id ID, settings map[string]setting, guess bool) resource.Config {
	config := resource.Config{}
	for _, name := range sortedKeys(settings) {
		switch s := settings[name]; {
		case id.Kind != Connector && isTransient(name, s.value):
		case s.unknown, s.secret && s.value != "" && !isReference(s.value), guess && isSecret(name, s.value):
			config[name] = resource.Value{ValueFrom: e.reference(id, name)}
		default:
			config[name] = resource.Value{Text: s.value}
		}
	}
	return config
}

func (e *exporter) configs() {
	for _, id := range selected(e, Config, e.have.configs) {
		spec := &resource.ConfigSpec{Config: e.config(ID{Config, id}, e.have.configs[id].own, false)}
		maps.DeleteFunc(spec.Config, func(name string, _ resource.Value) bool { return e.have.configs[id].owner(name) != "" })
		if spec.Type, spec.Name = splitConfigName(id); spec.Type == resource.ConfigRegistry && spec.Config[modeSetting].Text == "READWRITE" {
			delete(spec.Config, modeSetting)
		}
		if name, _ := objectName(strings.Replace(id, " ", "-", 1)); len(spec.Config) > 0 {
			e.add(name, spec)
		}
	}
}

func (e *exporter) tenants() {
	for _, name := range selected(e, Tenant, e.have.tenants) {
		t := e.have.tenants[name]
		spec := &resource.TenantSpec{Prefix: t.Prefix, Members: t.Summary().Members, Config: e.config(ID{}, plainSettings(t.Properties), false)}
		delete(spec.Config, tenant.Prefix)
		delete(spec.Config, tenant.Members)
		e.add(name, spec)
	}
}

func (e *exporter) topics() {
	for _, topic := range selected(e, Topic, e.have.topics) {
		t := e.have.topics[topic]
		if e.have.isServiceTopic(topic) {
			continue
		}
		spec := &resource.TopicSpec{Partitions: &t.partitions, Replicas: &t.replicasMax, Config: e.config(ID{}, t.own, false)}
		if t.replicasMin < t.replicasMax {
			e.Warnings = append(e.Warnings, fmt.Sprintf("the partitions of topic %s have %d to %d replicas; the export has %[3]d", topic, t.replicasMin, t.replicasMax))
		}
		name, override := objectName(topic)
		spec.TopicName = override
		e.add(name, spec)
	}
}

func (e *exporter) subjects(ctx context.Context, registry *registryclient.Client) error {
	subjects := selected(e, Schema, e.have.subjects)
	specs := make([]*resource.SchemaSpec, len(subjects))
	err := each(len(subjects), func(i int) (err error) {
		specs[i], err = exportSubject(ctx, registry, subjects[i])
		return err
	})
	for i, spec := range specs {
		if err == nil && len(spec.Versions) > 0 {
			name, override := objectName(subjects[i])
			spec.Subject = override
			e.add(name, spec)
		}
	}
	return err
}

// exportSubject includes the IDs, which records contain, and the version numbers, which references contain.
func exportSubject(ctx context.Context, s *registryclient.Client, subject string) (*resource.SchemaSpec, error) {
	settings, err := readSettings(ctx, s, subject)
	if err != nil {
		return nil, err
	}
	spec := &resource.SchemaSpec{Compatibility: settings[compatibilitySetting].value, Mode: settings[modeSetting].value, Config: resource.Config{}}
	for name, setting := range settings {
		if name != compatibilitySetting && name != modeSetting {
			spec.Config[name] = resource.Value{Text: setting.value}
		}
	}
	numbers, err := s.Versions(ctx, subject, false)
	for _, number := range slices.Sorted(slices.Values(numbers)) {
		v, err := s.Version(ctx, subject, number, false)
		if err != nil {
			return nil, err
		}
		spec.Versions = append(spec.Versions, versionOf(v))
	}
	return spec, jsonapi.UnlessAbsent(err)
}

// principals exports users, ACLs and quotas. A SCRAM user's resource includes the user's ACLs and quota.
func (e *exporter) principals() error {
	implied, rules := e.have.tenantRules(), map[string][]resource.ACLRule{}
	for _, principal := range selected(e, ACL, e.have.acls) {
		collapsed, err := resource.Collapse(subtract(e.have.acls[principal], implied[principal]))
		if err != nil {
			return err
		}
		if len(collapsed) > 0 {
			rules[principal] = collapsed
		}
	}
	quotas := map[string]*resource.QuotaSpec{}
	for _, entity := range selected(e, Quota, e.have.quotas) {
		var unknown []string
		spec := e.have.quotas[entity].entity
		if spec.Quotas, unknown = resource.QuotasOf(e.have.quotas[entity].values); len(unknown) > 0 {
			e.Warnings = append(e.Warnings, fmt.Sprintf("the export omits the unknown quotas %s of %s", strings.Join(unknown, ", "), entity))
		}
		quotas[entity] = spec
	}
	for _, user := range selected(e, User, e.have.users) {
		name, override := objectName(user)
		spec := &resource.UserSpec{UserName: override, Authentication: e.authentication(user)}
		if list := rules["User:"+user]; list != nil {
			spec.Authorization = &resource.Authorization{Type: "simple", ACLs: list}
			delete(rules, "User:"+user)
		}
		if entity := (&resource.QuotaSpec{User: &user}).Entity(); quotas[entity] != nil {
			spec.Quotas = quotas[entity].Quotas
			delete(quotas, entity)
		}
		e.add(name, spec)
	}
	for _, principal := range sortedKeys(rules) {
		name, _ := objectName(principal)
		e.add(name, &resource.ACLSpec{Principal: principal, ACLs: rules[principal]})
	}
	for _, entity := range sortedKeys(quotas) {
		name, _ := objectName(entity)
		e.add(name, quotas[entity])
	}
	return nil
}

func (e *exporter) authentication(user string) *resource.Authentication {
	iterations := e.have.users[user].iterations
	mechanisms := sortedKeys(iterations)
	a := &resource.Authentication{Type: resource.SCRAM, Password: &resource.Secret{ValueFrom: e.reference(ID{User, user}, "password")}}
	if len(mechanisms) == 1 {
		a.Type = strings.ToLower(mechanisms[0])
	}
	switch first := iterations[mechanisms[0]]; {
	case first != iterations[mechanisms[len(mechanisms)-1]]:
		e.Warnings = append(e.Warnings, fmt.Sprintf("the export omits the iterations of user %s, because they differ between the mechanisms", user))
	case first != admin.SCRAMIterations:
		a.Iterations = &first
	}
	return a
}

func (e *exporter) connectors() {
	for _, connector := range selected(e, Connector, e.have.connectors) {
		c := e.have.connectors[connector]
		name, override := objectName(connector)
		spec := &resource.ConnectorSpec{ConnectorName: override, Class: c.settings[classProperty].value, Config: e.config(ID{Connector, connector}, c.settings, true)}
		delete(spec.Config, "name")
		delete(spec.Config, classProperty)
		text := c.settings["tasks.max"].value
		if n, err := strconv.ParseInt(text, 10, 32); err == nil && n > 0 && *number(int32(n)) == text {
			spec.TasksMax = new(int32(n))
			delete(spec.Config, "tasks.max")
		}
		if c.state != resource.Running {
			spec.State = c.state
		}
		e.add(name, spec)
	}
}
