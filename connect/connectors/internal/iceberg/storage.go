package iceberg

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/httpclient/awsconfig"
	"github.com/moldau/moldau/internal/httpclient/s3client"
)

// listBytesMax is the maximum size of a manifest or a manifest list.
const listBytesMax = 256 << 20

// storage reads and writes the files of tables, in S3 or in the local file system.
type storage struct {
	catalog *catalog
	// localRoot is the only directory that the catalog may name, or "" if it may name none.
	localRoot string
	timeout   time.Duration
	http      *http.Client
	ambient   atomic.Pointer[aws.Config] // the AWS default configuration, once it has been needed
}

func newStorage(c *sdk.Config, catalog *catalog) *storage {
	s := &storage{catalog: catalog, timeout: c.Millis("iceberg.request.timeout.ms")}
	s.http = httpclient.New(httpclient.Options{Redirects: httpclient.FollowRepeats})
	s.localRoot, _ = localPath(c.Text(catalogPrefix + "warehouse"))
	return s
}

func localPath(location string) (path string, ok bool) {
	if path = strings.TrimPrefix(location, "file:"); !strings.HasPrefix(path, "/") {
		return "", false
	}
	return filepath.Clean(path), true
}

// address is the location of a file: a bucket and a key, or a local path without a bucket.
type address struct{ bucket, path string }

func (s *storage) resolve(location string) (address, error) {
	if path, ok := localPath(location); ok {
		if relative, err := filepath.Rel(s.localRoot, path); s.localRoot == "" || err != nil || !filepath.IsLocal(relative) {
			return address{}, fmt.Errorf("%s is in the local file system: set iceberg.catalog.warehouse to a file: URL that contains it", location)
		}
		return address{path: path}, nil
	}
	scheme, rest, _ := strings.Cut(location, "://")
	if bucket, key, _ := strings.Cut(rest, "/"); bucket != "" && (scheme == "s3" || scheme == "s3a" || scheme == "s3n") {
		return address{bucket, key}, nil
	}
	return address{}, fmt.Errorf("the location %s is not supported: must start with s3://, s3a:// or file:", location)
}

// owns reports whether a file is in a table's directories. An imported file may have other users.
func (s *storage) owns(m *metadata, location string) bool {
	file, err := s.resolve(location)
	if err != nil {
		return false
	}
	for _, kind := range []string{"data", "metadata"} {
		directory, err := s.resolve(m.path(kind, ""))
		if err == nil && file.bucket == directory.bucket && strings.HasPrefix(file.path, strings.TrimRight(directory.path, "/")+"/") {
			return true
		}
	}
	return false
}

// settings returns the storage properties for a location. The table's properties, which may hold
// temporary credentials, take precedence.
func (s *storage) settings(t *loaded, location string) map[string]string {
	settings := maps.Clone(s.catalog.settings)
	maps.Copy(settings, t.Config)
	longest, vended := -1, map[string]string(nil)
	for _, c := range t.Credentials {
		if strings.HasPrefix(location, c.Prefix) && len(c.Prefix) > longest {
			longest, vended = len(c.Prefix), c.Config
		}
	}
	maps.Copy(settings, vended)
	return settings
}

// client returns a client for the store that the catalog names. The AWS default configuration
// supplies at most the credentials and the region, so that its endpoint cannot divert a table's files.
func (s *storage) client(ctx context.Context, settings map[string]string) (*s3.Client, error) {
	o := aws.Config{Region: cmp.Or(settings["client.region"], settings["s3.region"], s.catalog.region, os.Getenv("AWS_REGION")), HTTPClient: s.http}
	switch id := settings["s3.access-key-id"]; {
	case id != "":
		o.Credentials = credentials.NewStaticCredentialsProvider(id, settings["s3.secret-access-key"], settings["s3.session-token"])
	case strings.EqualFold(settings["s3.remote-signing-enabled"], "true"):
		return nil, errors.New("remote signing is not supported: set iceberg.catalog.header.X-Iceberg-Access-Delegation=vended-credentials, or iceberg.catalog.s3.access-key-id")
	default:
		if s.ambient.Load() == nil {
			ambient, err := awsconfig.Load(ctx, awsconfig.Options{})
			if err != nil {
				return nil, err
			}
			s.ambient.Store(&ambient)
		}
		ambient := s.ambient.Load()
		o.Credentials, o.Region = ambient.Credentials, cmp.Or(o.Region, ambient.Region)
	}
	o.Region = cmp.Or(o.Region, "us-east-1")
	pathStyle := strings.EqualFold(settings["s3.path-style-access"], "true")
	return s3client.New(o, s3client.Options{Endpoint: settings["s3.endpoint"], PathStyle: pathStyle}), nil
}

