package blob

import (
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"unicode"

	"github.com/moldau/moldau/disk/object"
)

const (
	// azureVersion is the version of the API. Only a listing with startFrom needs a later version.
	azureVersion          = "2021-12-02"
	azureStartFromVersion = "2026-02-06"
	// azureOriginHeader corresponds to OriginKey. Azure permits no hyphens in the names of metadata.
	azureOriginHeader = "X-Ms-Meta-Moldau_first_record"
	// azureSegmentsMax is the limit of a hierarchical namespace, without the account and the container.
	azureSegmentsMax = 61
)

// azure is a container of block blobs.
type azure struct {
	sender
	account, container string
	flat               bool
	key                []byte
	sas                url.Values
	setting            string // the source of the credentials
	noStartFrom        atomic.Bool
}

func (a *azure) CheckKey(key string) error {
	segments := strings.Split(key, "/")
	forbidden := func(r rune) bool { return r == '\\' || unicode.IsControl(r) || r == 0xFFFE || r == 0xFFFF }
	if len(segments) > azureSegmentsMax || slices.Contains(segments, ".") || slices.Contains(segments, "..") || strings.ContainsFunc(key, forbidden) {
		return fmt.Errorf(`the blob name %.100q must have at most %d path segments, no segment "." or "..", and no backslash or control character`, key, azureSegmentsMax)
	}
	return nil
}

func (a *azure) path(key string) string {
	return "/" + a.container + "/" + strings.ReplaceAll(escape(key), "%2F", "/")
}

// put sends a PUT request with the checksum of its body.
func (a *azure) put(ctx context.Context, key string, query url.Values, header map[string]string, body ...[]byte) error {
	header["Content-MD5"] = base64.StdEncoding.EncodeToString(Digest(md5.New(), body...))
	_, _, err := a.fetch(ctx, request{method: http.MethodPut, path: a.path(key), query: query, header: header, body: body})
	return err
}

func (a *azure) Put(ctx context.Context, key, origin string, parts ...[]byte) error {
	return a.put(ctx, key, nil, map[string]string{"X-Ms-Blob-Type": "BlockBlob", azureOriginHeader: origin}, parts...)
}

func (a *azure) Get(ctx context.Context, key, byteRange string) (*http.Response, error) {
	resp, err := a.do(ctx, request{method: http.MethodGet, path: a.path(key), header: map[string]string{"X-Ms-Range": byteRange}})
	if err == nil && a.flat && resp.Header.Get("X-Ms-Resource-Type") != "" { // a broker reads a blob before it claims a store
		Discard(resp)
		return nil, errHierarchical
	}
	return resp, err
}

func (a *azure) Origin(ctx context.Context, key string) (string, error) {
	resp, _, err := a.fetch(ctx, request{method: http.MethodHead, path: a.path(key)})
	if err != nil {
		return "", err
	}
	return resp.Header.Get(azureOriginHeader), nil
}

func (a *azure) Delete(ctx context.Context, key string) error {
	_, _, err := a.fetch(ctx, request{method: http.MethodDelete, path: a.path(key)})
	return err
}

// azurePage is a response to List Blobs.
type azurePage struct {
	XMLName    xml.Name `xml:"EnumerationResults"`
	NextMarker string
	Blobs      []struct {
		Name string
		Size int64  `xml:"Properties>Content-Length"`
		Type string `xml:"Properties>ResourceType"` // only in a hierarchical namespace
	} `xml:"Blobs>Blob"`
}

func (a *azure) Page(ctx context.Context, q Query) (Page, error) {
	r := request{method: http.MethodGet, path: "/" + a.container}
	r.query = parameters("restype", "container", "comp", "list", "maxresults", strconv.Itoa(q.Size), "prefix", q.Prefix, "marker", q.Token)
	if q.After != "" && !a.noStartFrom.Load() {
		r.query.Set("startFrom", q.After)
		r.header = map[string]string{"X-Ms-Version": azureStartFromVersion}
	}
	resp, data, err := a.fetch(ctx, r)
	if errors.Is(err, errAzureVersion) && r.query.Has("startFrom") {
		a.noStartFrom.Store(true)
		return a.Page(ctx, q)
	}
	if err != nil {
		return Page{}, err
	}
	var listed azurePage
	if xml.Unmarshal(data, &listed) != nil {
		return Page{}, unexpected(resp, azureName)
	}
	page := Page{Next: listed.NextMarker}
	for _, b := range listed.Blobs {
		if a.flat && b.Type != "" {
			return Page{}, errHierarchical
		}
		page.Objects = append(page.Objects, object.Info{Name: b.Name, Size: b.Size})
	}
	return page, nil
}

func (a *azure) Begin(_ context.Context, key, origin string) (Upload, error) {
	return &azureUpload{to: a, key: key, origin: origin}, nil
}

// azureUpload is a list of uncommitted blocks.
type azureUpload struct {
	to          *azure
	key, origin string
	blocks      []string
}

// stage uploads the next block. All writers of a blob share its block IDs. An ID therefore depends on
// the contents, so that a task that has lost its partition cannot alter the new owner's blocks.
func (u *azureUpload) stage(ctx context.Context, data []byte) (id string, err error) {
	id = base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(Digest(sha256.New(), data), uint32(len(u.blocks))))
	query := parameters("comp", "block", "blockid", id)
	err = u.to.put(ctx, u.key, query, map[string]string{}, data)
	if !errors.Is(err, errBlockIDs) || len(u.blocks) > 0 {
		return id, err
	}
	discardErr := u.discardBlocks(ctx)
	if discardErr != nil {
		return id, fmt.Errorf("%s: move or delete the blob: %w", errBlockIDs, discardErr)
	}
	return id, u.to.put(ctx, u.key, query, map[string]string{}, data)
}

// discardBlocks removes the uncommitted blocks that another program has left for a blob that does not
// exist. Only a commit does that, so it creates an empty blob and deletes it again. The conditions
// protect an existing blob, and one that another task commits in between.
func (u *azureUpload) discardBlocks(ctx context.Context) error {
	path := u.to.path(u.key)
	header := map[string]string{"X-Ms-Blob-Type": "BlockBlob", azureOriginHeader: u.origin, "If-None-Match": "*"}
	resp, _, err := u.to.fetch(ctx, request{method: http.MethodPut, path: path, header: header})
	if err == nil && resp.Header.Get("ETag") != "" {
		// A sink need not have the permission to delete, and the upload replaces the empty blob anyway.
		_, _, _ = u.to.fetch(ctx, request{method: http.MethodDelete, path: path, header: map[string]string{"If-Match": resp.Header.Get("ETag")}})
	}
	return err
}

func (u *azureUpload) Add(ctx context.Context, data []byte) (int, error) {
	id, err := u.stage(ctx, data)
	if err != nil {
		return 0, err
	}
	u.blocks = append(u.blocks, id)
	return len(data), nil
}

func (u *azureUpload) Complete(ctx context.Context, rest []byte) error {
	blocks := u.blocks
	if len(rest) > 0 {
		id, err := u.stage(ctx, rest)
		if err != nil {
			return err
		}
		blocks = append(blocks, id)
	}
	list := xml.Header + "<BlockList><Latest>" + strings.Join(blocks, "</Latest><Latest>") + "</Latest></BlockList>"
	header := map[string]string{"Content-Type": "application/xml", azureOriginHeader: u.origin}
	return u.to.put(ctx, u.key, parameters("comp", "blocklist"), header, []byte(list))
}

// Abort sends no request. Azure discards uncommitted blocks at the blob's next commit, or after a week.
func (*azureUpload) Abort(context.Context) error { return nil }
