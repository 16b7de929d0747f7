package hosted

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/httpclient/oauthtoken"
)

// Grant requests a token from an OAuth 2.0 token endpoint. If the endpoint responds without a token,
// the error contains an *Error.
func (c *Client) Grant(ctx context.Context, r oauthtoken.Request) (oauthtoken.Grant, error) {
	limited, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	grant, err := r.Do(limited, c.http)
	if err == nil || ctx.Err() != nil {
		return grant, ctx.Err()
	}
	temporary := oauthtoken.Temporary(err)
	if e, ok := errors.AsType[*oauthtoken.Error](err); ok {
		err = &Error{
			Service: "the token endpoint", Status: e.Status, Message: cmp.Or(e.Reason, e.Body, "no token"),
			RetryAfter: httpclient.RetryAfter(e.Header, time.Now()),
		}
	}
	if temporary {
		err = sdk.Retriable(err)
	}
	return grant, fmt.Errorf("cannot authenticate with %s: %w", c.Service, err)
}

// Fetch returns a function that calls Grant, for a token cache.
func (c *Client) Fetch(r oauthtoken.Request) oauthtoken.Fetch {
	return func(ctx context.Context) (string, time.Duration, error) {
		grant, err := c.Grant(ctx, r)
		return grant.Token, grant.Lifetime, err
	}
}
