// Package integrity tells an object store's client who verifies the content of an upload.
package integrity

import "context"

type key struct{}

// ByReader returns a context for the upload of an object whose readers verify it, and can do without it. The client may
// then omit the hashes with which the store would detect corruption.
func ByReader(ctx context.Context) context.Context { return context.WithValue(ctx, key{}, true) }

// IsByReader reports whether a context comes from ByReader.
func IsByReader(ctx context.Context) bool { return ctx.Value(key{}) != nil }
