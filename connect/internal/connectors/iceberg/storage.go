package iceberg

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/httpclient/blob"
)

// listBytesMax is the maximum size of a manifest or a manifest list.
const listBytesMax = 256 << 20

// requestsMax is the number of files that a task reads or deletes concurrently.
const requestsMax = 16

// concurrently calls a function with each index below n, until the first error.
func concurrently(n int, call func(i int) error) error {
	var running sync.WaitGroup
	var next atomic.Int64
	errs := make([]error, min(n, requestsMax))
	for worker := range errs {
		running.Go(func() {
			for i := int(next.Add(1) - 1); i < n; i = int(next.Add(1) - 1) {
				if errs[worker] = call(i); errs[worker] != nil {
					next.Store(int64(n))
				}
			}
		})
	}
	running.Wait()
	return cmp.Or(errs...)
}

// storage reads and writes the files of tables, in an object store or in the local file system.
type storage struct {
	catalog *catalog
	// localRoot is the only directory that the catalog may name, or "" if it may name none.
	localRoot string
	files     sdk.Files
	timeout   time.Duration
	http      *http.Client
	clouds    *blob.Client
	ambient   atomic.Pointer[aws.Config] // the AWS default configuration, once it has been needed
}

func newStorage(c *sdk.Config, catalog *catalog) *storage {
	s := &storage{catalog: catalog, timeout: c.Millis("iceberg.request.timeout.ms")}
	s.http = httpclient.New(httpclient.Options{Redirects: httpclient.FollowRepeats})
	s.files = c.Host.Files
	s.clouds = blob.NewClient(c.Host.Identity)
	s.localRoot, _ = localPath(c.Text(catalogPrefix + "warehouse"))
	return s
}

// paths returns the warehouse, if it is in the local file system.
func paths(c *sdk.Config) []sdk.Path {
	root, _ := localPath(c.Text(catalogPrefix + "warehouse"))
	return []sdk.Path{{Key: catalogPrefix + "warehouse", Name: root}}
}

func localPath(location string) (path string, ok bool) {
	if path = strings.TrimPrefix(location, "file:"); !strings.HasPrefix(path, "/") {
		return "", false
	}
	return filepath.Clean(path), true
}

// address is the location of a file: a bucket and a key, or a local path without a bucket.
// A bucket in Azure has the form CONTAINER@HOST, or CONTAINER if the properties name the account.
type address struct{ scheme, bucket, path string }

// The values of address.scheme.
const (
	schemeS3     = "s3"
	schemeGoogle = "gs"
	schemeAzure  = "abfss"
)

// schemes maps the scheme of a location to that of its address.
var schemes = map[string]string{
	"s3": schemeS3, "s3a": schemeS3, "s3n": schemeS3, "gs": schemeGoogle,
	"abfs": schemeAzure, "abfss": schemeAzure, "wasb": schemeAzure, "wasbs": schemeAzure, "azblob": schemeAzure,
}

func (s *storage) resolve(location string) (address, error) {
	if path, ok := localPath(location); ok {
		if relative, err := filepath.Rel(s.localRoot, path); s.localRoot == "" || err != nil || !filepath.IsLocal(relative) {
			return address{}, fmt.Errorf("%s is in the local file system: set iceberg.catalog.warehouse to a file: URL that contains it", location)
		}
		return address{path: path}, s.files.Check(path)
	}
	scheme, rest, _ := strings.Cut(location, "://")
	if bucket, key, _ := strings.Cut(rest, "/"); bucket != "" && schemes[scheme] != "" {
		return address{schemes[scheme], bucket, key}, nil
	}
	return address{}, fmt.Errorf("the location %s is not supported: must start with s3://, s3a://, gs://, abfss://, wasbs://, azblob:// or file:", location)
}

