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
	"hash"
	"io"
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
	"github.com/moldau/moldau/internal/httpclient/awsconfig"
)

// client sends signed requests to one bucket.
type client struct {
	bucket      url.URL
	region      string
	http        aws.HTTPClient
	signer      *v4.Signer
	credentials atomic.Pointer[aws.CredentialsProvider]
	needsMD5    atomic.Bool // the bucket has Object Lock, which requires Content-MD5
}

func newClient(ctx context.Context, o Options) (*client, error) {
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
	}
	resolved, err := s3.NewDefaultEndpointResolverV2().ResolveEndpoint(ctx, where)
	if err != nil {
		return nil, fmt.Errorf("cannot find the endpoint of bucket %s: %w", o.Bucket, err)
	}
	c := &client{bucket: resolved.URI, region: cfg.Region, http: cfg.HTTPClient}
	c.signer = v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	c.credentials.Store(&cfg.Credentials)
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
	case errors.Is(err, object.ErrCredentials):
		// The credentials may have been revoked early, or replaced in a file.
		if cfg, err := awsconfig.Load(ctx, awsconfig.Options{Region: c.region}); err == nil {
			c.credentials.Store(&cfg.Credentials)
		}
		if fresh, err := c.retrieve(ctx); err == nil && (fresh.SecretAccessKey != used.SecretAccessKey || fresh.SessionToken != used.SessionToken) {
			return c.send(ctx, r, fresh)
		}
	}
	return resp, err
}

func (c *client) retrieve(ctx context.Context) (aws.Credentials, error) {
	if ctx.Err() != nil {
		return aws.Credentials{}, ctx.Err()
	}
	found, err := (*c.credentials.Load()).Retrieve(ctx)
	if err != nil {
		return found, cmp.Or(ctx.Err(), fmt.Errorf("%w: none were found; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or give the machine a role (%v)", object.ErrCredentials, err))
	}
	return found, nil
}

func (c *client) send(ctx context.Context, r request, credentials aws.Credentials) (*http.Response, error) {
	u := c.bucket
	if r.key != "" || u.Path == "" {
		u.Path, u.RawPath = strings.TrimSuffix(u.Path, "/")+"/"+r.key, ""
	}
	u.RawQuery = strings.ReplaceAll(r.query.Encode(), "+", "%20")
	req, err := http.NewRequestWithContext(ctx, r.method, u.String(), nil)
	if err != nil {
		return nil, err
	}
	if content := newBody(r.body); content.left > 0 {
		req.Body, req.ContentLength = content, content.left
		defer content.Close()
	}
	if r.byteRange != "" {
		req.Header.Set("Range", r.byteRange)
	}
	if r.method == http.MethodPut && c.needsMD5.Load() {
		req.Header.Set("Content-MD5", base64.StdEncoding.EncodeToString(digest(md5.New(), r.body)))
	}
	// The server verifies this hash, so a body that is corrupted on the way is not stored.
	sum := hex.EncodeToString(digest(sha256.New(), r.body))
	req.Header.Set("X-Amz-Content-Sha256", sum)
	if err := c.signer.SignHTTP(ctx, credentials, req, sum, "s3", c.region, time.Now()); err != nil {
		return nil, err
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, cmp.Or(ctx.Err(), c.explainConnection(err))
	}
	if resp.StatusCode/100 != 2 {
		defer discard(resp)
		return nil, c.explain(resp, r)
	}
	return resp, nil
}

func digest(h hash.Hash, parts [][]byte) []byte {
	for _, p := range parts {
		h.Write(p)
	}
	return h.Sum(nil)
}

// discard closes a response. It reads a short rest first, so that the connection can be reused.
func discard(resp *http.Response) {
	_, _ = io.CopyN(io.Discard, resp.Body, 4096) // an error only costs the connection
	resp.Body.Close()
}
