package s3store

import (
	"cmp"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/base/integrity"
	"github.com/moldau/moldau/internal/httpclient/awsconfig"
	"github.com/moldau/moldau/internal/httpclient/blob"
	"github.com/moldau/moldau/internal/httpclient/s3client"
	"github.com/moldau/moldau/internal/security/identity"
)

// client sends signed requests to one bucket.
type client struct {
	bucket      url.URL
	region      string
	http        http.Client
	signer      *v4.Signer
	credentials aws.CredentialsProvider
	encryption  s3client.Encryption
	// compatible is set for servers other than Amazon's, which may not verify the SHA-256.
	compatible bool
	// needsMD5 is set once the bucket has required it, as it does with Object Lock.
	needsMD5 atomic.Bool
}

func newClient(ctx context.Context, o Options) (*client, error) {
	encryption, err := s3client.NewEncryption(o.Encryption, o.KMSKeyID)
	if err != nil {
		return nil, err
	}
	cfg, err := awsconfig.Load(ctx, awsconfig.Options{Region: o.Region, DefaultRegion: "us-east-1"})
	if err != nil {
		return nil, err
	}
	where := s3.EndpointParameters{Bucket: &o.Bucket, Region: &cfg.Region}
	if endpoint := cmp.Or(o.Endpoint, os.Getenv("AWS_ENDPOINT_URL_S3"), aws.ToString(cfg.BaseEndpoint)); endpoint != "" {
		if u, err := url.Parse(endpoint); err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil {
			return nil, errors.New("the S3 endpoint must have the form https://HOST[:PORT] or http://HOST[:PORT]")
		}
		where.Endpoint, where.ForcePathStyle = &endpoint, aws.Bool(!o.VirtualHost)
	} else {
		variant := s3client.Variant(cfg)
		where.UseFIPS = aws.Bool(variant.UseFIPSEndpoint == aws.FIPSEndpointStateEnabled)
		where.UseDualStack = aws.Bool(variant.UseDualStackEndpoint == aws.DualStackEndpointStateEnabled)
	}
	if where.Endpoint == nil && strings.HasSuffix(o.Bucket, "--x-s3") {
		return nil, errors.New("directory buckets (S3 Express One Zone) do not list objects in order: use a general purpose bucket")
	}
	resolved, err := s3.NewDefaultEndpointResolverV2().ResolveEndpoint(ctx, where)
	if err != nil {
		return nil, fmt.Errorf("cannot find the endpoint of bucket %s: %w", o.Bucket, err)
	}
	c := &client{bucket: resolved.URI, region: cfg.Region, http: *cfg.HTTPClient.(*http.Client), credentials: cfg.Credentials, encryption: encryption}
	c.http.CheckRedirect = c.checkRedirect
	c.signer = v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	c.compatible = where.Endpoint != nil && !isAmazon(&c.bucket)
	return c, nil
}

// request describes one S3 request.
type request struct {
	method     string
	key        string // empty for a request to the bucket
	query      url.Values
	byteRange  string
	body       [][]byte
	permission string // the IAM actions that the request needs
}

// do sends a request and returns its response, whose status is 2xx. It repeats the request once if
// it can remove the cause of a failure.
func (c *client) do(ctx context.Context, r request) (*http.Response, error) {
	used, err := c.retrieve(ctx)
	if err != nil {
		return nil, err
	}
	resp, err := c.send(ctx, r, used)
	switch {
	case errors.Is(err, errNeedsMD5):
		c.needsMD5.Store(true)
		return c.send(ctx, r, used)
	case errors.Is(err, object.ErrDenied) && r.method == http.MethodPut && c.compatible:
		// MinIO denies an upload if a concurrent deletion removes the empty directory of its prefix.
		return c.send(ctx, r, used)
	case errors.Is(err, object.ErrCredentials):
		// The credentials may have been revoked early, or replaced in a file.
		awsconfig.Expire(c.credentials)
		fresh, err := c.retrieve(ctx)
		if err != nil {
			return nil, err
		}
		if fresh.AccessKeyID != used.AccessKeyID || fresh.SecretAccessKey != used.SecretAccessKey || fresh.SessionToken != used.SessionToken {
			return c.send(ctx, r, fresh)
		}
	}
	return resp, err
}

func (c *client) retrieve(ctx context.Context) (aws.Credentials, error) {
	if ctx.Err() != nil {
		return aws.Credentials{}, ctx.Err()
	}
	found, err := c.credentials.Retrieve(ctx)
	if identity.Permanent(err) {
		err = fmt.Errorf("%w: %w", object.ErrCredentials, err)
	}
	return found, err
}

func (c *client) send(ctx context.Context, r request, credentials aws.Credentials) (*http.Response, error) {
	u := c.bucket
	if r.key != "" || u.Path == "" {
		u.Path, u.RawPath = strings.TrimSuffix(u.Path, "/")+"/"+r.key, ""
	}
	u.RawQuery = strings.ReplaceAll(r.query.Encode(), "+", "%20")
	for to, redirects := &u, 0; ; redirects++ {
		resp, err := c.sendTo(ctx, to, r, credentials)
		if err != nil || resp.StatusCode/100 == 2 {
			return resp, err
		}
		err = c.explain(resp, r)
		blob.Discard(resp)
		to = c.signedRedirect(resp)
		if to == nil || redirects == redirectsMax {
			return nil, err
		}
	}
}

func (c *client) sendTo(ctx context.Context, u *url.URL, r request, credentials aws.Credentials) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, r.method, u.String(), nil)
	if err != nil {
		return nil, err
	}
	release := blob.Attach(req, r.body)
	defer release()
	if r.method == http.MethodPut {
		c.encryption.SetHeaders(req.Header)
	}
	if r.byteRange != "" {
		req.Header.Set("Range", r.byteRange)
	}
	hashed := !integrity.IsByReader(ctx)
	if r.method == http.MethodPut && (c.needsMD5.Load() || (hashed && c.compatible)) {
		req.Header.Set("Content-MD5", base64.StdEncoding.EncodeToString(blob.Digest(md5.New(), r.body...)))
	}
	sum := "UNSIGNED-PAYLOAD"
	if hashed {
		// Amazon S3 verifies this hash, so a body that is corrupted on the way is not stored.
		sum = hex.EncodeToString(blob.Digest(sha256.New(), r.body...))
	}
	req.Header.Set("X-Amz-Content-Sha256", sum)
	if err := c.signer.SignHTTP(ctx, credentials, req, sum, "s3", c.region, time.Now()); err != nil {
		return nil, err
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, cmp.Or(ctx.Err(), c.explainConnection(err))
	}
	return resp, nil
}
