package sdktest

import (
	"encoding/xml"
	"fmt"
	"html"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/ports"
)

// MinIO starts a MinIO server that has no buckets. The access key is "test" and the secret key is
// "secret-word".
func MinIO(t *testing.T) *Server {
	t.Helper()
	if _, err := exec.LookPath("micromamba"); err != nil && os.Getenv("REQUIRE_PEERS") != "" {
		peer.LeaveOut(t, "MinIO", "it is installed from conda-forge, and micromamba is not available")
	}
	program := need(t, "/usr/local/lib/minio/bin/minio", "/usr/local/bin/minio", "/usr/bin/minio")
	dir, at, console := sharedDir(t), ports.Number(t), ports.Number(t)
	return serve(t, at, dir, func() *exec.Cmd {
		c := exec.Command(program, "server", "--quiet", "--address", "127.0.0.1:"+strconv.Itoa(at), "--console-address", "127.0.0.1:"+strconv.Itoa(console), dir)
		c.Env = append(os.Environ(), "HOME="+dir, "MINIO_ROOT_USER=test", "MINIO_ROOT_PASSWORD=secret-word", "MINIO_BROWSER=off", "MINIO_UPDATE=off")
		return c
	}, syscall.SIGTERM, func() bool {
		// MinIO accepts connections before its storage is ready, and returns 503 until then.
		resp, err := http.Get("http://127.0.0.1:" + strconv.Itoa(at) + "/minio/health/cluster")
		return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK
	})
}

// SeaweedFS starts a SeaweedFS server and returns its S3 gateway, which has the same credentials as
// MinIO.
func SeaweedFS(t *testing.T) *Server {
	t.Helper()
	program := need(t, "/usr/local/lib/seaweedfs/bin/weed", "/usr/local/bin/weed", "/usr/bin/weed")
	dir, at := sharedDir(t), ports.Number(t)
	identities := filepath.Join(dir, "s3.json")
	if err := os.WriteFile(identities, []byte(`{"identities": [
		{"name": "test", "credentials": [{"accessKey": "test", "secretKey": "secret-word"}], "actions": ["Admin"]},
		{"name": "reader", "credentials": [{"accessKey": "reader", "secretKey": "secret-word"}], "actions": ["Read", "List"]}]}`), 0o644); err != nil {
		t.Fatal(err)
	}
	args := []string{"server", "-dir=" + dir, "-ip=127.0.0.1", "-master.peers=none", "-master.telemetry=false", "-master.volumeSizeLimitMB=256", "-volume.max=100",
		"-s3", "-s3.config=" + identities, "-s3.port=" + strconv.Itoa(at), "-s3.port.iceberg=0",
		"-s3.localSocket=" + filepath.Join(dir, "s3.sock"), "-filer.localSocket=" + filepath.Join(dir, "filer.sock")}
	for _, name := range []string{"master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc", "s3.port.grpc"} {
		args = append(args, fmt.Sprintf("-%s=%d", name, ports.Number(t)))
	}
	return serve(t, at, dir, func() *exec.Cmd {
		c := exec.Command(program, args...)
		c.Dir, c.Env = dir, []string{"HOME=" + dir}
		return c
	}, syscall.SIGKILL, func() bool {
		resp, err := http.Get("http://127.0.0.1:" + strconv.Itoa(at) + "/status")
		return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK
	})
}

// S3 is an in-process S3 server with one bucket. It supports only the requests that a sink sends.
type S3 struct {
	URL     string
	name    string
	mu      sync.Mutex
	objects map[string]string
	meta    map[string]http.Header // the user-defined metadata of the objects
	uploads map[string]*upload     // by ID
	started int                    // the number of uploads so far
	changed []string
}

