package blob

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"net/http"
	"net/url"
	"slices"
)

// googleChunkBytes is the unit of all parts of a resumable upload except the last.
const googleChunkBytes = 256 << 10

var errIncomplete = errors.New("the server did not confirm all bytes of the upload")

// checksum is a CRC32C.
type checksum uint32

func (c checksum) add(parts ...[]byte) checksum {
	for _, p := range parts {
		c = checksum(crc32.Update(uint32(c), crc32.MakeTable(crc32.Castagnoli), p))
	}
	return c
}

func (c checksum) String() string {
	return base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, uint32(c)))
}

// encode returns the description of a new object.
func (o googleObject) encode(origin string) []byte {
	if origin != "" {
		o.Metadata = map[string]string{OriginKey: origin}
	}
	data, _ := json.Marshal(o) // strings and numbers cannot fail
	return data
}

func (g *google) Put(ctx context.Context, key, origin string, parts ...[]byte) error {
	boundary, description := rand.Text(), googleObject{Name: key, CRC32C: checksum(0).add(parts...).String()}.encode(origin)
	head := fmt.Appendf(nil, "--%s\r\nContent-Type: application/json; charset=UTF-8\r\n\r\n%s\r\n--%[1]s\r\nContent-Type: application/octet-stream\r\n\r\n", boundary, description)
	_, err := g.describe(ctx, request{
		method: http.MethodPost, path: "/upload" + g.objects, query: parameters("uploadType", "multipart"),
		header: map[string]string{"Content-Type": "multipart/related; boundary=" + boundary},
		body:   slices.Concat([][]byte{head}, parts, [][]byte{[]byte("\r\n--" + boundary + "--\r\n")}),
	})
	return err
}

func (g *google) Begin(ctx context.Context, key, origin string) (Upload, error) {
	resp, _, err := g.fetch(ctx, request{
		method: http.MethodPost, path: "/upload" + g.objects, query: parameters("uploadType", "resumable"),
		header: map[string]string{"Content-Type": "application/json; charset=UTF-8"},
		body:   [][]byte{googleObject{Name: key}.encode(origin)},
	})
	if err != nil {
		return nil, err
	}
	session, err := resp.Location()
	if err != nil || !session.Query().Has("upload_id") {
		return nil, unexpected(resp, googleName)
	}
	return &googleUpload{to: g, session: session.Query()}, nil // the response must not choose the host
}

// googleUpload is a resumable upload. The service ignores the bytes that it already has, so a retry
// starts at the last confirmed offset.
type googleUpload struct {
	to        *google
	session   url.Values
	confirmed int64
	sum       checksum // of the confirmed bytes
}

// chunk returns the request for the next bytes. total is the size of the object, or "*".
func (u *googleUpload) chunk(data []byte, total string) request {
	span := fmt.Sprintf("bytes %d-%d/%s", u.confirmed, u.confirmed+int64(len(data))-1, total)
	return request{method: http.MethodPut, path: "/upload" + u.to.objects, query: u.session, header: map[string]string{"Content-Range": span}, body: [][]byte{data}}
}

func (u *googleUpload) Add(ctx context.Context, data []byte) (int, error) {
	data = data[:(len(data)-1)/googleChunkBytes*googleChunkBytes] // leaves at least one byte for Complete
	resp, _, err := u.to.fetch(ctx, u.chunk(data, "*"))
	if err != nil {
		return 0, err
	}
	var last int64
	_, err = fmt.Sscanf(resp.Header.Get("Range"), "bytes=0-%d", &last)
	n := last + 1 - u.confirmed
	if err != nil || n <= 0 || n > int64(len(data)) {
		return 0, errIncomplete
	}
	u.confirmed += n
	u.sum = u.sum.add(data[:n])
	return int(n), nil
}

func (u *googleUpload) Complete(ctx context.Context, rest []byte) error {
	r, sum := u.chunk(rest, fmt.Sprint(u.confirmed+int64(len(rest)))), u.sum.add(rest).String()
	r.header["X-Goog-Hash"] = "crc32c=" + sum
	stored, err := u.to.describe(ctx, r)
	if err == nil && stored.CRC32C != sum {
		return fmt.Errorf("%w: the stored object has a wrong checksum, and must be written again", ErrRejected)
	}
	return err
}

func (u *googleUpload) Abort(ctx context.Context) error {
	_, _, err := u.to.fetch(ctx, request{method: http.MethodDelete, path: "/upload" + u.to.objects, query: u.session})
	if errors.Is(err, errUploadLost) {
		return nil
	}
	return err
}
