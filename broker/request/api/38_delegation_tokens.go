package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/request/server"
)

// The controller creates, renews and expires delegation tokens (keys 38 to 40, KIP-48, KIP-373).
// Every node describes them (key 41). The metadata does not contain a token's HMAC: each node
// computes it from delegation.token.secret.key.

// changesToken reports whether requests with the key change a delegation token. The controller
// needs the caller's principal for them.
func changesToken(key int16) bool {
	return key >= int16(kmsg.CreateDelegationToken) && key <= int16(kmsg.ExpireDelegationToken)
}

// changeToken handles CreateDelegationToken, RenewDelegationToken and ExpireDelegationToken.
func (h *Handler) changeToken(req *server.Request, r kmsg.Request) kmsg.Response {
	may := h.accessFor(req)
	submit := func() kmsg.Response { return h.forwardFor(req, r) }
	return h.cfg.Logins.ChangeToken(req.Conn, &may, h.cfg.Manager.Image(), r, submit)
}

func (h *Handler) describeTokens(req *server.Request, r *kmsg.DescribeDelegationTokenRequest) kmsg.Response {
	may := h.accessFor(req)
	return h.cfg.Logins.DescribeTokens(req.Conn, &may, h.cfg.Manager.Image(), r)
}
