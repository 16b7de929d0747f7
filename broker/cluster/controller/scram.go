package controller

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/sha512"
	"hash"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// The SCRAM mechanisms, as Kafka numbers them.
const (
	scramSHA256 = 1
	scramSHA512 = 2
	// The range of iterations for a credential. Fewer are weak, and more cost the nodes too much
	// CPU.
	scramIterationsMin, scramIterationsMax = 4096, 16384
)

func scramHash(mechanism int8) func() hash.Hash {
	switch mechanism {
	case scramSHA256:
		return sha256.New
	case scramSHA512:
		return sha512.New
	}
	return nil
}

type scramChange struct {
	user      string
	mechanism int8
}

// alterScramCredentials sets and removes SCRAM credentials (KIP-554). It stores only the keys that
// verify a password. The password cannot be derived from them. The changes of one user succeed or
// fail together, because clients read one result for each user.
func (m *Machine) alterScramCredentials(req *kmsg.AlterUserSCRAMCredentialsRequest) ([]metarecord.Record, kmsg.Response) {
	if len(req.Deletions)+len(req.Upsertions) > aclChangesMax {
		return nil, ErrorReply(req, kafka.ErrInvalidRequest, "A request may contain at most 1,000 credentials.")
	}
	reply := kmsg.NewPtrAlterUserSCRAMCredentialsResponse()
	seen := make(map[scramChange]int)
	for _, d := range req.Deletions {
		seen[scramChange{d.Name, d.Mechanism}]++
	}
	for _, u := range req.Upsertions {
		seen[scramChange{u.Name, u.Mechanism}]++
	}
	failed := make(map[string]apiError) // the first error of each user
	fail := func(user string, code kafka.ErrorCode, text string) {
		if _, earlier := failed[user]; !earlier && code != kafka.ErrNone {
			failed[user] = apiError{code, text}
		}
	}
	for _, d := range req.Deletions {
		code, text := m.checkScram(d.Name, d.Mechanism, seen)
		if code == kafka.ErrNone && m.img.Scram(d.Name, d.Mechanism) == nil {
			code, text = kafka.ErrResourceNotFound, "Attempt to delete a user credential that does not exist"
		}
		fail(d.Name, code, text)
	}
	for _, u := range req.Upsertions {
		code, text := m.checkScram(u.Name, u.Mechanism, seen)
		switch {
		case code != kafka.ErrNone:
		case u.Iterations < scramIterationsMin:
			code, text = kafka.ErrUnacceptableCredential, "Too few iterations"
		case u.Iterations > scramIterationsMax:
			code, text = kafka.ErrUnacceptableCredential, "Too many iterations"
		}
		fail(u.Name, code, text)
	}
	var records []metarecord.Record
	succeeds := func(user string) bool {
		res, err := kmsg.NewAlterUserSCRAMCredentialsResponseResult(), failed[user]
		res.User, res.ErrorCode, res.ErrorMessage = user, int16(err.code), textOrNil(err.message)
		reply.Results = append(reply.Results, res)
		return err.code == kafka.ErrNone
	}
	for _, d := range req.Deletions {
		if succeeds(d.Name) {
			records = append(records, &metarecord.RemoveUserScramCredential{Name: d.Name, Mechanism: d.Mechanism})
		}
	}
	for i := range req.Upsertions {
		if u := &req.Upsertions[i]; succeeds(u.Name) {
			records = append(records, scramCredential(u))
		}
	}
	return append(records, m.userRemovals(records)...), reply
}

// userRemovals returns the records that complete the removal of users who lose their last credential. It deletes
// their delegation tokens, and remembers that the cluster has had a user, so that no node creates a first user again.
func (m *Machine) userRemovals(changes []metarecord.Record) (records []metarecord.Record) {
	present := map[scramChange]bool{}
	for _, r := range changes {
		switch r := r.(type) {
		case *metarecord.RemoveUserScramCredential:
			present[scramChange{r.Name, r.Mechanism}] = false
		case *metarecord.UserScramCredential:
			present[scramChange{r.Name, r.Mechanism}] = true
		}
	}
	remains := func(user string, mechanism int8) bool {
		isPresent, changed := present[scramChange{user, mechanism}]
		return isPresent || (!changed && m.img.Scram(user, mechanism) != nil)
	}
	removed, isPerson := map[string]bool{}, false
	for _, r := range changes {
		r, isDeletion := r.(*metarecord.RemoveUserScramCredential)
		if isDeletion && !remains(r.Name, scramSHA256) && !remains(r.Name, scramSHA512) {
			removed[acl.User(r.Name).String()] = true
			isPerson = isPerson || !strings.HasPrefix(r.Name, "moldau-") // nodes recreate the users of services
		}
	}
	for _, token := range m.img.Tokens() {
		if removed[token.Owner] {
			records = append(records, m.removeToken(token))
		}
	}
	const key = extension.EntryUserRemoved
	// Version 0.5 would refuse to export a cluster with this entry to Kafka.
	if isPerson && m.img.Entry(key) == nil && m.img.Level() >= clusterlevel.Version06 {
		records = append(records, &metarecord.NoOp{Entries: []metarecord.Entry{m.img.NextEntry(key, nil)}})
	}
	return records
}

func (m *Machine) checkScram(user string, mechanism int8, seen map[scramChange]int) (kafka.ErrorCode, string) {
	switch {
	case user == "":
		return kafka.ErrUnacceptableCredential, "Username must not be empty"
	case scramHash(mechanism) == nil:
		return kafka.ErrUnsupportedSASLMechanism, "Unknown SCRAM mechanism"
	case seen[scramChange{user, mechanism}] > 1:
		return kafka.ErrDuplicateResource, "A user credential cannot be altered twice in the same request"
	}
	return kafka.ErrNone, ""
}

// scramCredential derives the stored keys from the salted password (RFC 5802).
func scramCredential(u *kmsg.AlterUserSCRAMCredentialsRequestUpsertion) *metarecord.UserScramCredential {
	make := scramHash(u.Mechanism)
	mac := func(text string) []byte {
		h := hmac.New(make, u.SaltedPassword)
		h.Write([]byte(text)) // a hash never fails
		return h.Sum(nil)
	}
	stored := make()
	stored.Write(mac("Client Key"))
	return &metarecord.UserScramCredential{
		Name: u.Name, Mechanism: u.Mechanism, Iterations: u.Iterations, Salt: u.Salt,
		StoredKey: stored.Sum(nil), ServerKey: mac("Server Key"),
	}
}
