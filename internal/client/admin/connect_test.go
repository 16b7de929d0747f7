package admin

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
)

// A broker that accepts connections but never responds, like a stopped process, is tried after a
// broker that responds.
func TestResponsiveFirst(t *testing.T) {
	listen := func() net.Listener {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = ln.Close() })
		return ln
	}
	hangs, answers := listen(), listen()
	served := make(chan struct{})
	go func() {
		defer close(served)
		conn, err := answers.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		if _, err := io.ReadFull(conn, make([]byte, 4)); err == nil {
			_, _ = conn.Write(make([]byte, 4))
		}
	}()
	h, a := hangs.Addr().String(), answers.Addr().String()
	if got := responsiveFirst(t.Context(), []string{h, a}, nil); !slices.Equal(got, []string{a, h}) {
		t.Errorf("%v, want %v first", got, a)
	}
	<-served
}

func TestResponsiveFirstWithTLS(t *testing.T) {
	hangs, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer hangs.Close()
	server := httptest.NewUnstartedServer(nil) // provides a certificate
	server.StartTLS()
	defer server.Close()
	fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.TLS(server.TLS))
	if err != nil {
		t.Fatal(err)
	}
	defer fake.Close()
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AddCert(server.Certificate())
	responsive := fake.ListenAddrs()[0]
	if got := responsiveFirst(t.Context(), []string{hangs.Addr().String(), responsive}, config); got[0] != responsive {
		t.Errorf("%v, want %v first", got, responsive)
	}
}

func TestThrottledLoginIsRepeated(t *testing.T) {
	for message, want := range map[string]error{"Too many connects": nil, "Access denied": kerr.SaslAuthenticationFailed} {
		next := fmt.Errorf("%s: %w", message, kerr.SaslAuthenticationFailed)
		err := awaitLogin(t.Context(), func(context.Context) error {
			err := next
			next = nil
			return err
		})
		if !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", message, err, want)
		}
	}
}
