package declare

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/declare/resource"
	"github.com/moldau/moldau/internal/protocol/tenant"
	"github.com/moldau/moldau/internal/security/redact"
)

// desired is the state that resources describe, with resolved secrets.
type desired struct {
	objects   map[Kind]map[string]*object
	unmanaged map[ID]bool
	secrets   []string // all secret values, for scrub
	problems  resource.Problems
}

// object is the desired state of one object. Its kind determines which fields apply.
type object struct {
	from     *resource.Resource
	settings map[string]setting
	rules    []acl.Rule          // of an ACL
	password setting             // of a user
	quota    *resource.QuotaSpec // of a quota
}

// setting is the value of a property.
type setting struct {
	value  string
	secret bool
	// unknown means that the value is not available: its optional source is missing, or the cluster hides it.
	unknown bool
	missing error // why the optional source is missing
}

// desire flattens valid resources into objects.
func desire(resources []resource.Resource, opts Options) (*desired, error) {
	d := &desired{objects: map[Kind]map[string]*object{}, unmanaged: map[ID]bool{}}
	for _, kind := range Kinds() {
		d.objects[kind] = map[string]*object{}
	}
	for i := range resources {
		r := &resources[i]
		if !r.Unmanaged() {
			d.add(r, opts)
			continue
		}
		for _, id := range objectsOf(r) {
			d.unmanaged[id] = true
		}
	}
	slices.SortFunc(d.secrets, func(a, b string) int { return cmp.Compare(len(b), len(a)) })
	return d, d.problems.Err()
}

func (d *desired) add(r *resource.Resource, opts Options) {
	id, o := objectsOf(r)[0], &object{from: r}
	switch spec := r.Spec.(type) {
	case *resource.UserSpec:
		d.addUser(r, spec, opts)
		return
	case *resource.ACLSpec:
		d.addRules(r, spec.Principal, spec.ACLs)
		return
	case *resource.TopicSpec:
		o.settings = d.resolve(r, spec.Config, opts)
	case *resource.ConfigSpec:
		o.settings = d.resolve(r, spec.Config, opts)
	case *resource.ConnectorSpec:
		o.settings = d.resolve(r, spec.Properties(r.Name), opts)
	case *resource.QuotaSpec:
		o.quota = spec
	case *resource.TenantSpec:
		o.settings = plainSettings(spec.Properties())
	case *resource.SchemaSpec:
		o.settings = d.resolve(r, spec.Config, opts)
		if spec.Compatibility != "" {
			o.settings[compatibilitySetting] = setting{value: spec.Compatibility}
		}
		if spec.Mode != "" {
			o.settings[modeSetting] = setting{value: spec.Mode}
		}
	}
	d.objects[id.Kind][id.Name] = o
}

// allRules returns the declared ACLs, and those of the members of the declared tenants.
func (d *desired) allRules() (rules []acl.Rule) {
	for _, principal := range sortedKeys(d.objects[ACL]) {
		rules = append(rules, d.objects[ACL][principal].rules...)
	}
	for _, name := range sortedKeys(d.objects[Tenant]) {
		spec := d.objects[Tenant][name].from.Spec.(*resource.TenantSpec)
		t, _ := tenant.Parse(name, spec.Properties()) // an invalid tenant gets no ACLs
		rules = append(rules, t.Rules()...)
	}
	return rules
}

func (d *desired) addUser(r *resource.Resource, spec *resource.UserSpec, opts Options) {
	name := r.Target()
	if a := spec.Authentication; len(a.Mechanisms()) > 0 {
		source := resource.SecretSource{SecretKeyRef: &resource.SecretKeyRef{Name: r.Name, Key: "password", Optional: true}}
		if a.Password != nil {
			source = *a.Password.ValueFrom
		}
		password := d.secret(r, "spec.authentication.password", source, opts)
		if password.value == "" && !password.unknown {
			d.problems = append(d.problems, r.Problemf("spec.authentication.password", "the password is empty"))
		}
		d.objects[User][name] = &object{from: r, password: password}
	}
	var rules []resource.ACLRule
	if spec.Authorization != nil {
		rules = spec.Authorization.ACLs
	}
	d.addRules(r, "User:"+name, rules)
	if spec.Quotas != nil {
		quota := &resource.QuotaSpec{User: &name, Quotas: spec.Quotas}
		d.objects[Quota][quota.Entity()] = &object{from: r, quota: quota}
	}
}

func (d *desired) addRules(r *resource.Resource, principal string, rules []resource.ACLRule) {
	o := d.objects[ACL][principal]
	if o == nil {
		o = &object{from: r}
		d.objects[ACL][principal] = o
	}
	for _, rule := range rules {
		o.rules = append(o.rules, rule.Expand(principal)...)
	}
}

func (d *desired) resolve(r *resource.Resource, config resource.Config, opts Options) map[string]setting {
	settings := map[string]setting{}
	for _, name := range config.Names() {
		v := config[name]
		switch {
		case v.ValueFrom != nil:
			settings[name] = d.secret(r, "spec.config."+name, *v.ValueFrom, opts)
			continue
		case isSecret(name, v.Text):
			d.secrets = append(d.secrets, v.Text)
			d.secrets = append(d.secrets, redact.Embedded(v.Text)...)
		}
		settings[name] = setting{value: v.Text}
	}
	return settings
}

func (d *desired) secret(r *resource.Resource, path string, source resource.SecretSource, opts Options) setting {
	value, err := "", ErrNoSecret
	if opts.Secrets != nil {
		value, err = opts.Secrets(source)
	}
	if err == nil {
		d.secrets = append(append(d.secrets, value), redact.Embedded(value)...)
	} else if !source.IsOptional() || !errors.Is(err, ErrNoSecret) {
		d.problems = append(d.problems, r.Problemf(path, "cannot read %s: %v", path, err))
	}
	return setting{value: value, secret: true, unknown: err != nil, missing: err}
}

// scrub masks the secrets in a message from a server, which may quote the request.
func (d *desired) scrub(message string) string {
	for _, secret := range d.secrets {
		if secret != "" {
			message = strings.ReplaceAll(message, secret, redact.Mask)
		}
	}
	return message
}

func plainSettings(values map[string]string) map[string]setting {
	settings := make(map[string]setting, len(values))
	for name, value := range values {
		settings[name] = setting{value: value}
	}
	return settings
}
