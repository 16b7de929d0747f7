package hosted

import (
	"context"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/security/identity"
)

// Tokens is a cache of a bearer token.
type Tokens interface {
	Get(ctx context.Context) (string, error)
	// Expire discards the token, because a server has rejected it.
	Expire()
}

// UseCloudTokens makes the client authenticate with the tokens of a cloud, and send requests only to
// their recipients. Call it before the first request.
func (c *Client) UseCloudTokens(tokens *identity.Tokens, recipients httpclient.Recipients) {
	c.Token = cloudTokens{tokens}
	c.http.Transport = recipients.Guard(c.http.Transport)
	c.grpc.Transport = recipients.Guard(c.grpc.Transport)
}

// cloudTokens adapts the tokens of a cloud, so that the worker retries during an outage of its token service.
type cloudTokens struct{ *identity.Tokens }

// Get implements Tokens.
func (t cloudTokens) Get(ctx context.Context) (string, error) {
	token, err := t.Tokens.Get(ctx)
	if identity.Temporary(err) {
		err = sdk.Retriable(err)
	}
	return token, err
}
