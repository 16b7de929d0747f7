package masterkey

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"github.com/moldau/moldau/internal/security/identity/googleid"
)

// googleKMS is a symmetric key in Google Cloud KMS. Each version of the key has its own id.
type googleKMS struct {
	api bearerAPI
	key string // the resource name
}

func openGoogleKMS(u *url.URL) (provider, error) {
	key := strings.Trim(u.Host+u.Path, "/")
	if !regexp.MustCompile(`^projects/[\w.:-]+/locations/[\w-]+/keyRings/[\w-]+/cryptoKeys/[\w-]+$`).MatchString(key) {
		return nil, errors.New("a gcpkms URL must have the form gcpkms://projects/PROJECT/locations/LOCATION/keyRings/RING/cryptoKeys/KEY")
	}
	endpoint, err := endpointOf(u, "https://cloudkms.googleapis.com")
	return &googleKMS{key: key, api: bearerAPI{
		name: "Cloud KMS", endpoint: endpoint, scope: googleid.ScopeKMS, tokens: googleid.Default,
		remedies: map[int]string{
			http.StatusBadRequest:   "use a key with the purpose ENCRYPT_DECRYPT, and enable or restore the version that protects the data",
			http.StatusUnauthorized: "check that the service account is enabled",
			http.StatusForbidden:    "grant roles/cloudkms.cryptoKeyEncrypterDecrypter on the key, and give a virtual machine the scope cloud-platform",
			http.StatusNotFound:     "check the key's name",
		},
	}}, err
}

const googleVersions = "/cryptoKeyVersions/"

func (k *googleKMS) idPrefix() string { return "gcpkms:" + k.key + googleVersions }

func (k *googleKMS) owns(id string) bool { return strings.HasPrefix(id, k.idPrefix()) }

// googleData is the body of a request or a response. It omits the optional checksums, because the node
// unwraps a new key before it uses it.
type googleData struct {
	Name       string `json:"name,omitempty"`
	Plaintext  []byte `json:"plaintext,omitempty"`
	Ciphertext []byte `json:"ciphertext,omitempty"`
	Context    []byte `json:"additionalAuthenticatedData,omitempty"`
}

func (k *googleKMS) Wrap(ctx context.Context, key []byte) ([]byte, string, error) {
	var out googleData
	err := k.api.call(ctx, "v1/"+k.key+":encrypt", googleData{Plaintext: key, Context: []byte(purpose)}, &out)
	_, version, _ := strings.Cut(out.Name, googleVersions)
	if err == nil && version == "" {
		err = k.api.foreign()
	}
	return out.Ciphertext, k.idPrefix() + version, err
}

func (k *googleKMS) Unwrap(ctx context.Context, wrapped []byte, _ string) ([]byte, error) {
	var out googleData
	err := k.api.call(ctx, "v1/"+k.key+":decrypt", googleData{Ciphertext: wrapped, Context: []byte(purpose)}, &out)
	if err == nil && len(out.Plaintext) == 0 {
		err = k.api.foreign()
	}
	return out.Plaintext, err
}
