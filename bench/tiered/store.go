package tiered

import (
	"encoding/xml"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"
)

// Store is a minimal S3 server on a loopback address that delays each request. It keeps the objects
// of one bucket as files, and does not check credentials.
type Store struct {
	// Down makes all requests fail.
	Down atomic.Bool

	dir    string
	delay  time.Duration
	server *httptest.Server
}

// StartStore starts a store in an existing directory.
func StartStore(dir string, delay time.Duration) *Store {
	s := &Store{dir: dir, delay: delay}
	s.server = httptest.NewServer(http.HandlerFunc(s.serve))
	return s
}

// URL returns the value for moldau.store.url.
func (s *Store) URL() string { return "s3://bench?region=us-east-1&endpoint=" + s.server.URL }

// Close stops the server.
func (s *Store) Close() { s.server.Close() }

func (s *Store) serve(w http.ResponseWriter, r *http.Request) {
	time.Sleep(s.delay)
	key := strings.TrimPrefix(strings.TrimPrefix(r.URL.Path, "/bench"), "/")
	path := filepath.Join(s.dir, url.PathEscape(key))
	w.Header().Set("ETag", `"0"`)
	var err error
	switch {
	case s.Down.Load():
		err = errors.New("down")
	case key == "":
		err = s.list(w, r.URL.Query().Get("prefix"))
	case r.Method == http.MethodPut:
		err = put(path, r.Body)
	case r.Method == http.MethodDelete:
		err = os.Remove(path)
	default:
		var f *os.File
		if f, err = os.Open(path); err == nil {
			defer f.Close()
			http.ServeContent(w, r, "object.bin", time.Time{}, f)
		}
	}
	if errors.Is(err, os.ErrNotExist) {
		http.Error(w, "<Error><Code>NoSuchKey</Code></Error>", http.StatusNotFound)
	} else if err != nil {
		http.Error(w, "<Error><Code>ServiceUnavailable</Code></Error>", http.StatusServiceUnavailable)
	}
}

func put(path string, body io.Reader) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, body)
	return errors.Join(err, f.Close())
}

func (s *Store) list(w io.Writer, prefix string) error {
	type object struct {
		Key  string
		Size int64
	}
	var page struct {
		XMLName  xml.Name `xml:"ListBucketResult"`
		Contents []object
	}
	entries, err := os.ReadDir(s.dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if key, _ := url.PathUnescape(e.Name()); strings.HasPrefix(key, prefix) {
			if info, err := e.Info(); err == nil {
				page.Contents = append(page.Contents, object{key, info.Size()})
			}
		}
	}
	return xml.NewEncoder(w).Encode(page)
}
