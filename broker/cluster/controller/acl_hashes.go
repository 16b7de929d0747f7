package controller

import (
	"hash/fnv"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// aclHashes counts the ACLs of an image by their hashes. It shows that an ACL is new without a scan of all ACLs. The
// zero value is empty.
type aclHashes struct {
	img    *metaimage.Image
	counts map[uint64]int32
}

// existing returns a set that has those of the rules that an image has.
func (h *aclHashes) existing(img *metaimage.Image, rules []acl.Rule) map[acl.Rule]bool {
	h.follow(img)
	names := map[string]bool{}
	for _, r := range rules {
		if h.counts[hashOf(r)] > 0 {
			names[r.Name] = true
		}
	}
	there := map[acl.Rule]bool{}
	if len(names) == 0 {
		return there
	}
	for _, e := range img.AccessControlEntries() {
		if names[e.ResourceName] {
			there[metaimage.RuleOf(e)] = true
		}
	}
	return there
}

// follow updates the counts to an image, which may be older than the last one.
func (h *aclHashes) follow(img *metaimage.Image) {
	var added, removed []acl.Rule
	if h.img == nil {
		h.counts = map[uint64]int32{}
		added = img.Rules()
	} else {
		added, removed = img.RulesSince(h.img)
	}
	for _, r := range added {
		h.counts[hashOf(r)]++
	}
	for _, r := range removed {
		hash := hashOf(r)
		h.counts[hash]--
		if h.counts[hash] == 0 {
			delete(h.counts, hash)
		}
	}
	h.img = img
}

func hashOf(r acl.Rule) uint64 {
	hash := fnv.New64a()
	text := []byte(r.Name + "\x00" + r.Principal + "\x00" + r.Host)
	text = append(text, byte(r.Resource), byte(r.Pattern), byte(r.Operation), byte(r.Permission))
	_, _ = hash.Write(text) // a hash never fails
	return hash.Sum64()
}
