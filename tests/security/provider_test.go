package security

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/tests/framework"
)

// oauthServer is the npm package and version of the OAuth provider.
const oauthServer = "oauth2-mock-server@9.4.0"

// startProvider runs a third-party OAuth provider until the test ends and returns its address. The
// provider is installed once into the repository's bin/peers directory.
func startProvider(t *testing.T) string {
	t.Helper()
	dir := framework.NPM(t, "oauth", oauthServer)
	cmd := exec.Command(peer.Program(t, "node"), filepath.Join("testdata", "provider.mjs"), dir+"/")
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	url, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatalf("the provider exited: %v", err)
	}
	return strings.TrimSpace(url)
}
