package ctlmodel

import (
	"bytes"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/policy/quota"
	"github.com/moldau/moldau/broker/policy/sasl"
)

// Limits of a delegation token.
const (
	renewersMax        = 100
	tokenNamesBytesMax = 4 << 10
)

// token is a delegation token (KIP-48, KIP-373).
type token struct {
	owner, requester, renewers string
	issued, expires, limit     int64
}

func tokenFact(id string) fact { return fact{kind: "token", name: id} }

func tokenOf(t *metarecord.DelegationToken) token {
	return token{t.Owner, t.Requester, strings.Join(t.Renewers, ","), t.IssueTimestamp, t.ExpirationTimestamp, t.MaxTimestamp}
}

// tokenCaller draws the client of the next request, and returns the errors that apply to all its requests.
func (w *world) tokenCaller() (user string, found causes) {
	user = pick(w, "a", "a", "b", "c")
	w.payer = mostly(w, &quota.Payer{User: user}, nil)
	return user, when(w.payer == nil, kafka.ErrDelegationTokenRequestNotAllowed).
		or(w.cfg.Tokens.Secret == "", kafka.ErrDelegationTokenAuthDisabled)
}

func (w *world) anyPeriod() int64 { return pick[int64](w, -1, 0, 500, 1000, 5000, math.MaxInt64) }

// period returns the period that a request gets. Without a positive value, it gets the maximum.
func period(requested, limit int64) int64 {
	if requested > 0 && requested < limit {
		return requested
	}
	return limit
}

func (w *world) createToken() {
	defer w.verify()
	user, found := w.tokenCaller()
	req, owner := &kmsg.CreateDelegationTokenRequest{Version: 3, MaxLifetimeMillis: w.anyPeriod(), OwnerPrincipalName: pick(w, nil, new(""))}, user
	if w.oneIn(3) {
		owner = mostly(w, "b", longest[:tokenNamesBytesMax], longest[:tokenNamesBytesMax-1])
		req.OwnerPrincipalName, req.OwnerPrincipalType = &owner, mostly(w, new("User"), new("Group"), nil)
		found = found.or(text(req.OwnerPrincipalType) != "User", kafka.ErrInvalidPrincipalType)
	}
	for range mostly(w, w.draw.IntN(3), renewersMax, renewersMax+1) {
		req.Renewers = append(req.Renewers, kmsg.CreateDelegationTokenRequestRenewer{PrincipalType: "User", PrincipalName: pick(w, "b", "c")})
	}
	if len(req.Renewers) > 0 && w.oneIn(10) {
		req.Renewers[0].PrincipalType, found = "Group", append(found, kafka.ErrInvalidPrincipalType)
	}
	found = found.or(len(req.Renewers) > renewersMax || len(owner)+len(req.Renewers) > tokenNamesBytesMax, kafka.ErrInvalidRequest)
	reply, _ := w.request(req, found).(*kmsg.CreateDelegationTokenResponse)
	if reply == nil {
		return
	}
	renewers := names(req.Renewers, func(r kmsg.CreateDelegationTokenRequestRenewer) string { return "User:" + r.PrincipalName })
	t := token{owner: "User:" + owner, requester: "User:" + user, renewers: strings.Join(renewers, ","), issued: w.now.Wall}
	t.limit = t.issued + period(req.MaxLifetimeMillis, w.cfg.Tokens.LifetimeMaxMs)
	t.expires = min(t.limit, t.issued+w.cfg.Tokens.RenewalMs)
	got := token{
		reply.PrincipalType + ":" + reply.PrincipalName, reply.TokenRequesterPrincipalType + ":" + reply.TokenRequesterPrincipalName, t.renewers,
		reply.IssueTimestamp, reply.ExpiryTimestamp, reply.MaxTimestamp,
	}
	if got != t || reply.TokenID == "" || w.facts[tokenFact(reply.TokenID)] != nil || !bytes.Equal(reply.HMAC, sasl.TokenHMAC(w.cfg.Tokens.Secret, reply.TokenID)) {
		failf("the response does not describe the new token %v", t)
	}
	w.facts[tokenFact(reply.TokenID)], w.tokens = t, append(w.tokens, reply.TokenID)
}

// changeToken renews or expires one of the latest tokens.
func (w *world) changeToken() {
	defer w.verify()
	user, found := w.tokenCaller()
	id := pick(w, append([]string{"unknown"}, w.tokens[max(len(w.tokens)-4, 0):]...)...)
	t, exists := w.facts[tokenFact(id)].(token)
	hmac, requested, renew := sasl.TokenHMAC(w.cfg.Tokens.Secret, id), w.anyPeriod(), w.oneIn(2)
	revoke := !renew && requested < 0
	found = found.or(!exists, kafka.ErrDelegationTokenNotFound).or(exists && !revoke && t.expires < w.now.Wall, kafka.ErrDelegationTokenExpired).
		or(exists && t.owner != "User:"+user && !slices.Contains(strings.Split(t.renewers, ","), "User:"+user), kafka.ErrDelegationTokenOwnerMismatch)
	req := kmsg.Request(&kmsg.ExpireDelegationTokenRequest{Version: 2, HMAC: hmac, ExpiryPeriodMillis: requested})
	if renew {
		req, requested = &kmsg.RenewDelegationTokenRequest{Version: 2, HMAC: hmac, RenewTimeMillis: requested}, period(requested, w.cfg.Tokens.RenewalMs)
	}
	var expires int64
	switch reply := w.request(req, found).(type) {
	case *kmsg.RenewDelegationTokenResponse:
		expires = reply.ExpiryTimestamp
	case *kmsg.ExpireDelegationTokenResponse:
		expires = reply.ExpiryTimestamp
	default:
		return
	}
	t.expires = w.now.Wall + min(requested, t.limit-w.now.Wall)
	if w.facts[tokenFact(id)] = t; revoke {
		t.expires = w.now.Wall
		delete(w.facts, tokenFact(id))
	}
	if expires != t.expires {
		failf("the token expires at %d instead of %d", expires, t.expires)
	}
}

// sweepTokens checks that only expired tokens are removed, and that they are removed in time. One
// decision may remove only some.
func (w *world) sweepTokens(take nextDecision, decided bool) {
	expired := slices.DeleteFunc(slices.Clone(w.tokens), func(id string) bool {
		t, exists := w.facts[tokenFact(id)].(token)
		return !exists || t.expires >= w.now.Wall
	})
	interval := w.cfg.Tokens.SweepInterval
	if len(expired) > 0 && interval > 0 && (decided || w.now.Mono >= w.active.sweepDue) {
		take("remove expired tokens")
		expired = slices.DeleteFunc(expired, func(id string) bool {
			if w.log.Token(id) == nil {
				delete(w.facts, tokenFact(id))
			}
			return w.log.Token(id) == nil
		})
		w.verify()
	}
	if len(expired) == 0 {
		w.active.sweepDue = w.now.Mono.Add(interval)
	}
}
