// Package s3store implements object.Store on Amazon S3 and compatible servers.
//
// The AWS SDK finds the credentials, resolves the endpoint and signs the requests, but this package
// builds them. The SDK's client signs Accept-Encoding and sends trailing checksums, which Google
// Cloud Storage and other compatible servers reject.
package s3store

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/httpclient"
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
}

// Store is an object.Store in a bucket.
type Store struct {
	client *client
	url    string
	prefix string // empty, or ends with a slash
}

// Open returns a store. It reads the AWS configuration, but sends no request.
func Open(ctx context.Context, o Options) (*Store, error) {
	c, err := newClient(ctx, o)
	if err != nil {
		return nil, err
	}
	s := &Store{client: c, url: "s3://" + o.Bucket}
	if o.Prefix != "" {
		s.url, s.prefix = s.url+"/"+o.Prefix, o.Prefix+"/"
	}
	return s, nil
}

// String implements object.Store.
func (s *Store) String() string { return s.url }

// failure adds the operation and the object to err, which may be nil.
func (s *Store) failure(verb, name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("cannot %s %s/%s: %w", verb, s.url, name, err)
}

// Put implements object.Store.
func (s *Store) Put(ctx context.Context, name string, parts ...[]byte) error {
	if err := object.CheckName(name); err != nil {
		return err
	}
	resp, err := s.client.do(ctx, request{method: http.MethodPut, key: s.prefix + name, body: parts, permission: "s3:PutObject"})
	if err == nil {
		discard(resp)
		if resp.Header.Get("ETag") == "" {
			err = s.client.notS3()
		}
	}
	return s.failure("write", name, err)
}

// Delete implements object.Store.
func (s *Store) Delete(ctx context.Context, name string) error {
	if err := object.CheckName(name); err != nil {
		return err
	}
	resp, err := s.client.do(ctx, request{method: http.MethodDelete, key: s.prefix + name, permission: "s3:DeleteObject"})
	if err == nil {
		discard(resp)
	} else if errors.Is(err, object.ErrNotFound) {
		return nil // Google Cloud Storage reports a missing object, and Amazon S3 does not
	}
	return s.failure("delete", name, err)
}

// Get implements object.Store.
func (s *Store) Get(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	if err := object.CheckName(name); err != nil {
		return nil, err
	}
	var data []byte
	var size int64
	var err error
	if offset >= 0 && (length > 0 || length == object.ToEnd) {
		data, size, err = s.read(ctx, name, offset, length)
	} else {
		err = errRange // HTTP cannot express an empty range
	}
	if errors.Is(err, errRange) { // only the object's size decides the result
		if _, size, err = s.read(ctx, name, 0, 1); errors.Is(err, errRange) {
			size, err = 0, nil
		}
	}
	if err != nil {
		return nil, s.failure("read", name, err)
	}
	end, err := object.Range(name, size, offset, length)
	if err != nil {
		return nil, err
	}
	if int64(len(data)) < end-offset {
		return nil, s.failure("read", name, fmt.Errorf("the server sent %d of %d bytes", len(data), end-offset))
	}
	return data[:end-offset], nil
}

// objectBytesMax is the size of the largest object that a single PUT can create.
const objectBytesMax = 5 << 30

// read returns the existing part of a range, and the size of the object.
func (s *Store) read(ctx context.Context, name string, offset, length int64) (data []byte, size int64, err error) {
	r := request{method: http.MethodGet, key: s.prefix + name, permission: "s3:GetObject and s3:ListBucket"}
	if length != object.ToEnd {
		r.byteRange = fmt.Sprintf("bytes=%d-%d", offset, offset+length-1)
	} else if offset > 0 {
		r.byteRange = fmt.Sprintf("bytes=%d-", offset)
	}
	resp, err := s.client.do(ctx, r)
	if err != nil {
		return nil, 0, err
	}
	defer discard(resp)
	if resp.Header.Get("ETag") == "" {
		return nil, 0, s.client.notS3()
	}
	first, last, size := int64(0), resp.ContentLength-1, resp.ContentLength
	if resp.StatusCode == http.StatusPartialContent {
		_, err = fmt.Sscanf(resp.Header.Get("Content-Range"), "bytes %d-%d/%d", &first, &last, &size)
	}
	if err != nil || first != offset || last < first-1 || last >= size || size > objectBytesMax {
		return nil, 0, fmt.Errorf("the server sent status %d with Content-Range %q and Content-Length %d for Range %q",
			resp.StatusCode, resp.Header.Get("Content-Range"), resp.ContentLength, r.byteRange)
	}
	data = make([]byte, last+1-first)
	_, err = io.ReadFull(resp.Body, data)
	return data, size, err
}

// page is a response to ListObjectsV2.
type page struct {
	XMLName               xml.Name `xml:"ListBucketResult"`
	IsTruncated           bool
	NextContinuationToken string
	Contents              []struct {
		Key  string
		Size int64
	}
	server string // the Server header
}

// pageBytesMax limits a page, which has at most 1,000 keys of at most 1,024 bytes.
const pageBytesMax = 16 << 20

// List implements object.Store. It omits keys that are not valid names, such as the directory
// markers that web consoles create.
//
// It works around known faults of compatible servers, which skip keys with small pages or, in the
// case of SeaweedFS, after a start key. It therefore always requests full pages, lists SeaweedFS
// from the start of the prefix, and sorts the result. A truncated page may be empty.
func (s *Store) List(ctx context.Context, prefix, after string, limit int) (found []object.Info, err error) {
	query := url.Values{"list-type": {"2"}, "max-keys": {"1000"}, "prefix": {s.prefix + prefix}}
	if after > prefix {
		query.Set("start-after", s.prefix+after)
	}
	for more := true; more && len(found) < limit; {
		p, err := s.page(ctx, query)
		if err != nil {
			return nil, s.failure("list", prefix, err)
		}
		if query.Has("start-after") && strings.HasPrefix(p.server, "SeaweedFS") {
			query.Del("start-after")
			continue
		}
		for _, c := range p.Contents {
			if name, ok := strings.CutPrefix(c.Key, s.prefix); ok && name > after && strings.HasPrefix(name, prefix) && object.CheckName(name) == nil {
				found = append(found, object.Info{Name: name, Size: c.Size})
			}
		}
		more = p.IsTruncated
		query.Del("start-after")
		query.Set("continuation-token", p.NextContinuationToken)
	}
	slices.SortFunc(found, func(a, b object.Info) int { return cmp.Compare(a.Name, b.Name) })
	found = slices.CompactFunc(found, func(a, b object.Info) bool { return a.Name == b.Name })
	return found[:min(len(found), max(limit, 0))], nil
}

func (s *Store) page(ctx context.Context, query url.Values) (p page, err error) {
	resp, err := s.client.do(ctx, request{method: http.MethodGet, query: query, permission: "s3:ListBucket"})
	if err != nil {
		return p, err
	}
	defer discard(resp)
	p.server = resp.Header.Get("Server")
	body, err := httpclient.ReadBody(resp.Body, pageBytesMax)
	switch {
	case err != nil:
		return p, err
	case xml.Unmarshal(body, &p) != nil:
		return p, s.client.notS3()
	case p.IsTruncated && (p.NextContinuationToken == "" || p.NextContinuationToken == query.Get("continuation-token")):
		return p, errors.New("the server truncated the listing without a new continuation token")
	}
	return p, nil
}
