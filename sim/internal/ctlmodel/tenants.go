package ctlmodel

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/policy/quota"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

const (
	members = tenant.Members
	// tenantBurst is the number of partitions that a tenant may create without waiting.
	tenantBurst = 200
)

var (
	tenantNames  = []string{"one", "two"}
	tenantValues = map[string][]string{
		members: {"User:a", "User:b", "User:a;User:c", "other"}, tenant.MaxPartitions: {"3", "6", "0"}, tenant.MutationRate: {"1", "2"},
		tenant.TopicNamePattern: {".*a", ".*"}, tenant.TopicPartitionsMax: {"3", "5"}, tenant.TopicReplicationMin: {"2"}, tenant.TopicReplicationMax: {"2", "3"},
		tenant.TopicRetentionMin: {"2000"}, tenant.TopicRetentionMax: {"2000", "3000"},
	}
	tenantProperties = append(slices.Sorted(maps.Keys(tenantValues)), members, members, tenant.MaxPartitions)
)

func tenantResource(name string) metaimage.Resource {
	return metaimage.Resource{Type: metaimage.ResourceTenant, Name: name}
}

// alterTenant changes or deletes a tenant, or the cluster's topic policy.
func (w *world) alterTenant() {
	r := resourceEdits{Resource: tenantResource(pick(w, "", "one", "one", "two"))}
	if w.oneIn(5) {
		w.sendEdits(true, r)
		return
	}
	if r.Name != "" && (w.configs[r.Resource] == nil || w.oneIn(8)) {
		r.edits = []edit{{tenant.Prefix, opSet, new(pick(w, "x-", "x-", "x-a", "y-"))}}
	}
	for _, name := range distinct(several(w, func() string { return pick(w, tenantProperties...) })) {
		e := edit{name, mostly(w, pick(w, opSet, opSet, opDelete), opAppend, 4), mostly(w, new(pick(w, tenantValues[name]...)), nil, new(longest+"x"))}
		if name == members {
			e.op = pick(w, e.op, opAppend, opSubtract)
		}
		r.edits = append(r.edits, e)
	}
	w.sendEdits(false, r)
}

// exhaustTenant uses about half of a tenant's burst to create a large topic, and the rest to delete it.
func (w *world) exhaustTenant() {
	const name, attemptsMax = "x-a-large", 20
	if w.owner(name) == nil || !w.cfg.DeleteTopics || !w.oneIn(4) {
		return
	}
	w.sendTopics(newTopic{Topic: name, NumPartitions: tenantBurst/2 + w.draw.Int32N(20), ReplicationFactor: -1})
	for i := 0; i < attemptsMax && w.topic(name) != nil; i++ {
		w.deleteTopics()
	}
	w.createTopics()
}

// parseTenant returns nil for a tenant without properties.
func parseTenant(name string, configs settings) (*tenant.Tenant, error) {
	if len(configs) == 0 {
		return nil, nil
	}
	properties := map[string]string{}
	for key, v := range configs { //det:ok each entry is independent
		properties[key] = v.Value
	}
	return tenant.Parse(name, properties)
}

func (w *world) tenant(name string) *tenant.Tenant {
	t, _ := parseTenant(name, w.configs[tenantResource(name)]) // validated before
	return t
}

// tenantFits reports whether a tenant is valid, and shares no names with another tenant.
func (w *world) tenantFits(name string, configs settings) bool {
	t, err := parseTenant(name, configs)
	return err == nil && (t == nil || name == "" || !slices.ContainsFunc(tenantNames, func(other string) bool {
		o := w.tenant(other)
		return other != name && o != nil && (o.Owns(t.Prefix) || t.Owns(o.Prefix))
	}))
}

// replaceMembers changes the ACLs of the members that a tenant gains or loses.
func (w *world) replaceMembers(name string, before, after settings) {
	was, _ := parseTenant(name, before) // validated before
	is, _ := parseTenant(name, after)
	for _, rule := range was.Rules() {
		if !slices.Contains(is.Rules(), rule) {
			delete(w.facts, aclFact(rule))
		}
	}
	for _, rule := range is.Rules() {
		if !slices.Contains(was.Rules(), rule) {
			w.facts[aclFact(rule)] = true
		}
	}
}

func (w *world) owner(topic string) *tenant.Tenant {
	for _, name := range tenantNames {
		if t := w.tenant(name); t != nil && t.Owns(topic) {
			return t
		}
	}
	return nil
}

