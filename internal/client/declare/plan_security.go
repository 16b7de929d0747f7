package declare

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/declare/resource"
	"github.com/moldau/moldau/internal/security/redact"
	"github.com/moldau/moldau/internal/security/rulecheck"
)

func (p *planner) planUsers() {
	for _, name := range p.declared(User) {
		p.planUser(name, p.want.objects[User][name], p.have.users[name])
	}
	for _, name := range orphans(p, User, p.have.users) {
		p.deleteCredentials(name, sortedKeys(p.have.users[name].iterations))
	}
}

func (p *planner) planUser(name string, o *object, have userState) {
	const path = "spec.authentication.password"
	a := o.from.Spec.(*resource.UserSpec).Authentication
	isService := p.opts.Operator && strings.HasPrefix(name, rulecheck.ReservedPrefix)
	if err := rulecheck.UserName(name); err != nil && len(have.iterations) == 0 && !isService {
		p.failf(o.from, "metadata.name", "%v", err)
		return
	}
	op := setPassword{user: name, password: o.password.value, iterations: map[string]int32{}}
	fields := credentialFields(a, have, op.iterations)
	extra := slices.DeleteFunc(sortedKeys(have.iterations), func(m string) bool { return slices.Contains(a.Mechanisms(), m) })
	for _, mechanism := range extra { // the old password must not stay valid with another mechanism
		op.iterations[mechanism] = have.iterations[mechanism]
	}
	if len(extra) > 0 && p.prunes(ID{User, name}) {
		p.deleteCredentials(name, extra)
	}
	exists, password := len(have.iterations) > 0, Field{Name: "password", New: new(redact.Mask)}
	switch {
	case o.password.unknown && len(fields) == 0:
		return
	case o.password.unknown && !exists && a.Password == nil && p.opts.StorePassword != nil:
		op.store = func(password string) error { return p.opts.StorePassword(o.from.Name, password) }
		password.New = new("(generated)")
	case o.password.unknown:
		p.failf(o.from, path, "cannot read %s: %v", path, o.password.missing)
		return
	case len(fields) > 0:
	case have.password == passwordMatches:
		return
	case have.password == passwordUnchecked && !p.opts.UpdateSecrets:
		p.warnf(o.from, path, "left the password unchanged, because it can be compared only over a SASL connection that accepts its mechanism; %s", updateSecretsHint)
		return
	}
	if exists {
		password.Old = new(redact.Mask)
	}
	c := &Change{Action: actionFor(exists), ID: ID{User, name}, Fields: append(fields, password), from: o.from, stage: stageUser, op: op}
	if "User:"+name == p.caller && exists {
		c.stage = stageOwnPassword
	}
	p.add(c)
}

// credentialFields stores the desired iterations by mechanism, and describes how they differ from the current ones.
func credentialFields(a *resource.Authentication, have userState, iterations map[string]int32) (fields []Field) {
	for _, mechanism := range a.Mechanisms() {
		old, exists := have.iterations[mechanism]
		switch iterations[mechanism] = old; {
		case a.Iterations != nil:
			iterations[mechanism] = *a.Iterations
		case !exists:
			iterations[mechanism] = admin.SCRAMIterations
		}
		if !exists {
			fields = append(fields, Field{Name: "mechanism", New: &mechanism})
		} else if old != iterations[mechanism] {
			fields = append(fields, Field{Name: mechanism + " iterations", Old: number(old), New: number(iterations[mechanism])})
		}
	}
	return fields
}

func (p *planner) deleteCredentials(name string, mechanisms []string) {
	principal := "User:" + name
	reason := p.indispensable(principal)
	if slices.Contains(p.have.superUsers, principal) {
		reason = "it is a super user, as which the nodes may authenticate"
	} else if reason == "" && p.have.superUsersHidden && len(p.have.acls[principal]) == 0 {
		reason = `the cluster hides its super users, and a user without ACLs may be one; "moldau user remove" deletes it`
	}
	if reason != "" {
		p.keep(ID{User, name}, reason)
		return
	}
	c := &Change{Action: Delete, ID: ID{User, name}, stage: stageDelete, op: deleteCredentials{name, mechanisms}}
	for _, mechanism := range mechanisms {
		c.Fields = append(c.Fields, Field{Name: "mechanism", Old: &mechanism})
	}
	p.add(c)
}

// indispensable returns the reason why the caller or a service may depend on the credentials or ACLs of a principal, or "".
func (p *planner) indispensable(principal string) string {
	administers := slices.ContainsFunc(p.have.acls[principal], func(r acl.Rule) bool {
		return r.Resource == acl.Cluster && r.Permission == acl.Allow && (r.Operation == acl.Alter || r.Operation == acl.All)
	})
	switch {
	case principal == p.caller:
		return "this command runs as that principal"
	case isServiceUser(principal):
		return "a node maintains it for a service"
	case administers && (p.caller == "" || principal == "User:*" && !slices.Contains(p.have.superUsers, p.caller)):
		return "this command may depend on its permission to alter the cluster"
	}
	return ""
}

