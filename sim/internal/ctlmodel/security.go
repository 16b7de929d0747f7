package ctlmodel

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"hash"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/policy/quota"
)

// securityItemsMax is the maximum number of ACLs, credentials or quotas in a request.
const securityItemsMax = 1000

func (w *world) securityCauses(items int) causes {
	return when(items > securityItemsMax, kafka.ErrInvalidRequest)
}

func aclFact(r acl.Rule) fact {
	return fact{"ACL", r.Principal, string([]byte{byte(r.Resource), byte(r.Pattern), byte(r.Operation), byte(r.Permission)}) + r.Host + r.Name}
}

func (w *world) drawRule() acl.Rule {
	return acl.Rule{
		Resource: mostly(w, acl.Topic, acl.Group, acl.UnknownResource), Name: "x-", Pattern: pick(w, acl.Literal, acl.Prefixed),
		Principal: pick(w, "User:a", "User:b"), Host: "*", Operation: pick(w, acl.All, acl.Read), Permission: mostly(w, acl.Allow, acl.Deny),
	}
}

func (w *world) createACLs() {
	defer w.verify()
	rules, req := padded(w, several(w, w.drawRule), securityItemsMax), &kmsg.CreateACLsRequest{Version: 3}
	for _, r := range rules {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: kmsg.ACLResourceType(r.Resource), ResourceName: r.Name, ResourcePatternType: kmsg.ACLResourcePatternType(r.Pattern),
			Principal: r.Principal, Host: r.Host, Operation: kmsg.ACLOperation(r.Operation), PermissionType: kmsg.ACLPermissionType(r.Permission),
		})
	}
	items := make([]string, len(rules))
	if reply := w.request(req, w.securityCauses(len(rules)), items...); reply != nil {
		for i, code := range codes(reply, items) {
			if when(rules[i].Check() != nil, kafka.ErrInvalidRequest).accepts(rules[i], code) {
				w.facts[aclFact(rules[i])] = true
			}
		}
	}
}

// deleteACLs checks that each filter deletes and returns the ACLs that it is the first to match.
func (w *world) deleteACLs() {
	defer w.verify()
	req, rules := &kmsg.DeleteACLsRequest{Version: 3}, w.log.Rules()
	filters := several(w, func() acl.Filter {
		r := w.drawRule()
		f := acl.Filter{Resource: r.Resource, Pattern: r.Pattern, Principal: pick(w, nil, &r.Principal), Operation: pick(w, r.Operation, acl.AnyOperation), Permission: r.Permission}
		req.Filters = append(req.Filters, kmsg.DeleteACLsRequestFilter{
			ResourceType: kmsg.ACLResourceType(f.Resource), ResourcePatternType: kmsg.ACLResourcePatternType(f.Pattern), Principal: f.Principal,
			Operation: kmsg.ACLOperation(f.Operation), PermissionType: kmsg.ACLPermissionType(f.Permission),
		})
		return f
	})
	items := make([]string, len(filters))
	reply, _ := w.request(req, w.securityCauses(0), items...).(*kmsg.DeleteACLsResponse)
	if reply == nil {
		return
	}
	for i, code := range codes(reply, items) {
		valid := when(filters[i].Check() != "", kafka.ErrInvalidRequest).accepts(i, code)
		matches := func(r acl.Rule) bool { return valid && w.facts[aclFact(r)] != nil && filters[i].Matches(&r) }
		for _, m := range reply.Results[i].MatchingACLs {
			r := acl.Rule{
				Resource: acl.ResourceType(m.ResourceType), Name: m.ResourceName, Pattern: acl.Pattern(m.ResourcePatternType),
				Principal: m.Principal, Host: m.Host, Operation: acl.Operation(m.Operation), Permission: acl.Permission(m.PermissionType),
			}
			if !matches(r) {
				failf("filter %d returns the ACL %+v", i, r)
			}
			delete(w.facts, aclFact(r))
		}
		if slices.ContainsFunc(rules, matches) {
			failf("filter %d does not return all ACLs that it matches", i)
		}
	}
}

