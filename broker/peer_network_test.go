package broker

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/net/memnet"
	"github.com/moldau/moldau/net/tlsnet"
	"github.com/moldau/moldau/net/transport"
)

// A node at an address that its certificate lacks is accepted only under the name in that certificate.
func TestPeerIsVerifiedAgainstTheExpectedName(t *testing.T) {
	certified := httptest.NewTLSServer(nil) // its certificate names example.com
	certified.Close()
	network := memnet.New(sysclock.New())
	listener, err := network.Listen("10.0.0.7:9093")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	layer := tlsnet.New(0)
	go func() {
		for {
			accepted, err := listener.Accept()
			if err != nil {
				return
			}
			server := layer.Server(accepted, &tls.Config{Certificates: certified.TLS.Certificates})
			_, _ = server.Handshake(time.Minute) // the client reports the result
			_ = server.Close()
		}
	}()
	trust := certified.Client().Transport.(*http.Transport).TLSClientConfig
	var peers transport.Verifying = &peerNetwork{
		Network: network, to: config.Between{TLS: true}, layer: layer,
		security: &Security{ClientTLS: func(string) (*tls.Config, error) { return trust, nil }},
	}
	for expected, accepted := range map[string]bool{"": false, "other.test:9093": false, "example.com:9093": true} {
		conn, err := peers.Expecting(expected).Dial("10.0.0.7:9093", time.Minute, nil)
		if (err == nil) != accepted {
			t.Errorf("expecting %q: %v", expected, err)
		}
		if err == nil {
			_ = conn.Close() // the server may have closed it
		}
	}
}
