package hosted

import (
	"context"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/security/identity"
)

// Tokens is a cache of a bearer token.
type Tokens interface {
	Get(ctx context.Context) (string, error)
	// Expire discards the token, because a server has rejected it.
	Expire()
}

// CloudTokens adapts the tokens of a cloud, so that the worker retries during an outage of its token service.
type CloudTokens struct{ *identity.Tokens }

// Get implements Tokens.
func (t CloudTokens) Get(ctx context.Context) (string, error) {
	token, err := t.Tokens.Get(ctx)
	if identity.Temporary(err) {
		err = sdk.Retriable(err)
	}
	return token, err
}
