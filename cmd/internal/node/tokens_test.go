package node

import (
	"crypto/ed25519"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/moldau/moldau/broker/config"
)

// Kafka's OAUTHBEARER properties are accepted, and each of them takes effect.
func TestOAuthProperties(t *testing.T) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	keys, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: key.Public()}}})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "keys.json")
	if err := os.WriteFile(file, keys, 0o600); err != nil {
		t.Fatal(err)
	}
	const of, java = "listener.name.clients.oauthbearer.", "org.apache.kafka.common.security.oauthbearer."
	cfg, report, err := config.Load([]config.Property{
		{Name: "listeners", Value: "CLIENTS://localhost:0"}, {Name: "inter.broker.listener.name", Value: "CLIENTS"},
		{Name: "listener.security.protocol.map", Value: "CLIENTS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"},
		{Name: "sasl.enabled.mechanisms", Value: "OAUTHBEARER"},
		{Name: "sasl.oauthbearer.expected.issuer", Value: "idp"}, {Name: "sasl.oauthbearer.expected.audience", Value: "mail"},
		{Name: of + "sasl.jaas.config", Value: java + "OAuthBearerLoginModule required;"},
		{Name: of + "sasl.server.callback.handler.class", Value: java + "OAuthBearerValidatorCallbackHandler"},
		{Name: of + "sasl.oauthbearer.jwks.endpoint.url", Value: "file:" + filepath.ToSlash(file)},
		{Name: of + "sasl.oauthbearer.expected.audience", Value: "kafka"},
		{Name: of + "sasl.oauthbearer.sub.claim.name", Value: "name"},
		{Name: of + "sasl.oauthbearer.scope.claim.name", Value: "scp"},
		{Name: "listener.name.clients.moldau.sasl.oauthbearer.required.scopes", Value: "stream"},
	})
	if err != nil || len(report.Ignored) > 0 {
		t.Fatal(err, report.Ignored)
	}
	check, err := tokenCheckers(cfg)
	if err != nil {
		t.Fatal(err)
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: key}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ audience, scope, wantErr string }{{"kafka", "stream", ""}, {"mail", "stream", "audience"}, {"kafka", "other", "is missing the scope stream"}} {
		token, err := jwt.Signed(signer).Claims(map[string]any{
			"iss": "idp", "aud": c.audience, "scp": c.scope, "sub": "4711", "name": "alice", "exp": time.Now().Add(time.Hour).Unix(),
		}).Serialize()
		if err != nil {
			t.Fatal(err)
		}
		user, _, _, err := check("CLIENTS", token)
		if c.wantErr == "" && user != "alice" || c.wantErr != "" && (err == nil || !strings.Contains(err.Error(), c.wantErr)) {
			t.Errorf("%+v: user %q, %v", c, user, err)
		}
	}
}
