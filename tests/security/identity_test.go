package security

import (
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/fakes"
	"github.com/moldau/moldau/internal/testkit/fakes/fakeidentity"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// startVault starts a development server with an audit log, and returns a terminal of its administrator.
func startVault(t *testing.T, files *fakeidentity.Server) (admin terminal, address string) {
	program, err := exec.LookPath("/usr/local/lib/vault/bin/vault")
	if err != nil {
		program = peer.Program(t, "vault")
	}
	address = ports.Address(t)
	admin = newTerminal(t, append(files.Env(), "VAULT_ADDR=http://"+address, "VAULT_TOKEN=root", "HOME="+t.TempDir())...)
	if err := os.Symlink(program, filepath.Join(admin.dir, "vault")); err != nil {
		t.Fatal(err)
	}
	server := exec.Command(program, "server", "-dev", "-dev-no-store-token", "-dev-root-token-id=root", "-dev-listen-address="+address,
		"-config="+files.Write("vault.hcl", "disable_clustering = true\n"))
	server.Env = admin.env
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		server.Process.Kill()
		server.Wait()
	})
	wait.For(t, 2*time.Minute, func() error {
		out, err := admin.try("vault audit enable file file_path=" + filepath.Join(admin.dir, "audit.log"))
		return wait.Expect(err == nil, "%s", out)
	})
	return admin, address
}

// TestVaultLogins follows docs/how-to/identity.md with short TTLs. A fake reviews the pod's token.
func TestVaultLogins(t *testing.T) {
	peer.Heavy(t)
	t.Parallel()
	files := fakeidentity.Start(t)
	admin, address := startVault(t, files)
	var unbound atomic.Bool
	kubernetes := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		user := fakes.Object{"username": "system:serviceaccount:kafka:moldau", "uid": "1"}
		fakes.Respond(w, http.StatusCreated, fakes.Object{"status": fakes.Object{"authenticated": !unbound.Load(), "user": user}})
	}))
	defer kubernetes.Close()
	ca := files.Write("ca.crt", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: kubernetes.Certificate().Raw})))
	encode := base64.RawURLEncoding.EncodeToString
	claims := fmt.Appendf(nil, `{"iat":1,"exp":%d,"kubernetes.io":{"namespace":"kafka","serviceaccount":{"name":"moldau","uid":"1"}}}`, time.Now().Add(time.Hour).Unix())
	jwt := encode([]byte(`{"alg":"RS256"}`)) + "." + encode(claims) + ".AAAA"
	blocks := pageBlocks(t, "identity.md", 5,
		"vault://vault.example.com:8200", "vault+http://"+address, "https://kubernetes.default.svc", kubernetes.URL, "ca.crt", ca, "/etc/moldau", admin.dir,
		"&role=moldau", "&role=moldau&jwt-file="+files.Write("jwt", jwt), "token_ttl=1h", "token_ttl=6s token_max_ttl=12s", "720h", "48h")
	admin.run(blocks[0] + blocks[1] + blocks[3])
	options := func(property string) node.Options {
		return node.Options{Data: t.TempDir(), Flags: node.SetFlags(strings.TrimSpace(property)), Env: files.Env()}
	}
	awaitDoctor := func(n *node.Node, want string) {
		t.Helper()
		wait.Contains(t, 2*time.Minute, want, func() string {
			out, _ := admin.try("moldau doctor -b " + n.Kafka) // a finding sets the exit status
			return out
		})
	}
	pod, host := node.Start(t, options(blocks[2])), node.Start(t, options(blocks[4]))

	for _, method := range []string{"kubernetes", "approle"} {
		wait.For(t, 2*time.Minute, func() error {
			log, err := os.ReadFile(filepath.Join(admin.dir, "audit.log"))
			renewals, logins := 0, 0
			for line := range strings.Lines(string(log)) {
				if strings.Contains(line, `"type":"response"`) && strings.Contains(line, `"display_name":"`+method) && !strings.Contains(line, `"error"`) {
					renewals += strings.Count(line, `"path":"auth/token/renew-self"`)
					logins += strings.Count(line, `"path":"auth/`+method+`/login"`)
				}
			}
			return wait.Expect(renewals >= 2 && logins >= 2, "%s: %d renewals and %d logins (%v)", method, renewals, logins, err)
		})
	}
	admin.run("moldau keys rotate -b " + pod.Kafka + "; moldau keys rotate -b " + host.Kafka)
	awaitDoctor(host, "expires in 47h")
	awaitDoctor(pod, "No issues found")

	unbound.Store(true)
	rejected := node.Launch(t, options(blocks[2]))
	wait.Contains(t, 2*time.Minute, "bound to the pod's service account", rejected.Log)
	metrics := sharedNode{t: t, Node: pod}
	metrics.awaitMetric(`moldau_credential_failing{owner="master-key"} 1`)
	unbound.Store(false)
	if err := rejected.AwaitReady(); err != nil || strings.Contains(rejected.Log(), jwt) {
		t.Errorf("a node whose login was rejected: %v\n%s", err, rejected.Log())
	}
	wait.Contains(t, 2*time.Minute, "a credential works again", pod.Log)
	awaitDoctor(pod, "No issues found")
}