// credential is a SCRAM credential.
type credential struct {
	iterations                 int32
	salt, storedKey, serverKey string
}

func scramFact(user string, mechanism int8) fact {
	return fact{"credential", user, string('0' + byte(mechanism))}
}

// credentialOf derives the keys of RFC 5802.
func credentialOf(u kmsg.AlterUserSCRAMCredentialsRequestUpsertion) credential {
	algorithm := []func() hash.Hash{1: sha256.New, 2: sha512.New}[u.Mechanism]
	sum := func(h hash.Hash, data string) string {
		h.Write([]byte(data))
		return string(h.Sum(nil))
	}
	return credential{u.Iterations, string(u.Salt), sum(algorithm(), sum(hmac.New(algorithm, u.SaltedPassword), "Client Key")), sum(hmac.New(algorithm, u.SaltedPassword), "Server Key")}
}

// alterCredentials sets and deletes SCRAM credentials. The changes of a user succeed together (KIP-554).
func (w *world) alterCredentials() {
	defer w.verify()
	type upsertion = kmsg.AlterUserSCRAMCredentialsRequestUpsertion
	all := padded(w, several(w, func() upsertion {
		return upsertion{
			Name: mostly(w, pick(w, "a", "b"), ""), Mechanism: mostly(w, pick[int8](w, 1, 2), 0, 3), Iterations: mostly(w, pick[int32](w, 4096, 16384), 4095, 16385),
			Salt: []byte{byte(w.draw.Uint32())}, SaltedPassword: []byte{byte(w.draw.Uint32())},
		}
	}), securityItemsMax)
	deletions := pick(w, 0, w.draw.IntN(len(all)+1))
	req := &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: all[deletions:]}
	byUser, seen := map[string]causes{}, map[fact]bool{}
	for i, u := range all {
		key := scramFact(u.Name, u.Mechanism)
		found := when(u.Name == "", kafka.ErrUnacceptableCredential).or(u.Mechanism < 1 || u.Mechanism > 2, kafka.ErrUnsupportedSASLMechanism).or(seen[key], kafka.ErrDuplicateResource).
			or(i < deletions && w.facts[key] == nil, kafka.ErrResourceNotFound).or(i >= deletions && (u.Iterations < 4096 || u.Iterations > 16384), kafka.ErrUnacceptableCredential)
		if byUser[u.Name], seen[key] = append(byUser[u.Name], found...), true; i < deletions {
			req.Deletions = append(req.Deletions, kmsg.AlterUserSCRAMCredentialsRequestDeletion{Name: u.Name, Mechanism: u.Mechanism})
		}
	}
	items := names(all, func(u upsertion) string { return u.Name })
	reply := w.request(req, w.securityCauses(len(all)), items...)
	if reply == nil {
		return
	}
	var reduced []string
	for i, code := range codes(reply, items) {
		switch u := all[i]; {
		case !byUser[u.Name].accepts(u.Name, code):
		case i < deletions:
			delete(w.facts, scramFact(u.Name, u.Mechanism))
			reduced = append(reduced, u.Name)
		default:
			w.facts[scramFact(u.Name, u.Mechanism)] = credentialOf(u)
		}
	}
	for _, user := range reduced {
		if w.facts[scramFact(user, 1)] == nil && w.facts[scramFact(user, 2)] == nil {
			w.removeTokensOf(user)
		}
	}
}

// removeTokensOf removes the delegation tokens of a user who has lost the last credential.
func (w *world) removeTokensOf(user string) {
	for _, id := range w.tokens {
		t, exists := w.facts[tokenFact(id)].(token)
		if exists && t.owner == "User:"+user {
			delete(w.facts, tokenFact(id))
		}
	}
}

type (
	quotaEntry = kmsg.AlterClientQuotasRequestEntry
	quotaOp    = kmsg.AlterClientQuotasRequestEntryOp
	quotaPart  = kmsg.AlterClientQuotasRequestEntryEntity
)

func quotaFact(entity []metarecord.QuotaEntity, key string) fact {
	parts := names(entity, func(e metarecord.QuotaEntity) string { return e.EntityType + "=" + text(e.EntityName) })
	slices.Sort(parts)
	return fact{"quota", strings.Join(parts, ","), key}
}

