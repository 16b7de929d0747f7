package awsconfig

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/sts"
)

// Service is a regional service of which Moldau needs too little to link its client.
type Service struct {
	// ID is the name of the service in the SDK, such as "Redshift Serverless".
	ID string
	// Endpoint overrides the AWS configuration. It may be empty.
	Endpoint string
}

// name returns the name of the service in host names and signatures.
func (s Service) name() string { return strings.ReplaceAll(strings.ToLower(s.ID), " ", "-") }

// Request returns a signed POST request.
func (s Service) Request(ctx context.Context, cfg aws.Config, header http.Header, body []byte) (*http.Request, error) {
	endpoint, err := s.endpoint(ctx, cfg)
	if err != nil {
		return nil, fmt.Errorf("cannot find the endpoint of %s: %w", s.ID, err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, strings.TrimSuffix(endpoint, "/")+"/", bytes.NewReader(body))
	if err != nil || req.URL.Scheme != "https" && req.URL.Scheme != "http" {
		return nil, fmt.Errorf("the %s endpoint must have the form https://HOST[:PORT]", s.ID)
	}
	req.Header = header
	credentials, err := cfg.Credentials.Retrieve(ctx)
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(body)
	return req, v4.NewSigner().SignHTTP(ctx, credentials, req, hex.EncodeToString(sum[:]), s.name(), cfg.Region, time.Now())
}

// endpoint follows the SDK's rules. The resolver of STS supplies the domain of the region's partition.
func (s Service) endpoint(ctx context.Context, cfg aws.Config) (string, error) {
	if s.Endpoint != "" {
		return s.Endpoint, nil
	}
	if configured, err := s.configuredEndpoint(ctx, cfg); configured != "" || err != nil {
		return configured, err
	}
	options := sts.NewFromConfig(cfg).Options().EndpointOptions
	dualStack := options.UseDualStackEndpoint == aws.DualStackEndpointStateEnabled
	model, err := sts.NewDefaultEndpointResolverV2().ResolveEndpoint(ctx, sts.EndpointParameters{Region: &cfg.Region, UseDualStack: &dualStack})
	if err != nil {
		return "", err
	}
	host := s.name()
	if options.UseFIPSEndpoint == aws.FIPSEndpointStateEnabled {
		host += "-fips"
	}
	return "https://" + host + strings.TrimPrefix(model.URI.Host, "sts"), nil
}

// configuredEndpoint returns the endpoint in the environment or the profile, or "".
func (s Service) configuredEndpoint(ctx context.Context, cfg aws.Config) (string, error) {
	for _, source := range cfg.ConfigSources {
		endpoints, ok := source.(interface {
			GetIgnoreConfiguredEndpoints(context.Context) (bool, bool, error)
			GetServiceBaseEndpoint(context.Context, string) (string, bool, error)
		})
		if !ok {
			continue
		}
		if ignore, _, err := endpoints.GetIgnoreConfiguredEndpoints(ctx); ignore || err != nil {
			return "", err
		}
		if endpoint, found, err := endpoints.GetServiceBaseEndpoint(ctx, s.ID); found || err != nil {
			return endpoint, err
		}
	}
	return aws.ToString(cfg.BaseEndpoint), nil
}
