package s3client

import (
	"context"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// Options selects the store.
type Options struct {
	// Endpoint is the URL of a compatible store. If it is empty, the AWS configuration decides.
	Endpoint string
	// PathStyle puts the bucket into the path instead of the host name.
	PathStyle bool
	// Variant replaces the variant of the AWS configuration, unless it is nil.
	Variant *s3.EndpointResolverOptions
}

// Variant returns whether a configuration selects Amazon's FIPS and dual-stack endpoints.
func Variant(cfg aws.Config) *s3.EndpointResolverOptions {
	return new(s3.NewFromConfig(cfg).Options().EndpointOptions)
}

// New returns a client, usually for the result of awsconfig.Load. The client does not retry, because
// the Connect worker retries and counts the retries.
func New(cfg aws.Config, store Options) *s3.Client {
	return s3.NewFromConfig(cfg, func(o *s3.Options) {
		o.Retryer = aws.NopRetryer{}
		o.UsePathStyle = store.PathStyle
		if store.Variant != nil {
			o.EndpointOptions = *store.Variant
		}
		if store.Endpoint != "" {
			o.BaseEndpoint = &store.Endpoint
			// Many compatible stores reject the CRC checksums that the SDK adds by default.
			o.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenRequired
		}
		if o.BaseEndpoint != nil {
			o.HTTPSignerV4 = portableSigner{o.HTTPSignerV4}
		}
	})
}

// portableSigner omits two additions of the SDK that S3 does not need. Google rewrites
// Accept-Encoding before it verifies a signature, and several stores reject the parameter x-id.
type portableSigner struct{ next s3.HTTPSignerV4 }

func (s portableSigner) SignHTTP(ctx context.Context, credentials aws.Credentials, r *http.Request,
	payloadHash, service, region string, now time.Time, options ...func(*v4.SignerOptions),
) error {
	query := r.URL.Query()
	query.Del("x-id")
	r.URL.RawQuery = query.Encode() // the signer converts the query to its canonical form
	if encoding := r.Header.Get("Accept-Encoding"); encoding != "" {
		r.Header.Del("Accept-Encoding")
		defer r.Header.Set("Accept-Encoding", encoding)
	}
	return s.next.SignHTTP(ctx, credentials, r, payloadHash, service, region, now, options...)
}
