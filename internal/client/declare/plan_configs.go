package declare

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/declare/resource"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

func (p *planner) planConfigs() {
	for _, name := range p.declared(Config) {
		o, have := p.want.objects[Config][name], p.have.configs[name]
		if have.unsupported != nil {
			p.failf(o.from, "spec.type", "%v", have.unsupported)
		} else {
			p.planConfig(name, o, have)
		}
	}
	for _, name := range orphans(p, Config, p.have.configs) {
		p.planConfig(name, &object{}, p.have.configs[name])
	}
}

// planConfig compares one config. An object without a resource removes all properties.
func (p *planner) planConfig(name string, o *object, have *configs) {
	configType, _ := splitConfigName(name)
	by := comparison{equal: sameConfig, owner: have.owner, kept: func(property string) bool {
		// Kafka sets the cluster's min.insync.replicas for eligible leader replicas, and rejects its removal.
		return isOperational(property) || configType == resource.ConfigCluster && property == "min.insync.replicas"
	}}
	if configType == resource.ConfigRegistry { // a registry does not distinguish its defaults from explicit settings
		by = comparison{equal: sameRegistrySetting, kept: func(string) bool { return true }}
	}
	edits, fields := p.diff(o, have.own, by)
	if len(edits) == 0 {
		return
	}
	c := &Change{Action: Update, ID: ID{Config, name}, Fields: fields, from: o.from, stage: stageConfig, op: alterConfig{name, edits}}
	switch configType {
	case resource.ConfigCluster, resource.ConfigBroker:
		c.Loss = lossOf(have, edits, false)
	case resource.ConfigTopicPolicy:
		c.op = alterTenant{"", edits}
		if len(have.own) == 0 {
			c.stage = stageTenantCreate
		}
	case resource.ConfigRegistry:
		c.op = &updateSubject{edits: edits, settings: o.settings, mode: have.own[modeSetting].value}
		if isReadOnly(o.settings[modeSetting].value) {
			c.stage = stageRegistryLock
		}
	}
	if o.from == nil {
		c.Action, c.stage = Delete, stageDelete
	}
	p.add(c)
}

func (p *planner) planTenants() {
	by := comparison{equal: sameTenantProperty}
	for _, name := range p.declared(Tenant) {
		o := p.want.objects[Tenant][name]
		have, exists := p.have.tenants[name]
		edits, fields := p.diff(o, plainSettings(have.Properties), by)
		c := &Change{Action: actionFor(exists), ID: ID{Tenant, name}, Fields: fields, from: o.from, stage: stageTenantUpdate, op: alterTenant{name, edits}}
		if !exists {
			c.stage = stageTenantCreate
			p.warnOfPolicy(name, o)
		}
		if len(edits) > 0 {
			p.add(c)
		}
	}
	for _, name := range orphans(p, Tenant, p.have.tenants) {
		edits, _ := p.diff(&object{}, plainSettings(p.have.tenants[name].Properties), by)
		p.add(&Change{Action: Delete, ID: ID{Tenant, name}, stage: stageDelete, op: alterTenant{name, edits}})
	}
}

// warnOfPolicy reports the new topics that violate the policy of a new tenant, which is created after them.
func (p *planner) warnOfPolicy(name string, o *object) {
	t, err := tenant.Parse(name, o.from.Spec.(*resource.TenantSpec).Properties())
	if err != nil {
		return // Validate has reported it
	}
	for _, topic := range sortedKeys(p.want.objects[Topic]) {
		if !t.Owns(topic) || p.have.topics[topic] != nil {
			continue
		}
		from := p.want.objects[Topic][topic].from
		spec, err := from.Spec.(*resource.TopicSpec), t.Policy.CheckName(topic)
		if spec.Partitions != nil {
			err = cmp.Or(err, t.Policy.CheckPartitions(int(*spec.Partitions)))
		}
		if spec.Replicas != nil {
			err = cmp.Or(err, t.Policy.CheckReplication(int(*spec.Replicas)))
		}
		if err != nil {
			p.warnf(from, "spec", "the topic violates the policy of the new tenant %s: %v", name, err)
		}
	}
}

func sameTenantProperty(name, want, have string) bool {
	if name != tenant.Members {
		return sameConfig(name, want, have)
	}
	a, _ := tenant.ParseMembers(want)
	b, _ := tenant.ParseMembers(have)
	return len(a) == len(b) && !slices.ContainsFunc(a, func(member acl.Principal) bool { return !slices.Contains(b, member) })
}
