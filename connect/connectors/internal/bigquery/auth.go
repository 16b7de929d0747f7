package bigquery

import (
	"context"
	"errors"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/security/identity"
	"github.com/moldau/moldau/internal/security/identity/googleid"
)

// credentials returns the source of access tokens.
func credentials(ctx context.Context, c *sdk.Config) (*identity.Tokens, error) {
	key, source := strings.TrimSpace(strings.TrimPrefix(c.Text("keyfile"), "\ufeff")), c.Lower("keySource")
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
