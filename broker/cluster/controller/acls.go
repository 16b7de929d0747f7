package controller

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// aclChangesMax is the maximum number of entries that one request may create or delete, so that
// they fit in one batch.
const aclChangesMax = 1000

// createACLs handles CreateAcls. It writes no record for an ACL that already exists.
func (m *Machine) createACLs(req *kmsg.CreateACLsRequest) ([]metarecord.Record, kmsg.Response) {
	if len(req.Creations) > aclChangesMax {
		return nil, ErrorReply(req, kafka.ErrInvalidRequest, "A request may contain at most 1,000 ACLs.")
	}
	rules := make([]acl.Rule, len(req.Creations))
	for i, c := range req.Creations {
		rules[i] = acl.Rule{
			Resource: acl.ResourceType(c.ResourceType), Name: c.ResourceName, Pattern: acl.Pattern(c.ResourcePatternType),
			Principal: c.Principal, Host: c.Host, Operation: acl.Operation(c.Operation), Permission: acl.Permission(c.PermissionType),
		}
	}
	there := m.aclHashes.existing(m.img, rules)
	reply := kmsg.NewPtrCreateACLsResponse()
	var records []metarecord.Record
	made := make(map[kafka.UUID]bool)
	for _, rule := range rules {
		res := kmsg.NewCreateACLsResponseResult()
		if err := rule.Check(); err != nil {
			text := err.Error()
			res.ErrorCode, res.ErrorMessage = int16(kafka.ErrInvalidRequest), &text
		} else if !there[rule] {
			there[rule] = true
			records = append(records, aclRecord(m.newACLID(made), rule))
		}
		reply.Results = append(reply.Results, res)
	}
	return records, reply
}

func aclRecord(id kafka.UUID, rule acl.Rule) *metarecord.AccessControlEntry {
	return &metarecord.AccessControlEntry{
		ID: id, ResourceType: int8(rule.Resource), ResourceName: rule.Name, PatternType: int8(rule.Pattern),
		Principal: rule.Principal, Host: rule.Host, Operation: int8(rule.Operation), PermissionType: int8(rule.Permission),
	}
}

// newACLID returns an unused ACL id, even if the entropy source repeats itself.
func (m *Machine) newACLID(made map[kafka.UUID]bool) kafka.UUID {
	for {
		if id := kafka.NewUUID(m.cfg.Entropy); !made[id] && !m.img.HasAccessControlEntry(id) {
			made[id] = true
			return id
		}
	}
}

// deleteACLs handles DeleteAcls. An ACL that matches several filters is deleted once.
func (m *Machine) deleteACLs(req *kmsg.DeleteACLsRequest) ([]metarecord.Record, kmsg.Response) {
	reply := kmsg.NewPtrDeleteACLsResponse()
	var records []metarecord.Record
	gone := make(map[kafka.UUID]bool)
	index := indexACLs(m.img, req.Filters)
	for i := range req.Filters {
		f := &req.Filters[i]
		filter := acl.Filter{
			Resource: acl.ResourceType(f.ResourceType), Name: f.ResourceName, Pattern: acl.Pattern(f.ResourcePatternType),
			Principal: f.Principal, Host: f.Host, Operation: acl.Operation(f.Operation), Permission: acl.Permission(f.PermissionType),
		}
		res := kmsg.NewDeleteACLsResponseResult()
		if text := filter.Check(); text != "" {
			res.ErrorCode, res.ErrorMessage = int16(kafka.ErrInvalidRequest), &text
			reply.Results = append(reply.Results, res)
			continue
		}
		for _, e := range index.candidates(&filter) {
			id, rule := e.ID, metaimage.RuleOf(e)
			if gone[id] || !filter.Matches(&rule) {
				continue
			}
			if len(records) == aclChangesMax {
				return nil, ErrorReply(req, kafka.ErrInvalidRequest, "The filters match more than 1,000 ACLs. Use narrower filters.")
			}
			gone[id] = true
			records = append(records, &metarecord.RemoveAccessControlEntry{ID: id})
			res.MatchingACLs = append(res.MatchingACLs, matchingACL(&rule))
		}
		reply.Results = append(reply.Results, res)
	}
	return records, reply
}

// aclIndex spares each filter of a request a pass over all ACLs. Its lists are sorted by ID.
type aclIndex struct {
	all                 []*metarecord.AccessControlEntry
	byName, byPrincipal map[string][]*metarecord.AccessControlEntry
}

func indexACLs(img *metaimage.Image, filters []kmsg.DeleteACLsRequestFilter) aclIndex {
	type lists = map[string][]*metarecord.AccessControlEntry
	x := aclIndex{byName: lists{}, byPrincipal: lists{}}
	for _, f := range filters {
		if f.ResourceName != nil {
			x.byName[*f.ResourceName] = nil
		}
		if f.Principal != nil {
			x.byPrincipal[*f.Principal] = nil
		}
	}
	for _, e := range img.AccessControlEntries() {
		x.all = append(x.all, e)
		if list, wanted := x.byName[e.ResourceName]; wanted {
			x.byName[e.ResourceName] = append(list, e)
		}
		if list, wanted := x.byPrincipal[e.Principal]; wanted {
			x.byPrincipal[e.Principal] = append(list, e)
		}
	}
	return x
}

// candidates returns the shortest list that has all ACLs that match a filter.
func (x aclIndex) candidates(f *acl.Filter) []*metarecord.AccessControlEntry {
	list := x.all
	if f.Name != nil && f.Pattern != acl.Match {
		list = x.byName[*f.Name]
	}
	if f.Principal != nil && len(x.byPrincipal[*f.Principal]) < len(list) {
		list = x.byPrincipal[*f.Principal]
	}
	return list
}

func matchingACL(r *acl.Rule) kmsg.DeleteACLsResponseResultMatchingACL {
	out := kmsg.NewDeleteACLsResponseResultMatchingACL()
	out.ResourceType, out.ResourceName, out.ResourcePatternType = kmsg.ACLResourceType(r.Resource), r.Name, kmsg.ACLResourcePatternType(r.Pattern)
	out.Principal, out.Host = r.Principal, r.Host
	out.Operation, out.PermissionType = kmsg.ACLOperation(r.Operation), kmsg.ACLPermissionType(r.Permission)
	return out
}
