package http

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/testkit/fakes/faketoken"
)

func TestTokenEndpoints(t *testing.T) {
	for _, mode := range []string{"header", "url"} {
		faketoken.Run(t, func(issuer string) (string, error) {
			config, _ := sdk.NewConfig(Sink().Config, map[string]string{
				"auth.type": "oauth2", "oauth2.token.url": issuer + "/token", "oauth2.client.auth.mode": mode,
				"oauth2.client.id": faketoken.ID, "oauth2.client.secret": faketoken.Secret,
			})
			req := &http.Request{Header: http.Header{}}
			err := newCaller(&sdk.Task{Config: config, Now: time.Now}, "", nil).authorize(t.Context(), req)
			return strings.TrimPrefix(req.Header.Get("Authorization"), "Bearer "), err
		})
	}
}
