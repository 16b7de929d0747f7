package access

import (
	"crypto/hmac"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/policy/sasl"
	"github.com/moldau/moldau/broker/request/server"
)

// UsesToken reports whether a connection has authenticated with a delegation token.
func UsesToken(c *server.Conn) bool {
	in, ok := c.Login.(*login)
	return ok && in.byToken
}

// mayManageTokens reports whether a connection may send delegation token requests. It must have
// authenticated with something other than a token. Otherwise a token could replace itself
// indefinitely.
func mayManageTokens(c *server.Conn) bool {
	if in, ok := c.Login.(*login); ok {
		return !in.byToken
	}
	return c.Principal != acl.Anonymous
}

// boundByGroups reports whether a Deny ACL of a group can apply to the caller, now or later. A delegation
// token would outlive the caller's removal by the identity provider, and a broker without a groups claim
// applies no denial to it, so such a caller must not obtain or extend one.
func (r *Permissions) boundByGroups() bool {
	if r.by == nil || r.who.Groups == "" {
		return false
	}
	_, super := r.by.SuperUser(r.who)
	return !super
}

// revokesToken reports whether a request ends a token immediately. With a positive period,
// ExpireDelegationToken can extend a token.
func revokesToken(r kmsg.Request) bool {
	expire, ok := r.(*kmsg.ExpireDelegationTokenRequest)
	return ok && expire.ExpiryPeriodMillis <= 0
}

// ChangeToken authorizes and audits a request that changes a token. submit sends the request to the
// controller.
func (l *Logins) ChangeToken(
	c *server.Conn, may *Permissions, img *metaimage.Image, r kmsg.Request, submit func() kmsg.Response,
) kmsg.Response {
	if code := l.checkTokenChange(c, may, r); code != kafka.ErrNone {
		return tokenError(r, c.Principal, code)
	}
	entry := auditResource{of: acl.DelegationToken}
	if may.trail != nil {
		entry.name = l.tokenIDOf(img, r)
	}
	resp := submit()
	if created, ok := resp.(*kmsg.CreateDelegationTokenResponse); ok && created.ErrorCode == 0 {
		entry.name, entry.settings = created.TokenID, "owner="+acl.User(created.PrincipalName).String()
		if !hmac.Equal(created.HMAC, sasl.TokenHMAC(l.cfg.TokenSecret, created.TokenID)) {
			l.cfg.Events.Emit(TokenKeyMismatch{})
		}
	}
	if may.trail != nil {
		entry.err = failure(resp, entry)
		may.trail.log(may.who, kmsg.NameForKey(r.Key()), entry, true)
	}
	return resp
}

// checkTokenChange returns the error that this node can determine without the controller.
func (l *Logins) checkTokenChange(c *server.Conn, may *Permissions, r kmsg.Request) kafka.ErrorCode {
	if !mayManageTokens(c) || may.boundByGroups() && !revokesToken(r) {
		may.AuditDenied(r.Key())
		return kafka.ErrDelegationTokenRequestNotAllowed
	}
	if create, ok := r.(*kmsg.CreateDelegationTokenRequest); ok {
		if owner := tokenOwner(create, c.Principal); owner != c.Principal && !may.May(acl.CreateTokens, acl.UserResource, owner.String()) {
			may.AuditDenied(r.Key())
			return kafka.ErrDelegationTokenAuthorizationFailed
		}
	}
	if l.cfg.TokenSecret == "" {
		return kafka.ErrDelegationTokenAuthDisabled
	}
	return kafka.ErrNone
}

// tokenOwner returns the owner of a requested token.
func tokenOwner(r *kmsg.CreateDelegationTokenRequest, requester acl.Principal) acl.Principal {
	if deref(r.OwnerPrincipalName) == "" {
		return requester
	}
	return acl.Principal{Type: deref(r.OwnerPrincipalType), Name: *r.OwnerPrincipalName}
}