// put stores a new file durably.
func (s *storage) put(ctx context.Context, t *loaded, location string, data []byte) error {
	at, err := s.resolve(location)
	if err != nil {
		return err
	}
	if at.bucket == "" {
		return s.putLocal(at.path, data)
	}
	settings, request := s.settings(t, location), &s3.PutObjectInput{Bucket: &at.bucket, Key: &at.path, Body: bytes.NewReader(data)}
	switch kind := strings.ToLower(settings["s3.sse.type"]); kind {
	case "", "none":
	case "s3":
		request.ServerSideEncryption = types.ServerSideEncryptionAes256
	case "kms":
		if request.ServerSideEncryption = types.ServerSideEncryptionAwsKms; settings["s3.sse.key"] != "" {
			request.SSEKMSKeyId = aws.String(settings["s3.sse.key"])
		}
	default:
		return fmt.Errorf("s3.sse.type=%s is not supported", kind)
	}
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	client, err := s.client(ctx, settings)
	if err != nil {
		return err
	}
	response, err := client.PutObject(ctx, request)
	if err == nil && response.ETag == nil {
		err = errors.New("the response has no ETag, so it is not from an S3 server")
	}
	return classify("write", location, err)
}

// putLocal writes a file, and syncs it and its directories. This guarantees that the file is durable
// before a snapshot refers to it.
func (s *storage) putLocal(path string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		return err
	}
	if err := os.WriteFile(path, data, 0o666); err != nil {
		return err
	}
	for ; ; path = filepath.Dir(path) {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		if err := errors.Join(f.Sync(), f.Close()); err != nil || path == s.localRoot { // makes the file or its name durable
			return err
		}
	}
}

func (s *storage) get(ctx context.Context, t *loaded, location string) ([]byte, error) {
	at, err := s.resolve(location)
	if err != nil {
		return nil, err
	}
	if at.bucket == "" {
		data, err := os.ReadFile(at.path)
		if errors.Is(err, os.ErrNotExist) { // its snapshot may have expired since the table was loaded
			err = sdk.Retriable(err)
		}
		return data, err
	}
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	client, err := s.client(ctx, s.settings(t, location))
	if err != nil {
		return nil, err
	}
	response, err := client.GetObject(ctx, &s3.GetObjectInput{Bucket: &at.bucket, Key: &at.path})
	if err != nil {
		return nil, classify("read", location, err)
	}
	defer response.Body.Close()
	data, err := httpclient.ReadBody(response.Body, listBytesMax)
	if _, ok := errors.AsType[*httpclient.TooLargeError](err); ok {
		return nil, fmt.Errorf("%s is larger than %d bytes: rewrite the table's manifests", location, listBytesMax)
	}
	return data, classify("read", location, err)
}

// remove deletes a file if it exists. It is safe for concurrent use.
func (s *storage) remove(ctx context.Context, t *loaded, location string) error {
	at, err := s.resolve(location)
	if err != nil {
		return err
	}
	if at.bucket == "" {
		if err := os.Remove(at.path); !errors.Is(err, os.ErrNotExist) {
			return err
		}
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	client, err := s.client(ctx, s.settings(t, location))
	if err != nil {
		return err
	}
	_, err = client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &at.bucket, Key: &at.path})
	return classify("delete", location, err)
}

// classify marks the errors of S3 as retriable, except denied requests. A retry loads the table
// again, which renews temporary credentials.
func classify(verb, location string, err error) error {
	if err == nil {
		return nil
	}
	err = fmt.Errorf("cannot %s %s: %w", verb, location, err)
	var response interface{ HTTPStatusCode() int }
	if errors.As(err, &response) && response.HTTPStatusCode() == http.StatusForbidden {
		return fmt.Errorf("%w; the sink requires s3:PutObject and s3:GetObject, and s3:DeleteObject to expire snapshots", err)
	}
	return sdk.Retriable(err)
}
