package s3

import (
	"context"
	"errors"

	"github.com/moldau/moldau/connect/sdk"
	objectstore "github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/httpclient/blob"
)

// cloud adapts a service of package blob to the sink.
type cloud struct {
	service func(context.Context, *blob.Client, *sdk.Config) (blob.Service, error)
	// The properties for which problems are reported.
	bucketKey, endpointKey string
	credentialKeys         []string
}

func (d cloud) open(ctx context.Context, t *sdk.Task) (blob.Writer, func(), error) {
	client := blob.NewClient(t.Config.Host.Identity)
	to, err := d.service(ctx, client, t.Config)
	return to, client.Close, err
}

func (d cloud) check(ctx context.Context, c *sdk.Config) []sdk.Problem {
	given := ""
	for _, key := range d.credentialKeys {
		if c.Text(key) == "" {
			continue
		}
		if given != "" {
			return []sdk.Problem{{Key: key, Text: "cannot be combined with " + given}}
		}
		given = key
	}
	client := blob.NewClient(c.Host.Identity)
	defer client.Close()
	to, err := d.service(ctx, client, c)
	if err == nil {
		_, err = to.Page(ctx, blob.Query{Size: 1})
	}
	key := d.bucketKey
	switch {
	case err == nil:
		return nil
	case errors.Is(err, blob.ErrEndpoint):
		key = d.endpointKey
	case given != "" && (errors.Is(err, objectstore.ErrCredentials) || errors.Is(err, objectstore.ErrDenied)):
		key = given
	}
	return []sdk.Problem{{Key: key, Text: err.Error()}}
}

func classifyCloud(err error) error {
	if blob.Permanent(err) || errors.Is(err, objectstore.ErrNotFound) {
		return err
	}
	return sdk.Retriable(err)
}

func secret(c *sdk.Config, key string) blob.Secret {
	return blob.Secret{Setting: key, Value: c.Text(key)}
}