func (p *planner) planACLs() {
	for _, principal := range p.declared(ACL) {
		o := p.want.objects[ACL][principal]
		if missing := subtract(o.rules, p.have.acls[principal]); len(missing) > 0 {
			if err := rulecheck.ACLs(missing); err != nil {
				p.failf(o.from, "spec", "%v", err)
			}
			c := &Change{Action: Create, ID: ID{ACL, principal}, from: o.from, stage: stageACL, op: createACLs{missing}}
			if principal == p.caller {
				c.stage = stageOwnACLs
			}
			for _, r := range missing {
				c.Fields = append(c.Fields, Field{Name: aclResource(r), New: aclEntry(r)})
			}
			p.add(c)
		}
	}
	implied := p.have.tenantRules()
	for _, principal := range sortedKeys(p.have.acls) {
		id, o := ID{ACL, principal}, p.want.objects[ACL][principal]
		if o == nil && !p.prunes(id) {
			continue
		}
		extra := subtract(p.have.acls[principal], implied[principal])
		if o != nil {
			extra = subtract(extra, o.rules)
		}
		if slices.ContainsFunc(extra, p.have.isMirrored) && p.prunes(id) {
			p.keep(id, "a mirror copies some of them from its source")
		}
		extra = slices.DeleteFunc(extra, p.have.isMirrored)
		switch reason := p.indispensable(principal); {
		case len(extra) == 0:
		case !p.prunes(id):
			p.warnf(o.from, "spec.authorization", "%s keeps ACLs that no file lists, such as %s on %s; --prune deletes them", principal, *aclEntry(extra[0]), aclResource(extra[0]))
		case reason != "":
			p.keep(id, reason)
		default:
			c := &Change{Action: Delete, ID: id, stage: stageDelete, op: deleteACLs{extra}}
			for _, r := range extra {
				c.Fields = append(c.Fields, Field{Name: aclResource(r), Old: aclEntry(r)})
			}
			p.add(c)
		}
	}
}

// tenantRules returns the ACLs that the cluster maintains for the members of tenants, by principal.
func (o *observed) tenantRules() map[string][]acl.Rule {
	rules := map[string][]acl.Rule{}
	for _, name := range sortedKeys(o.tenants) {
		for _, r := range o.tenants[name].Rules() {
			rules[r.Principal] = append(rules[r.Principal], r)
		}
	}
	return rules
}

// subtract returns the distinct rules of a that are not in b.
func subtract(a, b []acl.Rule) (rest []acl.Rule) {
	seen := map[acl.Rule]bool{}
	for _, r := range b {
		seen[r] = true
	}
	for _, r := range a {
		if !seen[r] {
			seen[r] = true
			rest = append(rest, r)
		}
	}
	return rest
}

func aclResource(r acl.Rule) string {
	kind := strings.ToLower(r.Resource.String())
	if r.Pattern == acl.Prefixed {
		kind += " prefix"
	}
	return kind + " " + r.Name
}

func aclEntry(r acl.Rule) *string {
	text := fmt.Sprintf("%s %s", strings.ToLower(r.Permission.String()), r.Operation)
	if r.Host != acl.Everything {
		text += " from " + r.Host
	}
	return &text
}

func (p *planner) planQuotas() {
	for _, name := range p.declared(Quota) {
		o := p.want.objects[Quota][name]
		have, exists := p.have.quotas[name]
		if fields, op := diffQuota(o.quota, o.quota.Quotas.Values(), have.values); len(fields) > 0 {
			if err := admin.CheckQuotaNames(kadm.AlterClientQuotaEntry(op)); err != nil {
				p.failf(o.from, "spec", "%v", err)
			}
			p.add(&Change{Action: actionFor(exists), ID: ID{Quota, name}, Fields: fields, from: o.from, stage: stageQuota, op: op})
		}
	}
	for _, name := range orphans(p, Quota, p.have.quotas) {
		if fields, op := diffQuota(p.have.quotas[name].entity, nil, p.have.quotas[name].values); len(fields) > 0 {
			p.add(&Change{Action: Delete, ID: ID{Quota, name}, Fields: fields, stage: stageDelete, op: op})
		}
	}
}

// diffQuota leaves the keys that a resource cannot express.
func diffQuota(entity *resource.QuotaSpec, want, have map[string]float64) (fields []Field, op alterQuota) {
	text := func(values map[string]float64, key string) *string {
		if value, ok := values[key]; ok {
			return new(strconv.FormatFloat(value, 'f', -1, 64))
		}
		return nil
	}
	op.Entity = entityOf(entity)
	for _, key := range sortedKeys(want) {
		if want[key] != have[key] {
			fields = append(fields, Field{Name: key, Old: text(have, key), New: text(want, key)})
			op.Ops = append(op.Ops, kadm.AlterClientQuotaOp{Key: key, Value: want[key]})
		}
	}
	_, unknown := resource.QuotasOf(have)
	for _, key := range sortedKeys(have) {
		if _, listed := want[key]; !listed && !slices.Contains(unknown, key) {
			fields = append(fields, Field{Name: key, Old: text(have, key)})
			op.Ops = append(op.Ops, kadm.AlterClientQuotaOp{Key: key, Remove: true})
		}
	}
	return fields, op
}

func entityOf(s *resource.QuotaSpec) (entity kadm.ClientQuotaEntity) {
	add := func(kind string, name *string, isDefault bool) {
		if name != nil || isDefault {
			entity = append(entity, kadm.ClientQuotaEntityComponent{Type: kind, Name: name})
		}
	}
	add("user", s.User, s.DefaultUser)
	add("client-id", s.ClientID, s.DefaultClientID)
	add("ip", s.IP, s.DefaultIP)
	return entity
}

// specOf is the inverse of entityOf. It returns nil for an entity of an unknown type.
func specOf(entity kadm.ClientQuotaEntity) *resource.QuotaSpec {
	s := new(resource.QuotaSpec)
	for _, part := range entity {
		switch part.Type {
		case "user":
			s.User, s.DefaultUser = part.Name, part.Name == nil
		case "client-id":
			s.ClientID, s.DefaultClientID = part.Name, part.Name == nil
		case "ip":
			s.IP, s.DefaultIP = part.Name, part.Name == nil
		default:
			return nil
		}
	}
	return s
}
