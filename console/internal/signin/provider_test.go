package signin

import (
	"net/http"
	"strings"
	"testing"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/testkit/fakes/faketoken"
)

func TestTokenEndpoints(t *testing.T) {
	faketoken.Run(t, func(issuer string) (string, error) {
		p := &Provider{Issuer: issuer, ClientID: faketoken.ID, Secret: faketoken.Secret, HTTP: &http.Client{}, Clock: sysclock.New()}
		renewed, err := p.renew(t.Context(), session{name: "ann", refreshToken: "refresh"})
		return strings.TrimPrefix(renewed.header, "Bearer "), err
	})
}