// tokenError returns the error response to a request that changes a token.
func tokenError(r kmsg.Request, requester acl.Principal, code kafka.ErrorCode) kmsg.Response {
	const noTime = -1
	switch r := r.(type) {
	case *kmsg.CreateDelegationTokenRequest:
		owner := tokenOwner(r, requester)
		return &kmsg.CreateDelegationTokenResponse{
			ErrorCode: int16(code), PrincipalType: owner.Type, PrincipalName: owner.Name,
			TokenRequesterPrincipalType: requester.Type, TokenRequesterPrincipalName: requester.Name,
			IssueTimestamp: noTime, ExpiryTimestamp: noTime, MaxTimestamp: noTime,
		}
	case *kmsg.RenewDelegationTokenRequest:
		return &kmsg.RenewDelegationTokenResponse{ErrorCode: int16(code), ExpiryTimestamp: noTime}
	}
	return &kmsg.ExpireDelegationTokenResponse{ErrorCode: int16(code), ExpiryTimestamp: noTime}
}

// tokenIDOf returns the id of the token that a request renews or expires, or "".
func (l *Logins) tokenIDOf(img *metaimage.Image, r kmsg.Request) string {
	var given []byte
	switch r := r.(type) {
	case *kmsg.RenewDelegationTokenRequest:
		given = r.HMAC
	case *kmsg.ExpireDelegationTokenRequest:
		given = r.HMAC
	default:
		return ""
	}
	for id := range img.Tokens() {
		if hmac.Equal(given, sasl.TokenHMAC(l.cfg.TokenSecret, id)) {
			return id
		}
	}
	return ""
}

// DescribeTokens returns the tokens that the caller may see, with their HMACs.
func (l *Logins) DescribeTokens(
	c *server.Conn, may *Permissions, img *metaimage.Image, r *kmsg.DescribeDelegationTokenRequest,
) kmsg.Response {
	resp := kmsg.NewPtrDescribeDelegationTokenResponse()
	switch {
	case !mayManageTokens(c) || may.boundByGroups():
		resp.ErrorCode = int16(kafka.ErrDelegationTokenRequestNotAllowed)
		return resp
	case l.cfg.TokenSecret == "":
		resp.ErrorCode = int16(kafka.ErrDelegationTokenAuthDisabled)
		return resp
	}
	owners := map[string]bool{}
	for _, o := range r.Owners {
		owners[acl.Principal{Type: o.PrincipalType, Name: o.PrincipalName}.String()] = true
	}
	caller := c.Principal.String()
	for id, t := range img.Tokens() {
		involved := append([]string{t.Owner, t.Requester}, t.Renewers...)
		if r.Owners != nil && !slices.ContainsFunc(involved, func(p string) bool { return owners[p] }) {
			continue
		}
		if slices.Contains(involved, caller) || may.May(acl.Describe, acl.DelegationToken, id) || may.May(acl.DescribeTokens, acl.UserResource, t.Owner) {
			resp.TokenDetails = append(resp.TokenDetails, tokenDetail(t, sasl.TokenHMAC(l.cfg.TokenSecret, id)))
		}
	}
	return resp
}

func tokenDetail(t *metarecord.DelegationToken, hmac []byte) kmsg.DescribeDelegationTokenResponseTokenDetail {
	owner, requester := tokenPrincipal(t.Owner), tokenPrincipal(t.Requester)
	d := kmsg.DescribeDelegationTokenResponseTokenDetail{
		PrincipalType: owner.Type, PrincipalName: owner.Name, TokenRequesterPrincipalType: requester.Type, TokenRequesterPrincipalName: requester.Name,
		IssueTimestamp: t.IssueTimestamp, ExpiryTimestamp: t.ExpirationTimestamp, MaxTimestamp: t.MaxTimestamp, TokenID: t.TokenID, HMAC: hmac,
	}
	for _, text := range t.Renewers {
		p := tokenPrincipal(text)
		d.Renewers = append(d.Renewers, kmsg.DescribeDelegationTokenResponseTokenDetailRenewer{PrincipalType: p.Type, PrincipalName: p.Name})
	}
	return d
}
