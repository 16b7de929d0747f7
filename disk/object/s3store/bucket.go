package s3store

import (
	"context"
	"encoding/xml"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/httpclient/blob"
)

// Put implements blob.Bucket. The objects of a store have no origin.
func (c *client) Put(ctx context.Context, key, _ string, parts ...[]byte) error {
	resp, err := c.transfer(ctx, request{method: http.MethodPut, key: key, body: parts, permission: "s3:PutObject"})
	if err == nil {
		blob.Discard(resp)
	}
	return err
}

// Get implements blob.Bucket.
func (c *client) Get(ctx context.Context, key, byteRange string) (*http.Response, error) {
	return c.transfer(ctx, request{method: http.MethodGet, key: key, byteRange: byteRange, permission: "s3:GetObject and s3:ListBucket"})
}

// transfer is like do, but requires a response that identifies an object.
func (c *client) transfer(ctx context.Context, r request) (*http.Response, error) {
	resp, err := c.do(ctx, r)
	if err == nil && resp.Header.Get("ETag") == "" {
		blob.Discard(resp)
		return nil, c.notS3()
	}
	return resp, err
}

// Delete implements blob.Bucket.
func (c *client) Delete(ctx context.Context, key string) error {
	resp, err := c.do(ctx, request{method: http.MethodDelete, key: key, permission: "s3:DeleteObject"})
	if err == nil {
		blob.Discard(resp)
	}
	return err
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
}

// Page implements blob.Bucket. Some compatible servers skip keys with small pages or, in the case of
// SeaweedFS, after a start key. Page therefore always requests a full page, and lists SeaweedFS from
// the start of the prefix.
func (c *client) Page(ctx context.Context, q blob.Query) (found blob.Page, err error) {
	query := url.Values{"list-type": {"2"}, "max-keys": {"1000"}, "prefix": {q.Prefix}}
	if q.Token != "" {
		query.Set("continuation-token", q.Token)
	} else if q.After != "" {
		query.Set("start-after", q.After)
	}
	resp, err := c.do(ctx, request{method: http.MethodGet, query: query, permission: "s3:ListBucket"})
	if err != nil {
		return found, err
	}
	defer blob.Discard(resp)
	var p page
	body, err := httpclient.ReadBody(resp.Body, blob.PageBytesMax)
	switch {
	case err != nil:
		return found, err
	case xml.Unmarshal(body, &p) != nil:
		return found, c.notS3()
	case query.Has("start-after") && strings.HasPrefix(resp.Header.Get("Server"), "SeaweedFS"):
		return c.Page(ctx, blob.Query{Prefix: q.Prefix})
	case p.IsTruncated && p.NextContinuationToken == "":
		return found, errors.New("the server truncated the listing without a continuation token")
	case p.IsTruncated:
		found.Next = p.NextContinuationToken
	}
	for _, o := range p.Contents {
		found.Objects = append(found.Objects, object.Info{Name: o.Key, Size: o.Size})
	}
	return found, nil
}
