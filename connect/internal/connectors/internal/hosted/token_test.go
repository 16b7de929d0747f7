package hosted

import (
	"net/url"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/httpclient/oauthtoken"
	"github.com/moldau/moldau/internal/testkit/fakes/faketoken"
)

func TestTokenEndpoints(t *testing.T) {
	faketoken.Run(t, func(issuer string) (string, error) {
		form := url.Values{"grant_type": {"client_credentials"}, "client_secret": {faketoken.Secret}}
		request := oauthtoken.Request{URL: issuer + "/token", Form: form}
		grant, err := NewClient("the service", time.Minute).Grant(t.Context(), request)
		return grant.Token, err
	})
}
