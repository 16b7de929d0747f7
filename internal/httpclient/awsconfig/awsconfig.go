package awsconfig

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"

	"github.com/moldau/moldau/internal/httpclient"
)

const (
	// idleConnectionsMax is the number of connections that are kept for concurrent reads.
	idleConnectionsMax = 128
	// renewBefore is how long before their expiry temporary credentials are renewed. It covers the
	// time that an upload takes.
	renewBefore = 4 * time.Minute
)

// Options overrides the environment and AWS's configuration files. Every field is optional.
type Options struct {
	Region string
	// DefaultRegion applies if no other source names a region.
	DefaultRegion string
	// AccessKeyID and SecretAccessKey replace the default credential chain.
	AccessKeyID, SecretAccessKey string
}

// Load returns the configuration. Credentials are retrieved when they are first used.
func Load(ctx context.Context, o Options) (aws.Config, error) {
	// The credential providers keep this client. The SDK can add AWS_CA_BUNDLE only to its own type.
	client := awshttp.NewBuildableClient().WithTransportOptions(func(t *http.Transport) { t.Proxy = httpclient.Proxy(nil) })
	options := []func(*config.LoadOptions) error{
		config.WithRegion(o.Region),
		config.WithDefaultRegion(o.DefaultRegion),
		config.WithHTTPClient(client),
		config.WithEndpointCredentialOptions(func(o *endpointcreds.Options) { o.HTTPClient = client }),
		config.WithCredentialsCacheOptions(func(o *aws.CredentialsCacheOptions) { o.ExpiryWindow = renewBefore }),
	}
	if o.AccessKeyID != "" {
		static := credentials.NewStaticCredentialsProvider(o.AccessKeyID, o.SecretAccessKey, "")
		options = append(options, config.WithCredentialsProvider(static))
	}
	cfg, err := config.LoadDefaultConfig(ctx, options...)
	if err != nil {
		return cfg, fmt.Errorf("cannot read the AWS configuration: %w", err)
	}
	base := cfg.HTTPClient.(*awshttp.BuildableClient).GetTransport()
	base.DisableCompression = true // objects must arrive as they are stored
	base.MaxIdleConns, base.MaxIdleConnsPerHost = idleConnectionsMax, idleConnectionsMax
	// The SDK's client would follow a redirect loop indefinitely, and send a body to any server.
	cfg.HTTPClient = httpclient.New(httpclient.Options{Base: base, Redirects: httpclient.FollowRepeats})
	return cfg, nil
}
