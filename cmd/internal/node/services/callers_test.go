package services

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/service"
)

// A service must not lend the node's certificate to unauthenticated callers by default.
func TestNodeCertificateRequiresAuthentication(t *testing.T) {
	def, keys := &service.Definition{Name: "console"}, []properties.Property{{Name: "ssl.keystore.location", Value: "node.pem"}}
	file := filepath.Join(t.TempDir(), "console.properties")
	if err := os.WriteFile(file, []byte("authentication.method=NONE\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if checkCallers(def, "", keys, true) == nil {
		t.Error("the service would start")
	}
	extension := properties.Property{Name: "rest.extension.classes", Value: service.BasicExtension}
	if checkCallers(def, "", keys, true, extension, properties.Property{Name: extension.Name}) == nil {
		t.Error("an empty variable counts as authentication")
	}
	if err := checkCallers(def, "", keys, true, extension); err != nil {
		t.Error(err)
	}
	for _, err := range []error{checkCallers(def, file, keys, true), checkCallers(def, "", keys, false), checkCallers(def, "", nil, true)} {
		if err != nil {
			t.Error(err)
		}
	}
}