// owns reports whether a file is in a table's directories. An imported file may have other users.
func (s *storage) owns(m *metadata, location string) bool {
	file, err := s.resolve(location)
	if err != nil {
		return false
	}
	for _, kind := range []string{"data", "metadata"} {
		directory, err := s.resolve(m.directory(kind))
		if err == nil && file.scheme == directory.scheme && file.bucket == directory.bucket && strings.HasPrefix(file.path, strings.TrimRight(directory.path, "/")+"/") {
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

// put stores a new file durably.
func (s *storage) put(ctx context.Context, t *loaded, location string, data []byte) error {
	at, err := s.resolve(location)
	if err != nil {
		return err
	}
	if at.bucket == "" {
		return s.putLocal(at.path, data)
	}
	return s.remote(ctx, t, location, at, "write", func(ctx context.Context, f remoteFile) error { return f.put(ctx, data) })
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
		data, err := s.files.ReadFile(at.path)
		if errors.Is(err, os.ErrNotExist) { // its snapshot may have expired since the table was loaded
			err = sdk.Retriable(err)
		}
		return data, err
	}
	var data []byte
	err = s.remote(ctx, t, location, at, "read", func(ctx context.Context, f remoteFile) error {
		body, err := f.open(ctx, "")
		if err != nil {
			return err
		}
		defer body.Close()
		data, err = httpclient.ReadBody(body, listBytesMax)
		return err
	})
	if _, ok := errors.AsType[*httpclient.TooLargeError](err); ok {
		return nil, fmt.Errorf("%s is larger than %d bytes: rewrite the table's manifests", location, listBytesMax)
	}
	return data, err
}

// readAt fills a buffer with the bytes of a file from an offset. It is safe for concurrent use.
func (s *storage) readAt(ctx context.Context, t *loaded, location string, to []byte, offset int64) error {
	at, err := s.resolve(location)
	if err != nil {
		return err
	}
	if at.bucket == "" {
		return s.readLocal(at.path, to, offset)
	}
	return s.remote(ctx, t, location, at, "read", func(ctx context.Context, f remoteFile) error {
		body, err := f.open(ctx, fmt.Sprintf("bytes=%d-%d", offset, offset+int64(len(to))-1))
		if err != nil {
			return err
		}
		defer body.Close()
		if _, err := io.ReadFull(body, to); err != nil {
			return err
		}
		if n, _ := io.CopyN(io.Discard, body, 1); n > 0 {
			return errors.New("the server has ignored the Range header")
		}
		return nil
	})
}

func (s *storage) readLocal(path string, to []byte, offset int64) error {
	f, err := s.files.Open(path)
	if errors.Is(err, os.ErrNotExist) { // its snapshot may have expired since the table was loaded
		return sdk.Retriable(err)
	} else if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.ReadAt(to, offset)
	return err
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
	return s.remote(ctx, t, location, at, "delete", func(ctx context.Context, f remoteFile) error { return f.remove(ctx) })
}

// list returns the locations of the files at any depth in a directory, whose location ends with a slash.
func (s *storage) list(ctx context.Context, t *loaded, directory string) (locations []string, err error) {
	at, err := s.resolve(directory)
	if err != nil {
		return nil, err
	}
	if at.bucket == "" {
		err := fs.WalkDir(os.DirFS(at.path), ".", func(name string, entry fs.DirEntry, err error) error {
			if errors.Is(err, fs.ErrNotExist) {
				return nil
			} else if err == nil && !entry.IsDir() {
				locations = append(locations, directory+name)
			}
			return err
		})
		return locations, err
	}
	for token, isFirst := "", true; err == nil && (isFirst || token != ""); isFirst = false {
		var keys []string
		err = s.remote(ctx, t, directory, at, "list", func(ctx context.Context, f remoteFile) (err error) {
			keys, token, err = f.page(ctx, token)
			return err
		})
		for _, key := range keys {
			if name, ok := strings.CutPrefix(key, at.path); ok && !strings.HasSuffix(key, "/") {
				locations = append(locations, directory+name)
			}
		}
	}
	return locations, err
}

func (s *storage) close() {
	s.http.CloseIdleConnections()
	s.clouds.Close()
}

// remoteFile is a file in an object store.
type remoteFile interface {
	put(ctx context.Context, data []byte) error
	// open reads the file. byteRange is empty, or a value for the Range header.
	open(ctx context.Context, byteRange string) (io.ReadCloser, error)
	remove(ctx context.Context) error
	// page lists the keys that start with the file's key. The tokens of the first and after the last page are empty.
	page(ctx context.Context, token string) (keys []string, next string, err error)
	// classify marks an error as retriable if loading the table again can help. That also renews the
	// credentials that the catalog vends.
	classify(err error) error
}

// locate returns a file with the credentials of its table. It sends no request.
func (s *storage) locate(ctx context.Context, t *loaded, location string, at address) (remoteFile, error) {
	if at.scheme == schemeS3 {
		return s.inS3(ctx, s.settings(t, location), at)
	}
	return s.inCloud(ctx, s.settings(t, location), at)
}

// remote runs an operation on a file within the request timeout.
func (s *storage) remote(ctx context.Context, t *loaded, location string, at address, verb string, operation func(context.Context, remoteFile) error) error {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	f, err := s.locate(ctx, t, location, at)
	if err != nil {
		return fmt.Errorf("cannot %s %s: %w", verb, location, err)
	}
	if err := operation(ctx, f); err != nil {
		return f.classify(fmt.Errorf("cannot %s %s: %w", verb, location, err))
	}
	return nil
}

// check returns an error if the location or the settings of a table's data files are invalid.
func (s *storage) check(ctx context.Context, t *loaded) error {
	location := t.Metadata.directory("data")
	at, err := s.resolve(location)
	if err == nil && at.bucket != "" {
		_, err = s.locate(ctx, t, location, at)
	}
	return err
}
