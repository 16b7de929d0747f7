package masterkey

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

func clearVaultEnv(t *testing.T) {
	for _, name := range []string{"TOKEN", "NAMESPACE", "CACERT", "CACERT_BYTES", "CAPATH", "CLIENT_CERT", "CLIENT_KEY", "TLS_SERVER_NAME"} {
		t.Setenv("VAULT_"+name, "")
		t.Setenv("BAO_"+name, "")
	}
}

// vault is a Vault or OpenBao server in development mode.
type vault struct {
	t       *testing.T
	address string
	stop    func()
}

func startVault(t *testing.T) *vault {
	peer.Heavy(t)
	var program string
	for _, name := range []string{"/usr/local/lib/vault/bin/vault", "vault", "bao"} {
		if path, err := exec.LookPath(name); err == nil {
			program = path
		}
	}
	if program == "" {
		peer.Skip(t, "vault", "not installed")
	}
	v := &vault{t: t, address: ports.Address(t)}
	cmd := exec.Command(program, "server", "-dev", "-dev-no-store-token", "-dev-root-token-id=root", "-dev-listen-address="+v.address, "-config="+write(t, "disable_clustering = true\n"))
	cmd.Env = []string{"HOME=" + t.TempDir(), "PATH=" + os.Getenv("PATH")}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	v.stop = func() {
		cmd.Process.Kill()
		cmd.Wait()
	}
	t.Cleanup(v.stop)
	wait.For(t, 2*time.Minute, func() error {
		_, err := v.try("sys/mounts/keys/transit", `{"type":"transit"}`)
		return err
	})
	return v
}

func (v *vault) try(route, body string) (token string, err error) {
	req, _ := http.NewRequest(http.MethodPost, "http://"+v.address+"/v1/"+route, strings.NewReader(body))
	req.Header.Set("X-Vault-Token", "root")
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	if resp.StatusCode >= 300 {
		return "", fmt.Errorf("%s: %s: %s", route, resp.Status, text)
	}
	var out struct {
		Auth struct {
			Token string `json:"client_token"`
		}
	}
	json.Unmarshal(text, &out)
	return out.Auth.Token, nil
}

func (v *vault) post(route, body string) (token string) {
	v.t.Helper()
	token, err := v.try(route, body)
	if err != nil {
		v.t.Fatal(err)
	}
	return token
}

func TestRealVault(t *testing.T) {
	clearVaultEnv(t)
	v := startVault(t)
	v.post("keys/transit/keys/moldau", `{}`)
	v.post("sys/policies/acl/moldau", `{"policy":"path \"keys/transit/encrypt/*\" { capabilities = [\"update\"] }\npath \"keys/transit/decrypt/*\" { capabilities = [\"update\"] }"}`)
	token := v.post("auth/token/create", `{"policies":["moldau"]}`)
	tokenFile := write(t, token+"\n")
	url := func(key string) string { return "vault+http://" + v.address + "/" + key + "?token-file=" + tokenFile }
	k := mustOpen(t, url("keys/transit/moldau"))

	first, firstID := mustWrap(t, k)
	v.post("keys/transit/keys/moldau/rotate", `{}`)
	second, secondID := mustWrap(t, k)
	if firstID != "vault:keys/transit/moldau:v1" || secondID != "vault:keys/transit/moldau:v2" {
		t.Errorf("ids %s and %s", firstID, secondID)
	}
	mustUnwrap(t, k, first, firstID)
	v.post("keys/transit/keys/moldau/config", `{"min_decryption_version":2,"min_encryption_version":2}`)
	v.post("keys/transit/keys/moldau/trim", `{"min_available_version":2}`)
	_, err := k.Unwrap(t.Context(), first, firstID)
	requireError(t, err, "too old", false)

	_, _, err = mustOpen(t, url("keys/transit/typo")).Wrap(t.Context(), ringKey())
	requireError(t, err, "check that the key exists", false)
	_, _, err = mustOpen(t, strings.Replace(url("keys/transit/moldau"), "+http", "", 1)).Wrap(t.Context(), ringKey())
	requireError(t, err, "does not use TLS", false)

	v.post("auth/token/revoke", `{"token":"`+token+`"}`)
	_, err = k.Unwrap(t.Context(), second, secondID)
	requireError(t, err, "the token has not expired", false)
	if err := os.WriteFile(tokenFile, []byte("root"), 0o600); err != nil {
		t.Fatal(err)
	}
	mustUnwrap(t, k, second, secondID)
	_, _, err = mustOpen(t, url("nothing/moldau")).Wrap(t.Context(), ringKey())
	requireError(t, err, "enable the transit engine at nothing", false)

	v.post("sys/seal", "")
	_, err = k.Unwrap(t.Context(), second, secondID)
	requireError(t, err, "sealed", true)
	v.stop()
	_, err = k.Unwrap(t.Context(), second, secondID)
	requireError(t, err, "refused", true)
}

func TestTransitVerifiesTheServer(t *testing.T) {
	clearVaultEnv(t)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/transit/encrypt/moldau" && r.Header.Get("X-Vault-Token") == "token" && r.Header.Get("X-Vault-Namespace") == "team" {
			io.WriteString(w, `{"data":{"ciphertext":"vault:v7:AAAA"}}`)
		}
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	url := strings.Replace(server.URL, "https", "vault", 1) + "/transit/moldau?namespace=team"
	t.Setenv("BAO_TOKEN", "not a token")
	_, _, err := mustOpen(t, url).Wrap(t.Context(), ringKey())
	requireError(t, err, "set VAULT_TOKEN", false)
	t.Setenv("BAO_TOKEN", "token")
	_, _, err = mustOpen(t, url).Wrap(t.Context(), ringKey())
	requireError(t, err, "add ca-file=PATH", false)
	ca := write(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	if _, id := mustWrap(t, mustOpen(t, url+"&ca-file="+ca)); id != "vault:transit/moldau:v7" {
		t.Errorf("id %s", id)
	}
}