// topicPolicy returns the rules for a topic. Internal topics have none.
func (w *world) topicPolicy(topic string) (policy tenant.Policy) {
	if cluster := w.tenant(""); cluster != nil && topic != internalTopic {
		policy = cluster.Policy
	}
	if t := w.owner(topic); t != nil {
		return t.Policy.Over(policy)
	}
	return policy
}

// retentionAllowed checks a new or changed retention time. A topic that is only compacted has none.
func (w *world) retentionAllowed(topic string, before, after settings) bool {
	retentionOf := func(configs settings) (ms int64, limited bool) {
		policy := resolve(cleanup, "delete", configs, w.configs[allBrokers])
		if !strings.Contains(policy, "delete") {
			return none, !strings.Contains(policy, "compact")
		}
		ms, _ = strconv.ParseInt(resolve(retention, "2000", configs), 10, 64) // an invalid value has its own error
		return ms, true
	}
	ms, limited := retentionOf(after)
	oldMs, wasLimited := retentionOf(before)
	return !limited || before != nil && wasLimited && oldMs == ms || w.topicPolicy(topic).CheckRetention(ms) == nil
}

// limitMutations sets the mutation quota of the admin clients.
func (w *world) limitMutations() {
	w.sendQuotas(quotaEntry{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: quota.User, Name: pick(w, nil, new("a"))}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: quota.Mutation, Value: pick(w, 0.125, 0.5, 4), Remove: w.oneIn(3)}},
	})
}

// budget applies the limits on created and deleted partitions to one request (KIP-599).
type budget struct {
	w                    *world
	strict, validateOnly bool
	rate                 float64
	account              quota.Account
	added                map[string]int // by tenant
	throttle             time.Duration
}

// newBudget draws the client of the next request.
func (w *world) newBudget(strict, validateOnly bool) *budget {
	b := &budget{w: w, strict: strict, validateOnly: validateOnly, added: map[string]int{}}
	if w.payer = pick(w, nil, &quota.Payer{User: "a"}, &quota.Payer{User: "b"}); w.payer != nil {
		b.rate, b.account, _ = quota.Of(w.log).Find(quota.Mutation, *w.payer)
	}
	return b
}

// charge charges the client. Only a strict request is rejected for an earlier debt.
func (b *budget) charge(partitions int) causes {
	clients, now := &b.w.active.clients, b.w.now.Mono
	if b.rate == 0 {
		return nil
	}
	if debt := clients.Debt(b.account, now); debt > 0 && b.strict {
		b.throttle = debt
		return causes{kafka.ErrThrottlingQuotaExceeded}
	}
	if debt := clients.Take(b.account, float64(partitions), b.rate, now); !b.strict {
		b.throttle = debt
	}
	return nil
}

func (b *budget) bucket(t *tenant.Tenant) *quota.Bucket {
	if b.w.active.tenants[t.Name] == nil {
		b.w.active.tenants[t.Name] = &quota.Bucket{}
	}
	return b.w.active.tenants[t.Name]
}

func (b *budget) chargeTenant(t *tenant.Tenant, partitions int) {
	if t != nil && !b.validateOnly {
		b.bucket(t).Take(float64(partitions), float64(t.MutationRate), tenantBurst*time.Second/time.Duration(t.MutationRate), b.w.now.Mono)
	}
}

func (b *budget) add(topic string, partitions int) causes {
	t := b.w.owner(topic)
	if t == nil {
		return b.charge(partitions)
	}
	used := b.added[t.Name] + count(b.w.partitions, func(p *partition) bool { return t.Owns(p.topic.name) })
	if t.MaxPartitions > 0 && int64(used+partitions) > t.MaxPartitions {
		return causes{kafka.ErrPolicyViolation}
	}
	if debt := b.bucket(t).Debt(b.w.now.Mono); debt > 0 {
		b.throttle = debt
		return causes{kafka.ErrThrottlingQuotaExceeded}
	}
	found := b.charge(partitions)
	if found == nil {
		b.added[t.Name] += partitions
		b.chargeTenant(t, partitions)
	}
	return found
}

func (b *budget) remove(t *topic) causes {
	found := b.charge(len(t.partitions))
	if found == nil {
		b.chargeTenant(b.w.owner(t.name), len(t.partitions))
	}
	return found
}

func (b *budget) check(throttleMs int32) {
	if int64(throttleMs) != b.throttle.Milliseconds() {
		failf("the throttle time is %d ms instead of %v", throttleMs, b.throttle)
	}
}
