// Package s3store implements object.Store on Amazon S3 and compatible servers.
//
// The AWS SDK finds the credentials, resolves the endpoint and signs the requests, but this package
// builds them. The SDK's client signs Accept-Encoding and sends trailing checksums, which Google
// Cloud Storage and other compatible servers reject.
package s3store

import (
	"context"

	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/httpclient/blob"
)

// Options locates a store. Credentials come from the AWS SDK's default chain: the environment, the
// shared files, a web identity, or the role of the container or instance.
type Options struct {
	Bucket string
	// Prefix, which has no slash at either end, precedes all object names. It may be empty.
	Prefix string
	// Endpoint is the URL of a compatible server. It defaults to AWS_ENDPOINT_URL_S3, then to
	// AWS_ENDPOINT_URL, and then to Amazon S3.
	Endpoint string
	// Region defaults to the SDK's setting, and then to us-east-1.
	Region string
	// VirtualHost puts the bucket into the host name of a compatible server instead of the path.
	VirtualHost bool
	// Encryption is the server-side encryption that uploads request: AES256, aws:kms or aws:kms:dsse.
	// If it is empty, the bucket's default applies.
	Encryption string
	// KMSKeyID is the key for server-side encryption. It changes the default of Encryption to aws:kms.
	KMSKeyID string
}

// Store is an object.Store in a bucket.
type Store struct {
	store object.Store
}

// Open returns a store. It reads the AWS configuration, but sends no request.
func Open(ctx context.Context, o Options) (*Store, error) {
	c, err := newClient(ctx, o)
	if err != nil {
		return nil, err
	}
	return &Store{blob.NewStore(c, blob.Location{Bucket: "s3://" + o.Bucket, Prefix: o.Prefix})}, nil
}

// String implements object.Store.
func (s *Store) String() string { return s.store.String() }

// Put implements object.Store.
func (s *Store) Put(ctx context.Context, name string, parts ...[]byte) error {
	return s.store.Put(ctx, name, parts...)
}

// Delete implements object.Store.
func (s *Store) Delete(ctx context.Context, name string) error { return s.store.Delete(ctx, name) }

// Get implements object.Store.
func (s *Store) Get(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	return s.store.Get(ctx, name, offset, length)
}

// List implements object.Store. It omits keys that are not valid names.
func (s *Store) List(ctx context.Context, prefix, after string, limit int) ([]object.Info, error) {
	return s.store.List(ctx, prefix, after, limit)
}
