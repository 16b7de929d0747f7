package secure

import (
	"encoding/pem"
	"os"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/security/pemfile"
)

// testdata/encrypted.sh generates the files of these tests.
func fixture(t testing.TB, name string) []byte {
	b, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestEveryKeyEncryption(t *testing.T) {
	all := pemfile.Blocks(fixture(t, "encrypted.pem"))
	if len(all) != 19 {
		t.Fatalf("got %d blocks, want a certificate and 18 keys", len(all))
	}
	for i, key := range all[1:] {
		store := map[string][]byte{"k": append(pem.EncodeToMemory(key), pem.EncodeToMemory(all[0])...)}
		if _, err := files(map[string]string{"ssl.keystore.location": "k", "ssl.key.password": "key-word"}, store).Server(); err != nil {
			t.Errorf("key %d: %v", i, err)
		}
		_, err := files(map[string]string{"ssl.keystore.location": "k", "ssl.key.password": "wrong-word"}, store).Server()
		if err == nil || !strings.Contains(err.Error(), "ssl.key.password") {
			t.Errorf("key %d with a wrong password: %v", i, err)
		}
	}
}

// The stores have a password that is not ASCII. The JCEKS store also has secret keys.
func TestJavaKeystores(t *testing.T) {
	for _, name := range []string{"encrypted.jks", "encrypted.jceks"} {
		for _, c := range []struct{ store, key, failure string }{{"störe-word", "key-word", ""}, {"wrong", "key-word", "ssl.keystore.password"}, {"störe-word", "", "ssl.key.password"}} {
			set := map[string]string{"ssl.keystore.location": "k", "ssl.truststore.location": "k", "ssl.keystore.password": c.store, "ssl.key.password": c.key}
			_, err := files(set, map[string][]byte{"k": fixture(t, name)}).Server()
			if (err == nil) != (c.failure == "") || err != nil && !strings.Contains(err.Error(), c.failure) {
				t.Errorf("%s with %+v: %v", name, c, err)
			}
		}
	}
}

func TestPKCS12KeyWithItsOwnPassword(t *testing.T) {
	for _, c := range []struct{ store, key, failure string }{{"store-word", "key-word", ""}, {"wrong", "key-word", "ssl.keystore.password"}, {"store-word", "wrong", "ssl.key.password"}} {
		set := map[string]string{"ssl.keystore.location": "k", "ssl.keystore.password": c.store, "ssl.key.password": c.key}
		_, err := files(set, map[string][]byte{"k": fixture(t, "encrypted.p12")}).Server()
		if (err == nil) != (c.failure == "") || err != nil && !strings.Contains(err.Error(), c.failure) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func FuzzTruststore(f *testing.F) {
	f.Add(fixture(f, "encrypted.jks"))
	f.Add(fixture(f, "encrypted.jceks"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if pool, err := files(map[string]string{"ssl.truststore.location": "k"}, map[string][]byte{"k": b}).trusted(); pool == nil && err == nil {
			t.Error("a truststore fell back to the system's authorities")
		}
	})
}