func (b *S3) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	b.mu.Lock()
	defer b.mu.Unlock()
	body, _ := io.ReadAll(r.Body) // a killed client sends an incomplete body
	name, ok := strings.CutPrefix(r.URL.Path, "/"+b.name+"/")
	query, whole := r.URL.Query(), int64(len(body)) == r.ContentLength || r.ContentLength < 0
	switch {
	case r.Method == http.MethodHead:
		if _, there := b.objects[name]; there {
			maps.Copy(w.Header(), b.meta[name])
		} else if strings.Trim(r.URL.Path, "/") != b.name {
			w.WriteHeader(http.StatusNotFound)
		}
	case r.Method == http.MethodGet && query.Has("uploads"):
		b.listUploads(w, query.Get("prefix"))
	case !ok || !whole || len(name) > 1024:
		w.WriteHeader(http.StatusBadRequest)
	case query.Has("uploads"):
		b.started++
		b.uploads[strconv.Itoa(b.started)] = &upload{name, map[string]string{}, metadata(r)}
		fmt.Fprintf(w, "<InitiateMultipartUploadResult><UploadId>%d</UploadId></InitiateMultipartUploadResult>", b.started)
	case query.Has("uploadId"):
		b.serveUpload(w, r, body)
	default:
		if old, there := b.objects[name]; there && old != string(body) {
			b.changed = append(b.changed, name)
		}
		b.objects[name], b.meta[name] = string(body), metadata(r)
	}
}

// metadata returns the user-defined metadata of a request.
func metadata(r *http.Request) http.Header {
	h := r.Header.Clone()
	maps.DeleteFunc(h, func(name string, _ []string) bool { return !strings.HasPrefix(name, "X-Amz-Meta-") })
	return h
}

// upload is an incomplete multipart upload.
type upload struct {
	name  string
	parts map[string]string // by part number
	meta  http.Header
}

func (b *S3) listUploads(w io.Writer, prefix string) {
	fmt.Fprint(w, "<ListMultipartUploadsResult>")
	for _, id := range slices.Sorted(maps.Keys(b.uploads)) {
		if name := b.uploads[id].name; strings.HasPrefix(name, prefix) {
			fmt.Fprintf(w, "<Upload><Key>%s</Key><UploadId>%s</UploadId></Upload>", html.EscapeString(name), id)
		}
	}
	fmt.Fprint(w, "</ListMultipartUploadsResult>")
}

// serveUpload adds a part to an upload, completes the upload or aborts it.
func (b *S3) serveUpload(w http.ResponseWriter, r *http.Request, body []byte) {
	id := r.URL.Query().Get("uploadId")
	u := b.uploads[id]
	var done struct{ Part []struct{ PartNumber string } }
	switch {
	case u == nil:
		http.Error(w, "<Error><Code>NoSuchUpload</Code></Error>", http.StatusNotFound)
	case r.Method == http.MethodPut:
		u.parts[r.URL.Query().Get("partNumber")] = string(body)
		w.Header().Set("ETag", `"e"`)
	case r.Method == http.MethodDelete:
		delete(b.uploads, id)
		w.WriteHeader(http.StatusNoContent)
	case xml.Unmarshal(body, &done) != nil || len(done.Part) == 0:
		w.WriteHeader(http.StatusBadRequest)
	default:
		b.objects[u.name], b.meta[u.name] = "", u.meta
		for _, part := range done.Part {
			b.objects[u.name] += u.parts[part.PartNumber]
		}
		delete(b.uploads, id)
		fmt.Fprint(w, "<CompleteMultipartUploadResult></CompleteMultipartUploadResult>")
	}
}

// Uploads returns the number of multipart uploads that are neither completed nor aborted.
func (b *S3) Uploads() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.uploads)
}

// Bucket starts an S3 server with an empty bucket.
func Bucket(t *testing.T, name string) *S3 {
	b := &S3{name: name, objects: map[string]string{}, meta: map[string]http.Header{}, uploads: map[string]*upload{}}
	server := httptest.NewServer(b)
	t.Cleanup(server.Close)
	b.URL = server.URL
	return b
}

// Objects returns the contents of all objects, by name.
func (b *S3) Objects() map[string]string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return maps.Clone(b.objects)
}

// Changed returns the names of the objects that were overwritten with different contents.
func (b *S3) Changed() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.changed)
}
