package service

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ClientAs is like Client, but the client acts as a caller. Unlike Caller.Client, it is not shared and
// outlives the request. For a nil Caller, it acts as the service.
func (h *Host) ClientAs(caller *Caller, opts ...kgo.Opt) (*kgo.Client, error) {
	if caller == nil {
		return h.Client(opts...)
	}
	return h.client(caller.as, opts)
}

// SameCredentials reports whether a client of one caller may serve the other. Both may be nil.
func (c *Caller) SameCredentials(other *Caller) bool {
	return c == other || c != nil && other != nil && c.key == other.key
}

// Identity returns a text that differs between users, and stays the same when a user's password,
// certificate or JWT is renewed. It is empty for a nil Caller.
func (c *Caller) Identity() string {
	switch {
	case c == nil:
		return ""
	case c.who.Principal.Name != "":
		return "user " + c.who.Principal.Name
	}
	if parts := strings.Split(c.header, "."); len(parts) == 3 { // the cluster has verified the token
		var claims map[string]any
		payload, err := base64.RawURLEncoding.DecodeString(parts[1])
		if err == nil && json.Unmarshal(payload, &claims) == nil {
			if subject, _ := claims["sub"].(string); subject != "" {
				return fmt.Sprintf("subject %q of %v", subject, claims["iss"])
			}
		}
	}
	return "token " + hex.EncodeToString(c.key[:])
}
