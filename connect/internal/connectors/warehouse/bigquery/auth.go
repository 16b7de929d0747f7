package bigquery

import (
	"context"
	"errors"
	"net/url"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/security/identity"
	"github.com/moldau/moldau/internal/security/identity/googleid"
)

// authenticate gives the client its tokens. Only a key in the configuration belongs to the connector's
// author. The tokens of a key file or of the default credentials belong to the worker.
func (a *api) authenticate(ctx context.Context, c *sdk.Config) error {
	tokens, err := credentials(ctx, c)
	if err != nil {
		return err
	}
	recipients := tokens.Recipients(c.Host.Identity || c.Lower("keySource") == "json")
	a.UseCloudTokens(tokens, recipients)
	for _, address := range []string{a.rest, a.storage} {
		endpoint, err := url.Parse(address)
		if err == nil {
			err = recipients.Check(endpoint)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// credentials returns the source of access tokens.
func credentials(ctx context.Context, c *sdk.Config) (*identity.Tokens, error) {
	key, source := strings.TrimSpace(c.Text("keyfile")), c.Lower("keySource")
	switch {
	case source == "application_default":
		return googleid.Default(ctx, googleid.ScopeBigQuery), nil
	case key == "":
		return nil, errors.New("set keyfile to the key of a service account, or set keySource=APPLICATION_DEFAULT")
	case source == "json":
		return googleid.Key(ctx, googleid.ScopeBigQuery, key)
	case strings.HasPrefix(key, "{"):
		return nil, errors.New("keyfile holds JSON instead of a path: set keySource=JSON")
	}
	return googleid.KeyFile(ctx, googleid.ScopeBigQuery, key)
}

// paths returns the key file, if credentials reads one.
func paths(c *sdk.Config) []sdk.Path {
	key, source := strings.TrimSpace(c.Text("keyfile")), c.Lower("keySource")
	if source == "application_default" || source == "json" || strings.HasPrefix(key, "{") {
		return nil
	}
	return []sdk.Path{{Key: "keyfile", Name: key}}
}
