package services

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/service"
)

// A service whose file selects a security protocol is directed to a listener with that protocol.
func TestListenerOfAService(t *testing.T) {
	cfg := config.Default()
	cfg.Authorize, cfg.Advertised = true, nil
	cfg.Listeners = []config.Listener{
		{Name: "SSL", Port: 9093, Protocol: "SSL"}, {Name: "SASL_SSL", Port: 9094, Protocol: "SASL_SSL"}, {Name: "PLAINTEXT", Port: 9092, Protocol: "PLAINTEXT"},
	}
	login := &Login{Config: cfg, Bound: map[string]string{"SSL": "a:9093", "SASL_SSL": "a:9094", "PLAINTEXT": "a:9092"}}
	file := filepath.Join(t.TempDir(), "service.properties")
	for text, want := range map[string]string{
		"security.protocol=SSL": "a:9093", "kafkastore.security.protocol=ssl\nsecurity.protocol=PLAINTEXT": "a:9093",
		"security.protocol=SASL_SSL": "a:9094", "security.protocol=PLAINTEXT": "a:9092", "security.protocol=SASL_PLAINTEXT": "a:9093",
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		broker, given, err := login.Prepare(&service.Definition{Name: "registry", Prefix: "kafkastore."}, file)
		if broker != want || len(given) > 0 || err != nil {
			t.Errorf("%s: got %s, %v, %v, want %s", text, broker, given, err, want)
		}
	}
}
