package awsconfig

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/smithy-go/logging"

	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/security/identity"
)

const (
	// idleConnectionsMax is the number of connections that are kept for concurrent reads.
	idleConnectionsMax = 128
	// sessionName replaces the SDK's default, which changes with each renewal. Amazon MSK rejects a
	// reauthentication with another name.
	sessionName = "moldau"
	// backoffMax limits the pause between the SDK's attempts. The callers retry for longer.
	backoffMax = 100 * time.Millisecond
)

// Options overrides the environment and AWS's configuration files. Every field is optional.
type Options struct {
	Region string
	// DefaultRegion applies if no other source names a region.
	DefaultRegion string
	// AccessKeyID, SecretAccessKey and SessionToken replace the default credential chain.
	AccessKeyID, SecretAccessKey, SessionToken string
	// Profile selects a profile of the configuration files.
	Profile string
	// FIPS selects the FIPS endpoints.
	FIPS bool
	// RoleARN is a role to assume with the other credentials. The remaining fields apply to that request.
	RoleARN, RoleSessionName, ExternalID, STSRegion string
}

// Load returns the configuration. Credentials are retrieved when they are first used. They fail with an
// *identity.Error, and report to the owner in ctx.
func Load(ctx context.Context, o Options) (aws.Config, error) {
	options := o.forSDK()
	cfg, err := config.LoadDefaultConfig(ctx, options...)
	if err != nil {
		return cfg, fmt.Errorf("cannot read the AWS configuration: %w", err)
	}
	cfg.Credentials = cache{identity.NewSource(ctx, provider, newChain(o, options, cfg).fetch)}
	base := cfg.HTTPClient.(*awshttp.BuildableClient).GetTransport()
	base.DisableKeepAlives = false
	base.DisableCompression = true // objects must arrive as they are stored
	base.MaxIdleConns, base.MaxIdleConnsPerHost = idleConnectionsMax, idleConnectionsMax
	// The SDK's client would follow a redirect loop indefinitely, and send a body to any server.
	cfg.HTTPClient = httpclient.New(httpclient.Options{Base: base, Redirects: httpclient.FollowRepeats})
	return cfg, nil
}

type loadOptions = []func(*config.LoadOptions) error

func (o Options) forSDK() loadOptions {
	// The credential providers keep this client. The SDK can add AWS_CA_BUNDLE only to its own type.
	client := awshttp.NewBuildableClient().WithTimeout(identity.RequestTimeout).WithTransportOptions(func(t *http.Transport) {
		t.Proxy = httpclient.Proxy(nil)
		t.DisableKeepAlives = true
	})
	options := loadOptions{
		config.WithRegion(o.Region),
		config.WithDefaultRegion(o.DefaultRegion),
		config.WithSharedConfigProfile(o.Profile),
		config.WithHTTPClient(client),
		config.WithLogger(logging.Nop{}),
		config.WithRetryer(func() aws.Retryer { return retry.AddWithMaxBackoffDelay(retry.NewStandard(), backoffMax) }),
		config.WithEndpointCredentialOptions(func(o *endpointcreds.Options) { o.HTTPClient = client }),
		config.WithCredentialsCacheOptions(func(o *aws.CredentialsCacheOptions) { o.ExpiryWindow = 0 }),
		config.WithWebIdentityRoleCredentialOptions(func(o *stscreds.WebIdentityRoleOptions) { o.RoleSessionName = cmp.Or(o.RoleSessionName, sessionName) }),
		config.WithAssumeRoleCredentialOptions(func(o *stscreds.AssumeRoleOptions) { o.RoleSessionName = cmp.Or(o.RoleSessionName, sessionName) }),
		// Later loads keep the present choice of a metadata service.
		config.WithEC2IMDSEndpoint(os.Getenv(metadataVariable)),
	}
	if o.FIPS {
		options = append(options, config.WithUseFIPSEndpoint(aws.FIPSEndpointStateEnabled))
	}
	if metadataDisabled() {
		options = append(options, config.WithEC2IMDSClientEnableState(imds.ClientDisabled))
	}
	if o.AccessKeyID != "" {
		static := credentials.NewStaticCredentialsProvider(o.AccessKeyID, o.SecretAccessKey, o.SessionToken)
		options = append(options, config.WithCredentialsProvider(static))
	}
	return options
}

const metadataVariable = "AWS_EC2_METADATA_SERVICE_ENDPOINT"

func metadataDisabled() bool {
	return strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true")
}
