package oauth

import (
	"time"

	"github.com/moldau/moldau/internal/httpclient/oauthtoken"
)

// Grant is a successful response of a token endpoint.
type Grant struct {
	AccessToken string
	// Lifetime is the value of expires_in, or zero if the response has no valid value.
	Lifetime time.Duration
}

// ParseGrant parses the response of a token endpoint, as RFC 6749 defines it in section 5. It also
// accepts two common deviations: expires_in as a string, and a form-encoded body. Its errors never
// contain the token.
func ParseGrant(status int, body []byte) (Grant, error) {
	grant, err := oauthtoken.Request{}.Parse(oauthtoken.Response{Status: status, Body: body})
	return Grant{grant.Token, grant.Lifetime}, err
}
