// Package kdctest runs MIT's Kerberos KDC on the loopback interface for tests. Its configuration
// disables DNS lookups and uses no file outside the test's directory.
package kdctest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// startTimeout is how long Start waits for the KDC to listen.
const startTimeout = time.Minute

// KDC is the running KDC of one realm.
type KDC struct {
	Realm, Address string
	// Config is the path of krb5.conf.
	Config string

	t   testing.TB
	dir string
}

// Start runs a KDC until the test ends. It skips the test if MIT Kerberos is not installed.
func Start(t testing.TB, realm string) *KDC {
	t.Helper()
	server := peer.Program(t, "krb5kdc")
	k := &KDC{Realm: realm, Address: ports.Address(t), t: t, dir: t.TempDir()}
	k.Config = k.Path("krb5.conf")
	k.Configure("")
	k.write("kdc.conf", fmt.Sprintf(`[kdcdefaults]
kdc_listen = ""
kdc_tcp_listen = %[1]s
[realms]
%[2]s = {
database_name = %[3]s/principal
key_stash_file = %[3]s/stash
acl_file = %[3]s/acl
supported_enctypes = aes256-cts-hmac-sha1-96:normal aes128-cts-hmac-sha1-96:normal
}
[logging]
default = FILE:%[3]s/kdc.log
`, k.Address, realm, k.dir))
	k.Run("kdb5_util", "create", "-s", "-r", realm, "-P", "master")
	cmd := exec.Command(server, "-n", "-r", realm)
	cmd.Env = append(os.Environ(), k.Env()...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have exited
		_ = cmd.Wait()         // it reports the signal
		if log, _ := os.ReadFile(k.Path("kdc.log")); t.Failed() {
			t.Logf("end of the KDC's log:\n%s", log[max(0, len(log)-2000):])
		}
	})
	// The KDC does not announce that it is ready, so it is polled.
	wait.For(t, startTimeout, func() error { return ports.Probe(k.Address) })
	return k
}

// Configure rewrites krb5.conf with additional text at its end.
func (k *KDC) Configure(more string) {
	k.write("krb5.conf", fmt.Sprintf(`[libdefaults]
default_realm = %[1]s
dns_lookup_kdc = false
dns_lookup_realm = false
dns_uri_lookup = false
dns_canonicalize_hostname = false
qualify_shortname = ""
rdns = false
udp_preference_limit = 1
[realms]
%[1]s = {
kdc = %[2]s
}
%[3]s
`, k.Realm, k.Address, more))
}

// Path returns the path of a file in the KDC's directory.
func (k *KDC) Path(name string) string { return filepath.Join(k.dir, name) }

func (k *KDC) write(name, text string) {
	if err := os.WriteFile(k.Path(name), []byte(text), 0o600); err != nil {
		k.t.Fatal(err)
	}
}

// Env returns the environment variables that direct Kerberos programs to this KDC.
func (k *KDC) Env() []string {
	return []string{"KRB5_CONFIG=" + k.Config, "KRB5_KDC_PROFILE=" + k.Path("kdc.conf"), "KRB5CCNAME=FILE:" + k.Path("ccache")}
}

// Run runs a Kerberos program, such as kinit, and returns its output.
func (k *KDC) Run(program string, args ...string) string {
	k.t.Helper()
	cmd := exec.Command(peer.Program(k.t, program), args...)
	cmd.Env = append(os.Environ(), k.Env()...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		k.t.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
	return string(out)
}

// Admin runs a kadmin command.
func (k *KDC) Admin(args ...string) {
	k.t.Helper()
	k.Run("kadmin.local", append([]string{"-r", k.Realm}, args...)...)
}

// Add creates a principal with options of addprinc, and returns the path of its keytab.
func (k *KDC) Add(name string, options ...string) (keytab string) {
	k.t.Helper()
	keytab = k.Path(strings.ReplaceAll(name, "/", "_") + ".keytab")
	k.Admin(append(append([]string{"addprinc", "-randkey"}, options...), name)...)
	k.Admin("ktadd", "-norandkey", "-k", keytab, name)
	return keytab
}

// JAAS returns the value of sasl.jaas.config for a principal and its keytab.
func (k *KDC) JAAS(name, keytab string) string {
	return fmt.Sprintf(`com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true keyTab="%s" principal="%s@%s";`, keytab, name, k.Realm)
}
