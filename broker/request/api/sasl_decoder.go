package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/server"
)

// NewSASLDecoder returns a decoder that checks the layout of each request before it decodes the request.
func NewSASLDecoder() access.Decoder { return newGuard() }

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
