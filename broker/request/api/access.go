package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/server"
)

// Access authorizes requests against the cluster's ACLs. It is safe for concurrent use.
type Access = access.Access

// AccessConfig configures authorization.
type AccessConfig = access.AccessConfig

// NewAccess returns an Access.
func NewAccess(cfg AccessConfig) *Access { return access.New(cfg) }

// Logins performs SASL authentication for the clients of a node's listeners.
type Logins = access.Logins

// LoginsConfig configures Logins.
type LoginsConfig = access.LoginsConfig

// NewLogins returns a Logins with the given configuration.
func NewLogins(cfg LoginsConfig) *Logins { return access.NewLogins(cfg, newGuard()) }

// LoginCount is the number of SASL authentications with one mechanism on one listener.
type LoginCount = access.LoginCount

// LoginFailed is the event for a failed client authentication.
type LoginFailed = access.LoginFailed

// TokenKeyMismatch is the event for a delegation token that the controller signed with another
// secret key than this node has.
type TokenKeyMismatch = access.TokenKeyMismatch

// Tenants holds a broker's view of the tenants and their usage. It is safe for concurrent use, and
// the zero value is ready for use.
type Tenants = access.Tenants

// AddressRate returns the connection creation quota of an address in connections per second, or 0
// if there is none.
func (h *Handler) AddressRate(img *metaimage.Image, host string) float64 {
	return h.quotas.AddressRate(img, host)
}

// DecodeSASL decodes a SaslHandshake or SaslAuthenticate request. These requests are small and
// bypass the gate.
func (g *guard) DecodeSASL(req *server.Request) (kmsg.Request, error) {
	if _, err := g.check(req.Key, req.Version, req.Body); err != nil {
		return nil, malformed(req, err)
	}
	r := kmsg.RequestForKey(req.Key)
	r.SetVersion(req.Version)
	if err := r.ReadFrom(req.Body); err != nil {
		return nil, malformed(req, err)
	}
	return r, nil
}
