package crosszone

import (
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/moldau/moldau/tests/s3peer"
)

const bundleDirectory = "/bundles/"

// store is MinIO behind a proxy that delays its requests.
type store struct {
	s3peer.Bucket
	t *testing.T
	// url is the value of moldau.store.url.
	url   string
	proxy *httputil.ReverseProxy
	// emptying makes the proxy delete each bundle before its first download.
	emptying atomic.Bool

	mu     sync.Mutex
	delays *rand.Rand
}

// startStore starts a store whose proxy listens on an address of the test's process.
func startStore(t *testing.T, address string) *store {
	s := &store{Bucket: s3peer.MinIO(t), t: t, delays: rand.New(rand.NewPCG(1, 1))}
	target, err := url.Parse(s.Endpoint())
	must(t, err)
	s.proxy = httputil.NewSingleHostReverseProxy(target)
	s.proxy.Transport = &http.Transport{MaxIdleConnsPerHost: 64}
	s.proxy.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	listener, err := net.Listen("tcp", net.JoinHostPort(address, "0"))
	must(t, err)
	server := &http.Server{Handler: s}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	s.url = "s3://" + s3peer.Name + "/zones?endpoint=http://" + listener.Addr().String()
	return s
}

func (s *store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodPut {
		s.delay(50*time.Millisecond, 150*time.Millisecond)
	} else {
		s.delay(20*time.Millisecond, 60*time.Millisecond)
	}
	if s.emptying.Load() && r.Method == http.MethodGet && strings.Contains(r.URL.Path, bundleDirectory) {
		key := strings.TrimPrefix(r.URL.Path, "/"+s3peer.Name+"/")
		_, _ = s.Client.DeleteObject(r.Context(), &s3.DeleteObjectInput{Bucket: aws.String(s3peer.Name), Key: &key}) // the test checks for the fallback
	}
	s.proxy.ServeHTTP(w, r)
}

func (s *store) delay(least, most time.Duration) {
	s.mu.Lock()
	d := least + time.Duration(s.delays.Int64N(int64(most-least)))
	s.mu.Unlock()
	time.Sleep(d) // the latency of a cloud's store
}

// bundles returns the number of bundles in the store.
func (s *store) bundles() (count int) {
	pages := s3.NewListObjectsV2Paginator(s.Client, &s3.ListObjectsV2Input{Bucket: aws.String(s3peer.Name)})
	for pages.HasMorePages() {
		page, err := pages.NextPage(s.t.Context())
		must(s.t, err)
		for _, object := range page.Contents {
			if strings.Contains(*object.Key, bundleDirectory) {
				count++
			}
		}
	}
	return count
}
