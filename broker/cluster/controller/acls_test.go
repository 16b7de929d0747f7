package controller

import (
	"slices"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

type aclCreation = kmsg.CreateACLsRequestCreation

// readACL returns an ACL that allows alice to read a topic from any host.
func readACL(topic string) aclCreation {
	return aclCreation{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: topic, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:alice", Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
	}
}

// anyACL returns a filter that matches all ACLs.
func anyACL() kmsg.DeleteACLsRequestFilter {
	return kmsg.DeleteACLsRequestFilter{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}
}

// addACLs sends CreateAcls and returns the error codes.
func (f *fixture) addACLs(acls ...aclCreation) (codes []kafka.ErrorCode) {
	for _, r := range f.Handle(f.now, &kmsg.CreateACLsRequest{Version: 3, Creations: acls}).Reply.(*kmsg.CreateACLsResponse).Results {
		codes = append(codes, kafka.ErrorCode(r.ErrorCode))
	}
	return codes
}

func (f *fixture) removeACLs(filters ...kmsg.DeleteACLsRequestFilter) []kmsg.DeleteACLsResponseResult {
	return f.Handle(f.now, &kmsg.DeleteACLsRequest{Version: 3, Filters: filters}).Reply.(*kmsg.DeleteACLsResponse).Results
}

// storedACLs returns the ACLs in the image.
func (f *fixture) storedACLs() (acls []aclCreation) {
	for _, e := range f.Image().AccessControlEntries() {
		acls = append(acls, aclCreation{
			ResourceType: kmsg.ACLResourceType(e.ResourceType), ResourceName: e.ResourceName, ResourcePatternType: kmsg.ACLResourcePatternType(e.PatternType),
			Principal: e.Principal, Host: e.Host, Operation: kmsg.ACLOperation(e.Operation), PermissionType: kmsg.ACLPermissionType(e.PermissionType),
		})
	}
	return acls
}

// checkACLs compares two lists of ACLs in any order.
func checkACLs(t *testing.T, what string, got, want []aclCreation) {
	t.Helper()
	text := func(acls []aclCreation) (lines []string) {
		for _, a := range acls {
			lines = append(lines, new(printer).text(a))
		}
		slices.Sort(lines)
		return lines
	}
	if !slices.Equal(text(got), text(want)) {
		t.Errorf("%s ACLs:\n got %v\nwant %v", what, text(got), text(want))
	}
}

// TestCreateInvalidACL checks that an invalid ACL fails without affecting the rest of the request.
func TestCreateInvalidACL(t *testing.T) {
	for name, change := range map[string]func(*aclCreation){
		"any resource type": func(c *aclCreation) { c.ResourceType = kmsg.ACLResourceTypeAny },
		"match pattern":     func(c *aclCreation) { c.ResourcePatternType = kmsg.ACLResourcePatternTypeMatch },
		"any operation":     func(c *aclCreation) { c.Operation = kmsg.ACLOperationAny },
		"any permission":    func(c *aclCreation) { c.PermissionType = kmsg.ACLPermissionTypeAny },
		"empty name":        func(c *aclCreation) { c.ResourceName = "" },
	} {
		t.Run(name, func(t *testing.T) {
			f, invalid := newFixture(t), readACL("a")
			change(&invalid)
			if got, want := f.addACLs(invalid, readACL("b")), []kafka.ErrorCode{kafka.ErrInvalidRequest, kafka.ErrNone}; !slices.Equal(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
			checkACLs(t, "stored", f.storedACLs(), []aclCreation{readACL("b")})
		})
	}
}

// TestCreateDuplicateACL checks that an ACL is stored once, and that each creation succeeds.
func TestCreateDuplicateACL(t *testing.T) {
	f := newFixture(t)
	codes := append(f.addACLs(readACL("a"), readACL("a")), f.addACLs(readACL("a"), readACL("b"))...)
	if !slices.Equal(codes, make([]kafka.ErrorCode, 4)) {
		t.Errorf("got %v, want four successes", codes)
	}
	checkACLs(t, "stored", f.storedACLs(), []aclCreation{readACL("a"), readACL("b")})
}

// TestDeleteACLs checks that each field of a filter selects the ACLs that are deleted and returned.
func TestDeleteACLs(t *testing.T) {
	type filter = kmsg.DeleteACLsRequestFilter
	all := []aclCreation{readACL("orders"), readACL("*"), readACL("ord"), readACL("orders"), readACL("other")}
	all[2].ResourcePatternType = kmsg.ACLResourcePatternTypePrefixed
	all[3].ResourceType, all[3].Principal = kmsg.ACLResourceTypeGroup, "User:bob"
	all[4].Host, all[4].Operation, all[4].PermissionType = "192.0.2.1", kmsg.ACLOperationWrite, kmsg.ACLPermissionTypeDeny
	for _, c := range []struct {
		name    string
		change  func(*filter)
		deleted []int // indexes of all
		want    kafka.ErrorCode
	}{
		{name: "everything", change: func(*filter) {}, deleted: []int{0, 1, 2, 3, 4}},
		{name: "name", change: func(f *filter) { f.ResourceName = kmsg.StringPtr("orders") }, deleted: []int{0, 3}},
		{name: "no match", change: func(f *filter) { f.ResourceName = kmsg.StringPtr("absent") }},
		{name: "match pattern", deleted: []int{0, 1, 2, 3}, change: func(f *filter) {
			f.ResourceName, f.ResourcePatternType = kmsg.StringPtr("orders"), kmsg.ACLResourcePatternTypeMatch
		}},
		{name: "pattern type", change: func(f *filter) { f.ResourcePatternType = kmsg.ACLResourcePatternTypePrefixed }, deleted: []int{2}},
		{name: "resource type", change: func(f *filter) { f.ResourceType = kmsg.ACLResourceTypeGroup }, deleted: []int{3}},
		{name: "principal", change: func(f *filter) { f.Principal = kmsg.StringPtr("User:bob") }, deleted: []int{3}},
		{name: "host", change: func(f *filter) { f.Host = kmsg.StringPtr("192.0.2.1") }, deleted: []int{4}},
		{name: "operation", change: func(f *filter) { f.Operation = kmsg.ACLOperationWrite }, deleted: []int{4}},
		{name: "permission", change: func(f *filter) { f.PermissionType = kmsg.ACLPermissionTypeDeny }, deleted: []int{4}},
		{name: "unknown resource type", change: func(f *filter) { f.ResourceType = 0 }, want: kafka.ErrInvalidRequest},
		{name: "unknown operation", change: func(f *filter) { f.Operation = 0 }, want: kafka.ErrInvalidRequest},
	} {
		t.Run(c.name, func(t *testing.T) {
			f, requested := newFixture(t), anyACL()
			f.addACLs(all...)
			c.change(&requested)
			results := f.removeACLs(requested)
			if len(results) != 1 || kafka.ErrorCode(results[0].ErrorCode) != c.want {
				t.Fatalf("got %+v, want %s", results, c.want.Name())
			}
			var returned, deleted, kept []aclCreation
			for _, m := range results[0].MatchingACLs {
				returned = append(returned, aclCreation{
					ResourceType: m.ResourceType, ResourceName: m.ResourceName, ResourcePatternType: m.ResourcePatternType,
					Principal: m.Principal, Host: m.Host, Operation: m.Operation, PermissionType: m.PermissionType,
				})
			}
			for i, a := range all {
				if slices.Contains(c.deleted, i) {
					deleted = append(deleted, a)
				} else {
					kept = append(kept, a)
				}
			}
			checkACLs(t, "returned", returned, deleted)
			checkACLs(t, "stored", f.storedACLs(), kept)
		})
	}
}

// TestDeleteACLsWithOverlappingFilters checks that an ACL is removed once, and that an invalid
// filter does not affect the other filters.
func TestDeleteACLsWithOverlappingFilters(t *testing.T) {
	f := newFixture(t)
	f.addACLs(readACL("a"))
	d := f.Handle(f.now, &kmsg.DeleteACLsRequest{Version: 3, Filters: []kmsg.DeleteACLsRequestFilter{{}, anyACL(), anyACL()}})
	results := d.Reply.(*kmsg.DeleteACLsResponse).Results
	if len(results) != 3 || results[0].ErrorCode == 0 || results[1].ErrorCode != 0 || results[2].ErrorCode != 0 || len(d.Records) != 1 {
		t.Errorf("got %+v and %d records, want one error, two successes and one record", results, len(d.Records))
	}
	checkACLs(t, "stored", f.storedACLs(), nil)
}

// TestACLRequestLimit checks that a request with too many changes fails completely.
func TestACLRequestLimit(t *testing.T) {
	f := newFixture(t)
	var acls []aclCreation
	for i := range aclChangesMax + 1 {
		acls = append(acls, readACL(strconv.Itoa(i)))
	}
	if codes := f.addACLs(acls...); len(codes) != len(acls) || slices.Contains(codes, kafka.ErrNone) || len(f.storedACLs()) != 0 {
		t.Fatalf("a creation above the limit stored %d ACLs", len(f.storedACLs()))
	}
	f.addACLs(acls[1:]...)
	f.addACLs(acls[0])
	if res := f.removeACLs(anyACL())[0]; res.ErrorCode == 0 || len(f.storedACLs()) != len(acls) {
		t.Fatalf("a deletion above the limit left %d of %d ACLs", len(f.storedACLs()), len(acls))
	}
	first := anyACL()
	first.ResourceName = &acls[0].ResourceName
	f.removeACLs(first)
	if res := f.removeACLs(anyACL())[0]; len(res.MatchingACLs) != aclChangesMax || len(f.storedACLs()) != 0 {
		t.Errorf("a deletion at the limit left %d ACLs", len(f.storedACLs()))
	}
}
