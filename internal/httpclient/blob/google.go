package blob

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/moldau/moldau/disk/object"
)

// google is a bucket that is accessed through the JSON API.
type google struct {
	sender
	bucket  string
	objects string // the path of the bucket's objects
	remedy  string // for rejected credentials
}

// googleObject is the description of an object.
type googleObject struct {
	Name     string            `json:"name"`
	Size     int64             `json:"size,string,omitempty"`
	CRC32C   string            `json:"crc32c,omitempty"`
	Metadata map[string]string `json:"metadata,omitempty"`
}

func (g *google) CheckKey(key string) error {
	if strings.ContainsAny(key, "\r\n") {
		return fmt.Errorf("the object name %.100q must not contain a line break", key)
	}
	return nil
}

func (g *google) path(key string) string { return g.objects + "/" + escape(key) }

func (g *google) Get(ctx context.Context, key, byteRange string) (*http.Response, error) {
	resp, err := g.do(ctx, request{method: http.MethodGet, path: g.path(key), query: parameters("alt", "media"), header: map[string]string{"Range": byteRange}})
	if err == nil && resp.Header.Get("X-Goog-Generation") == "" {
		Discard(resp)
		return nil, unexpected(resp, googleName)
	}
	return resp, g.clarify(ctx, key, err)
}

// describe sends a request whose response describes an object.
func (g *google) describe(ctx context.Context, r request) (o googleObject, err error) {
	resp, data, err := g.fetch(ctx, r)
	switch {
	case err != nil:
		return o, err
	case resp.StatusCode == http.StatusPermanentRedirect:
		return o, errIncomplete
	case json.Unmarshal(data, &o) != nil || o.Name == "":
		return o, unexpected(resp, googleName)
	}
	return o, nil
}

func (g *google) Origin(ctx context.Context, key string) (string, error) {
	o, err := g.describe(ctx, request{method: http.MethodGet, path: g.path(key)})
	return o.Metadata[OriginKey], g.clarify(ctx, key, err)
}

func (g *google) Delete(ctx context.Context, key string) error {
	resp, data, err := g.fetch(ctx, request{method: http.MethodDelete, path: g.path(key)})
	if err == nil && len(data) > 0 && !json.Valid(data) {
		return unexpected(resp, googleName)
	}
	return g.clarify(ctx, key, err)
}

func (g *google) Page(ctx context.Context, q Query) (Page, error) {
	query := parameters("prefix", q.Prefix, "startOffset", q.After, "pageToken", q.Token, "maxResults", strconv.Itoa(q.Size), "fields", "kind,nextPageToken,items(name,size)")
	resp, data, err := g.fetch(ctx, request{method: http.MethodGet, path: g.objects, query: query})
	if err != nil {
		return Page{}, err
	}
	var listed struct {
		Kind, NextPageToken string
		Items               []googleObject
	}
	if json.Unmarshal(data, &listed) != nil || listed.Kind != "storage#objects" {
		return Page{}, unexpected(resp, googleName)
	}
	page := Page{Next: listed.NextPageToken}
	for _, o := range listed.Items {
		page.Objects = append(page.Objects, object.Info{Name: o.Name, Size: o.Size})
	}
	return page, nil
}
