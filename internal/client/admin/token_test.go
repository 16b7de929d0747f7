package admin

import (
	"testing"
	"time"

	"github.com/moldau/moldau/internal/secure/oauth"
	"github.com/moldau/moldau/internal/testkit/fakes/faketoken"
)

func TestTokenEndpoints(t *testing.T) {
	faketoken.Run(t, func(issuer string) (string, error) {
		c := oauth.Credentials{URL: issuer + "/token", ID: faketoken.ID, Secret: faketoken.Secret, Post: postForm, Now: time.Now}
		return c.Token()
	})
}
