package blob

import (
	"context"
	"net/http"

	"github.com/moldau/moldau/disk/object"
)

// Bucket is a bucket or a container. Its methods may be called concurrently.
type Bucket interface {
	// Put stores the concatenation of parts. If origin is not empty, it becomes the object's metadata.
	Put(ctx context.Context, key, origin string, parts ...[]byte) error
	// Get returns a successful response, or ErrRange. byteRange is empty, or a value for the Range header.
	Get(ctx context.Context, key, byteRange string) (*http.Response, error)
	// Page returns one page of a listing. It may include keys before the query's start.
	Page(ctx context.Context, q Query) (Page, error)
	// Delete removes an object. It may return object.ErrNotFound.
	Delete(ctx context.Context, key string) error
}

// Query selects a page of a listing.
type Query struct {
	Prefix string
	// After is the key at which the service may start, or empty.
	After string
	// Token is the Next of the previous page.
	Token string
	// Size is the desired number of keys.
	Size int
}

// Page is a part of a listing. An empty page need not be the last one.
type Page struct {
	Objects []object.Info
	// Next is empty on the last page.
	Next string
}

// OriginKey is the name of the metadata that identifies the first record of a sink's object.
const OriginKey = "moldau-first-record"

// Writer is the destination of a sink that writes objects of any size.
type Writer interface {
	// CheckKey returns an error if the service would reject a key, or store the object elsewhere.
	CheckKey(key string) error
	// Origin returns the origin with which an object was written.
	Origin(ctx context.Context, key string) (string, error)
	// Put is the same as Bucket.Put.
	Put(ctx context.Context, key, origin string, parts ...[]byte) error
	// Begin starts an upload in parts.
	Begin(ctx context.Context, key, origin string) (Upload, error)
}

// Upload is an object that stays invisible until it is complete. After an error, the data of the
// next call must start with the data of the failed call.
type Upload interface {
	// Add uploads the first n bytes of data, which has at least 5 MiB.
	Add(ctx context.Context, data []byte) (n int, err error)
	// Complete uploads the remaining bytes, and creates the object.
	Complete(ctx context.Context, rest []byte) error
	// Abort discards the uploaded bytes.
	Abort(ctx context.Context) error
}

// Service is a bucket that suits both brokers and sinks.
type Service interface {
	Bucket
	Writer
}