func (w *world) drawQuota() quotaEntry {
	user, client := quotaPart{Type: quota.User, Name: mostly(w, new("c"), new(""))}, quotaPart{Type: quota.ClientID, Name: pick(w, nil, new("c"))}
	ip := quotaPart{Type: quota.Address, Name: mostly(w, pick(w, nil, new("10.0.0.1")), new("no address"))}
	entity := mostly(w, pick(w, []quotaPart{user}, []quotaPart{client}, []quotaPart{user, client}, []quotaPart{ip}),
		nil, []quotaPart{user, client, user}, []quotaPart{ip, user}, []quotaPart{{Type: "other"}})
	keys := []string{quota.Produce, quota.Fetch, quota.Request, quota.Mutation}
	if len(entity) > 0 && entity[0].Type == quota.Address {
		keys = []string{quota.Connected}
	}
	return quotaEntry{Entity: entity, Ops: several(w, func() quotaOp {
		return quotaOp{
			Key: mostly(w, pick(w, keys...), quota.Connected, quota.Produce, quota.Request, "other"), Remove: w.oneIn(2),
			Value: pick(w, 1, 100, 100, 100, math.MaxInt32, pick(w, 0, -1, 1.5, math.MaxInt32+1, 1e19, math.NaN())),
		}
	})}
}

func (w *world) alterQuotas() {
	entries := several(w, w.drawQuota)
	w.sendQuotas(padded(w, entries, securityItemsMax)...)
}

// sendQuotas sets and removes quotas. Each entity succeeds or fails on its own (KIP-546).
func (w *world) sendQuotas(entries ...quotaEntry) {
	defer w.verify()
	req := &kmsg.AlterClientQuotasRequest{Version: 1, ValidateOnly: w.oneIn(8), Entries: entries}
	changes := 0
	items := names(entries, func(e quotaEntry) string {
		if validQuota(e) && !req.ValidateOnly {
			changes += len(e.Ops)
		}
		return strings.Join(names(e.Entity, func(p quotaPart) string { return p.Type + text(p.Name) }), "")
	})
	reply := w.request(req, w.securityCauses(max(len(entries), changes)), items...)
	if reply == nil {
		return
	}
	for i, code := range codes(reply, items) {
		e := entries[i]
		if !when(!validQuota(e), kafka.ErrInvalidRequest).accepts(fmt.Sprint(items[i], e.Ops), code) || req.ValidateOnly {
			continue
		}
		var entity []metarecord.QuotaEntity
		for _, p := range e.Entity {
			entity = append(entity, metarecord.QuotaEntity{EntityType: p.Type, EntityName: p.Name})
		}
		for _, op := range e.Ops {
			if w.facts[quotaFact(entity, op.Key)] = op.Value; op.Remove {
				delete(w.facts, quotaFact(entity, op.Key))
			}
		}
	}
}

// validQuota follows Kafka's ClientQuotaControlManager.
func validQuota(e quotaEntry) bool {
	types := strings.Join(names(e.Entity, func(p quotaPart) string { return p.Type }), ",")
	limits := map[string]float64{quota.Produce: math.MaxInt64, quota.Fetch: math.MaxInt64, quota.Request: math.Inf(1), quota.Mutation: math.Inf(1)}
	switch types {
	case "user", "client-id", "user,client-id":
	case "ip":
		limits = map[string]float64{quota.Connected: math.MaxInt32}
	default:
		return false
	}
	for _, p := range e.Entity {
		if p.Name != nil && (*p.Name == "" || types == "ip" && !acl.IsAddress(*p.Name)) {
			return false
		}
	}
	keys := names(e.Ops, func(op quotaOp) string { return op.Key })
	return len(distinct(keys)) == len(keys) && !slices.ContainsFunc(e.Ops, func(op quotaOp) bool {
		limit := limits[op.Key]
		return !op.Remove && !(op.Value > 0 && op.Value <= limit && (math.IsInf(limit, 1) || op.Value == math.Trunc(op.Value)))
	})
}
