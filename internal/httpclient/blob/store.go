package blob

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/moldau/moldau/disk/object"
)

// Location holds the parts of a store's URL.
type Location struct {
	// Bucket is the scheme and the name, such as gs://logs.
	Bucket string
	// Prefix, which has no slash at either end, precedes all object names. It may be empty.
	Prefix string
	// Query distinguishes buckets of the same name. It is empty, or starts with a question mark.
	Query string
}

type store struct {
	bucket     Bucket
	url, query string
	prefix     string // empty, or ends with a slash
}

// NewStore returns the object store below a prefix of a bucket.
func NewStore(b Bucket, at Location) object.Store {
	s := &store{bucket: b, url: at.Bucket, query: at.Query}
	if at.Prefix != "" {
		s.url += "/" + at.Prefix
		s.prefix = at.Prefix + "/"
	}
	return s
}

func (s *store) String() string { return s.url + s.query }

// failure adds the operation and the object to err, which may be nil.
func (s *store) failure(verb, name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("cannot %s %s/%s: %w", verb, s.url, name, err)
}

func (s *store) Put(ctx context.Context, name string, parts ...[]byte) error {
	if err := object.CheckName(name); err != nil {
		return err
	}
	return s.failure("write", name, s.bucket.Put(ctx, s.prefix+name, "", parts...))
}

func (s *store) Delete(ctx context.Context, name string) error {
	if err := object.CheckName(name); err != nil {
		return err
	}
	err := s.bucket.Delete(ctx, s.prefix+name)
	if errors.Is(err, object.ErrNotFound) {
		return nil
	}
	return s.failure("delete", name, err)
}

func (s *store) Get(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	if err := object.CheckName(name); err != nil {
		return nil, err
	}
	var data []byte
	var size int64
	var err error
	if offset >= 0 && (length > 0 || length == object.ToEnd) {
		data, size, err = s.read(ctx, name, offset, length)
	} else {
		err = ErrRange // HTTP cannot express an empty range
	}
	if errors.Is(err, ErrRange) { // only the object's size decides the result
		if _, size, err = s.read(ctx, name, 0, 1); errors.Is(err, ErrRange) {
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
func (s *store) read(ctx context.Context, name string, offset, length int64) (data []byte, size int64, err error) {
	byteRange := ""
	if length != object.ToEnd {
		byteRange = fmt.Sprintf("bytes=%d-%d", offset, offset+length-1)
	} else if offset > 0 {
		byteRange = fmt.Sprintf("bytes=%d-", offset)
	}
	resp, err := s.bucket.Get(ctx, s.prefix+name, byteRange)
	if err != nil {
		return nil, 0, err
	}
	defer Discard(resp)
	first, last, size := int64(0), resp.ContentLength-1, resp.ContentLength
	if resp.StatusCode == http.StatusPartialContent {
		_, err = fmt.Sscanf(resp.Header.Get("Content-Range"), "bytes %d-%d/%d", &first, &last, &size)
	}
	if err != nil || first != offset || last < first-1 || last >= size || size > objectBytesMax {
		return nil, 0, fmt.Errorf("the server sent status %d with Content-Range %q and Content-Length %d for Range %q",
			resp.StatusCode, resp.Header.Get("Content-Range"), resp.ContentLength, byteRange)
	}
	data = make([]byte, last+1-first)
	_, err = io.ReadFull(resp.Body, data)
	return data, size, err
}

// pageKeysMax is the size of a full page.
const pageKeysMax = 1000

// List omits keys that are not valid names, such as the directory markers that web consoles create.
// It sorts the result, because some S3-compatible servers do not.
func (s *store) List(ctx context.Context, prefix, after string, limit int) (found []object.Info, err error) {
	q := Query{Prefix: s.prefix + prefix, Size: min(limit, pageKeysMax) + 1} // the page may include after
	if after > prefix {
		q.After = s.prefix + after
	}
	for len(found) < limit {
		p, err := s.bucket.Page(ctx, q)
		if err == nil && p.Next != "" && p.Next == q.Token {
			err = errors.New("the server truncated the listing without a new continuation token")
		}
		if err != nil {
			return nil, s.failure("list", prefix, err)
		}
		for _, o := range p.Objects {
			if name, ok := strings.CutPrefix(o.Name, s.prefix); ok && name > after && strings.HasPrefix(name, prefix) && object.CheckName(name) == nil {
				found = append(found, object.Info{Name: name, Size: o.Size})
			}
		}
		if p.Next == "" {
			break
		}
		q.Token, q.Size = p.Next, pageKeysMax
	}
	slices.SortFunc(found, func(a, b object.Info) int { return cmp.Compare(a.Name, b.Name) })
	found = slices.CompactFunc(found, func(a, b object.Info) bool { return a.Name == b.Name })
	return found[:min(len(found), max(limit, 0))], nil
}
