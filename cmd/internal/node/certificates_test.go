package node

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/cmd/internal/cli/cert"
	"github.com/moldau/moldau/cmd/internal/cli/clitest"
)

// The node warns once a day about a certificate that expires within 30 days. It reloads a replaced
// certificate while running, and the metric shows the new expiry time.
func TestCertificatesAreWatched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "certs")
		for _, args := range [][]string{{"init"}, {"issue", "node", "--host", "localhost", "--days", "20"}} {
			if got := clitest.RunCommand(cert.Command, append(args, "--dir", dir)...); strings.Contains(got, "stderr") {
				t.Fatal(got)
			}
		}
		cfg, _, err := config.Load([]config.Property{
			{Name: "listeners", Value: "CLIENTS://localhost:0"}, {Name: "listener.security.protocol.map", Value: "CLIENTS:SSL,CONTROLLER:PLAINTEXT"}, {Name: "inter.broker.listener.name", Value: "CLIENTS"},
			{Name: "ssl.keystore.location", Value: filepath.Join(dir, "node.pem")}, {Name: "ssl.truststore.location", Value: filepath.Join(dir, "ca.pem")},
		})
		if err != nil {
			t.Fatal(err)
		}
		certificates, err := loadCertificates(cfg)
		if err != nil {
			t.Fatal(err)
		}
		metrics := prometheus.NewRegistry()
		metrics.MustRegister(certificates.metrics()...)
		days := func() float64 {
			all, err := metrics.Gather()
			if err != nil || len(all) != 1 || all[0].GetName() != "moldau_certificate_not_after_seconds" {
				t.Fatalf("metrics %v, %v", all, err)
			}
			return time.Until(time.Unix(int64(all[0].Metric[0].GetGauge().GetValue()), 0)).Hours() / 24
		}
		var log bytes.Buffer
		ctx, cancel := context.WithCancel(t.Context())
		go certificates.watch(ctx, slowClock{sysclock.New()}, slog.New(slog.NewTextHandler(&log, nil)))
		logged := func(days int) string {
			time.Sleep(time.Duration(days)*24*time.Hour + time.Hour) // synctest's fake clock advances instantly
			synctest.Wait()
			defer log.Reset()
			return log.String()
		}
		if got := logged(2); strings.Count(got, "a certificate expires in ") != 3 || !strings.Contains(got, "expires in 18 days") {
			t.Errorf("log after two days:\n%s", got)
		}
		if left := days(); left < 17 || left > 19 {
			t.Errorf("the metric reports expiry in %v days", left)
		}
		before, _ := certificates.security().ServerTLS("CLIENTS")
		if got := clitest.RunCommand(cert.Command, "--dir", dir, "renew", "node", "--days", "100"); strings.Contains(got, "stderr") {
			t.Fatal(got)
		}
		if got := logged(1); strings.Count(got, "\n") != 1 || !strings.Contains(got, "certificates reloaded") {
			t.Errorf("log after the renewal:\n%s", got)
		}
		if after, _ := certificates.security().ServerTLS("CLIENTS"); after == before || fmt.Sprint(after.Certificates[0].Leaf.DNSNames) != "[localhost]" {
			t.Error("the listener presents the old certificate, or a certificate with another name")
		}
		if left := days(); left < 98 || left > 100 {
			t.Errorf("after the renewal, the metric reports expiry in %v days", left)
		}
		cancel()
	})
}

// slowClock sleeps sixty times longer than requested. Reading the files every ten seconds for three
// days would dominate the run time of these tests.
type slowClock struct{ clock.Clock }

func (c slowClock) Sleep(d time.Duration, stop <-chan struct{}) bool {
	return c.Clock.Sleep(60*d, stop)
}
