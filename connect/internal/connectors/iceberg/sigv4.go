package iceberg

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/credentials"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient/awsconfig"
	"github.com/moldau/moldau/internal/security/identity"
)

// signer signs the requests to a catalog with AWS Signature Version 4.
type signer struct {
	service, region string
	credentials     aws.CredentialsProvider
	v4              *v4.Signer
	now             func() time.Time
}

func signs(c *sdk.Config) bool {
	return c.Bool(catalogPrefix+"rest.sigv4-enabled") || c.Lower(catalogPrefix+"rest.auth.type") == "sigv4"
}

// endpointScope returns the service and the region of a host of Glue or S3 Tables.
func endpointScope(host string) (service, region string) {
	service, rest, _ := strings.Cut(host, ".")
	region, domain, _ := strings.Cut(rest, ".")
	if service != "glue" && service != "s3tables" || !strings.HasPrefix(domain, "amazonaws.") {
		return "", ""
	}
	return service, region
}

// newSigner returns a signer for the properties without catalogPrefix.
func newSigner(ctx context.Context, own map[string]string, now func() time.Time) (*signer, error) {
	uri, err := url.Parse(own["uri"])
	if err != nil {
		return nil, err
	}
	service, region := endpointScope(uri.Hostname())
	config, err := awsconfig.Load(ctx, awsconfig.Options{Region: cmp.Or(own["rest.signing-region"], region, own["client.region"])})
	id, secret := own["rest.access-key-id"], own["rest.secret-access-key"]
	switch {
	case err != nil:
		return nil, err
	case config.Region == "":
		return nil, errors.New("signing requires a region: set iceberg.catalog.rest.signing-region")
	case (id == "") != (secret == ""):
		return nil, errors.New("set both iceberg.catalog.rest.access-key-id and iceberg.catalog.rest.secret-access-key, or neither")
	case id != "":
		config.Credentials = credentials.NewStaticCredentialsProvider(id, secret, own["rest.session-token"])
	}
	return &signer{cmp.Or(own["rest.signing-name"], service, "execute-api"), config.Region, config.Credentials, v4.NewSigner(), now}, nil
}

func (s *signer) sign(r *http.Request) error {
	keys, err := s.credentials.Retrieve(r.Context())
	if identity.Permanent(err) {
		return fmt.Errorf("%w; alternatively, set iceberg.catalog.rest.access-key-id", err)
	}
	if err != nil {
		return sdk.Retriable(err)
	}
	body, err := r.GetBody()
	if err != nil {
		return err
	}
	hash := sha256.New()
	if _, err := io.Copy(hash, body); err != nil {
		return err
	}
	if token := r.Header.Get("Authorization"); token != "" { // Iceberg's Java client uses the same header
		r.Header.Set("Original-Authorization", token)
		r.Header.Del("Authorization") // the signer would overwrite the value, which requests share
	}
	digest := hex.EncodeToString(hash.Sum(nil))
	r.Header.Set("X-Amz-Content-Sha256", digest)
	return s.v4.SignHTTP(r.Context(), keys, r, digest, s.service, s.region, s.now())
}
