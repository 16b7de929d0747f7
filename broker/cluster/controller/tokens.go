package controller

import (
	"crypto/sha256"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/policy/quota"
	"github.com/moldau/moldau/broker/policy/sasl"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// Every authenticated user may create delegation tokens, and every node holds them in memory. These
// limits keep one user from filling the metadata.
const (
	tokensMax             = 100_000
	tokensPerRequesterMax = 20_000
	tokenRenewersMax      = 100
	// tokenNamesBytesMax is the maximum total size of the names of a token's owner and renewers.
	tokenNamesBytesMax = 4 << 10
	// tokenSweepLenMax is the maximum number of tokens that one batch removes.
	tokenSweepLenMax = 1000
)

// TokenConfig configures delegation tokens (KIP-48, KIP-373).
type TokenConfig struct {
	// Secret is delegation.token.secret.key. Tokens are disabled if it is empty.
	Secret string
	// LifetimeMaxMs is delegation.token.max.lifetime.ms, and RenewalMs is
	// delegation.token.expiry.time.ms.
	LifetimeMaxMs, RenewalMs int64
	// SweepInterval is the interval between removals of expired tokens. Zero disables them.
	SweepInterval time.Duration
}

// tokens is the state that the active controller derives from the tokens in its image.
type tokens struct {
	// byHMAC maps the hash of each token's HMAC to the token's id. The hash keeps the duration of a
	// lookup from revealing an HMAC. The map is nil until a request needs it.
	byHMAC      map[[sha256.Size]byte]string
	byRequester map[string]int
	nextSweep   clock.Mono
}

// errorTokenReply is errorAdminReply for delegation tokens. Their responses have no message.
func errorTokenReply(req kmsg.Request, code int16) kmsg.Response {
	switch req.(type) {
	case *kmsg.CreateDelegationTokenRequest:
		return &kmsg.CreateDelegationTokenResponse{ErrorCode: code}
	case *kmsg.RenewDelegationTokenRequest:
		return &kmsg.RenewDelegationTokenResponse{ErrorCode: code}
	case *kmsg.ExpireDelegationTokenRequest:
		return &kmsg.ExpireDelegationTokenResponse{ErrorCode: code}
	}
	return nil
}

// dispatchToken handles a request that changes a delegation token. The listener has authorized it.
func (m *Machine) dispatchToken(t Times, by *quota.Payer, req kmsg.Request) ([]metarecord.Record, kmsg.Response) {
	switch {
	case by == nil:
		return nil, errorTokenReply(req, int16(kafka.ErrDelegationTokenRequestNotAllowed))
	case m.cfg.Tokens.Secret == "":
		return nil, errorTokenReply(req, int16(kafka.ErrDelegationTokenAuthDisabled))
	}
	m.indexTokens()
	switch caller := acl.User(by.User); req := req.(type) {
	case *kmsg.CreateDelegationTokenRequest:
		return m.createToken(t.Wall, caller, req)
	case *kmsg.RenewDelegationTokenRequest:
		return m.renewToken(t.Wall, caller, req)
	default:
		return m.expireToken(t.Wall, caller, req.(*kmsg.ExpireDelegationTokenRequest))
	}
}

func (m *Machine) indexTokens() {
	if m.tokens.byHMAC != nil {
		return
	}
	m.tokens.byHMAC, m.tokens.byRequester = map[[sha256.Size]byte]string{}, map[string]int{}
	for _, token := range m.img.Tokens() {
		m.indexToken(token)
	}
}

// indexToken adds a token to the index and returns its HMAC.
func (m *Machine) indexToken(token *metarecord.DelegationToken) []byte {
	hmac := sasl.TokenHMAC(m.cfg.Tokens.Secret, token.TokenID)
	m.tokens.byHMAC[sha256.Sum256(hmac)] = token.TokenID
	m.tokens.byRequester[token.Requester]++
	return hmac
}

// removeToken removes a token from the index and returns the record that removes it from the image.
func (m *Machine) removeToken(token *metarecord.DelegationToken) metarecord.Record {
	if m.tokens.byHMAC != nil {
		delete(m.tokens.byHMAC, sha256.Sum256(sasl.TokenHMAC(m.cfg.Tokens.Secret, token.TokenID)))
		invariant.Expect(m.tokens.byRequester[token.Requester] > 0, "a removed token was not counted")
		if m.tokens.byRequester[token.Requester]--; m.tokens.byRequester[token.Requester] == 0 {
			delete(m.tokens.byRequester, token.Requester)
		}
	}
	return &metarecord.RemoveDelegationToken{TokenID: token.TokenID}
}

func (m *Machine) createToken(now int64, caller acl.Principal, req *kmsg.CreateDelegationTokenRequest) ([]metarecord.Record, kmsg.Response) {
	owner := caller
	if req.OwnerPrincipalName != nil && *req.OwnerPrincipalName != "" {
		owner = acl.Principal{Name: *req.OwnerPrincipalName}
		if req.OwnerPrincipalType != nil {
			owner.Type = *req.OwnerPrincipalType
		}
	}
	reply := &kmsg.CreateDelegationTokenResponse{
		PrincipalType: owner.Type, PrincipalName: owner.Name, TokenRequesterPrincipalType: caller.Type, TokenRequesterPrincipalName: caller.Name,
	}
	token := &metarecord.DelegationToken{Owner: owner.String(), Requester: caller.String(), IssueTimestamp: now}
	onlyUsers, nameBytes := owner.Type == acl.UserType, len(owner.Name)
	for _, r := range req.Renewers {
		onlyUsers, nameBytes = onlyUsers && r.PrincipalType == acl.UserType, nameBytes+len(r.PrincipalName)
		token.Renewers = append(token.Renewers, acl.User(r.PrincipalName).String())
	}
	switch {
	case !onlyUsers: // a token always authenticates a user, so an owner of another type would become the user of that name
		reply.ErrorCode = int16(kafka.ErrInvalidPrincipalType)
	case len(req.Renewers) > tokenRenewersMax || nameBytes > tokenNamesBytesMax:
		reply.ErrorCode = int16(kafka.ErrInvalidRequest)
	case m.img.TokenCount() >= tokensMax || m.tokens.byRequester[token.Requester] >= tokensPerRequesterMax:
		reply.ErrorCode = int16(kafka.ErrPolicyViolation)
	}
	if reply.ErrorCode != 0 {
		return nil, reply
	}
	for token.TokenID == "" || m.img.Token(token.TokenID) != nil {
		token.TokenID = kafka.NewUUID(m.cfg.Entropy).String()
	}
	token.MaxTimestamp = later(now, limited(req.MaxLifetimeMillis, m.cfg.Tokens.LifetimeMaxMs))
	token.ExpirationTimestamp = min(token.MaxTimestamp, later(now, m.cfg.Tokens.RenewalMs))
	reply.IssueTimestamp, reply.ExpiryTimestamp, reply.MaxTimestamp = now, token.ExpirationTimestamp, token.MaxTimestamp
	reply.TokenID, reply.HMAC = token.TokenID, m.indexToken(token)
	return []metarecord.Record{token}, reply
}

func (m *Machine) renewToken(now int64, caller acl.Principal, req *kmsg.RenewDelegationTokenRequest) ([]metarecord.Record, kmsg.Response) {
	reply := kmsg.NewPtrRenewDelegationTokenResponse()
	switch token := m.tokenOf(req.HMAC); {
	case token == nil:
		reply.ErrorCode = int16(kafka.ErrDelegationTokenNotFound)
	case token.ExpirationTimestamp < now:
		reply.ErrorCode = int16(kafka.ErrDelegationTokenExpired)
	case !mayRenew(token, caller):
		reply.ErrorCode = int16(kafka.ErrDelegationTokenOwnerMismatch)
	default:
		renewed := expiringAt(token, later(now, limited(req.RenewTimeMillis, m.cfg.Tokens.RenewalMs)))
		reply.ExpiryTimestamp = renewed.ExpirationTimestamp
		return []metarecord.Record{renewed}, reply
	}
	return nil, reply
}

// expireToken removes a token if the request's period is negative. Otherwise it sets the expiry
// time, which can also extend the token's validity, as in Kafka.
func (m *Machine) expireToken(now int64, caller acl.Principal, req *kmsg.ExpireDelegationTokenRequest) ([]metarecord.Record, kmsg.Response) {
	reply := kmsg.NewPtrExpireDelegationTokenResponse()
	switch token := m.tokenOf(req.HMAC); {
	case token == nil:
		reply.ErrorCode = int16(kafka.ErrDelegationTokenNotFound)
	case !mayRenew(token, caller):
		reply.ErrorCode = int16(kafka.ErrDelegationTokenOwnerMismatch)
	case req.ExpiryPeriodMillis < 0:
		reply.ExpiryTimestamp = now
		return []metarecord.Record{m.removeToken(token)}, reply
	case token.ExpirationTimestamp < now:
		reply.ErrorCode = int16(kafka.ErrDelegationTokenExpired)
	default:
		changed := expiringAt(token, later(now, req.ExpiryPeriodMillis))
		reply.ExpiryTimestamp = changed.ExpirationTimestamp
		return []metarecord.Record{changed}, reply
	}
	return nil, reply
}

// sweepTokens removes expired tokens. Brokers reject such tokens even before their removal.
func (m *Machine) sweepTokens(t Times) (records []metarecord.Record) {
	if m.cfg.Tokens.SweepInterval <= 0 || t.Mono < m.tokens.nextSweep {
		return nil
	}
	for _, token := range m.img.Tokens() {
		if token.ExpirationTimestamp >= t.Wall {
			continue
		}
		if records = append(records, m.removeToken(token)); len(records) == bound.Of("controller.token-sweep", tokenSweepLenMax, 1, 2) {
			return records // the next tick continues
		}
	}
	m.tokens.nextSweep = t.Mono.Add(m.cfg.Tokens.SweepInterval)
	return records
}

// tokenOf returns the token with the HMAC, or nil.
func (m *Machine) tokenOf(hmac []byte) *metarecord.DelegationToken {
	return m.img.Token(m.tokens.byHMAC[sha256.Sum256(hmac)])
}

// mayRenew reports whether a caller may renew or expire a token. As in Kafka, having requested the
// token is not enough.
func mayRenew(token *metarecord.DelegationToken, caller acl.Principal) bool {
	return token.Owner == caller.String() || slices.Contains(token.Renewers, caller.String())
}

// expiringAt returns a copy of a token with a new expiry time, limited by its maximum lifetime.
func expiringAt(token *metarecord.DelegationToken, at int64) *metarecord.DelegationToken {
	changed := *token
	changed.ExpirationTimestamp = min(at, token.MaxTimestamp)
	return &changed
}

// limited returns a requested period, or the limit if the period is longer or not positive.
func limited(requestedMs, limitMs int64) int64 {
	if requestedMs <= 0 {
		return limitMs
	}
	return min(requestedMs, limitMs)
}

// later adds a period to a time without overflow.
func later(now, periodMs int64) int64 { return now + min(periodMs, math.MaxInt64-now) }
