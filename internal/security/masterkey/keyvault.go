package masterkey

import (
	"context"
	"encoding/base64"
	"errors"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strings"

	"github.com/moldau/moldau/internal/security/identity/azureid"
)

// keyVault is an RSA key in Azure Key Vault or Managed HSM. Each version of the key has its own id.
type keyVault struct {
	api  bearerAPI
	name string
}

func openKeyVault(u *url.URL) (provider, error) {
	_, domain, _ := strings.Cut(strings.ToLower(u.Hostname()), ".") // identifies the cloud and the service
	if domain == "" || !regexp.MustCompile(`^/keys/[\w-]+/?$`).MatchString(u.Path) {
		return nil, errors.New("an azurekeyvault URL must have the form azurekeyvault://NAME.vault.azure.net/keys/KEY, without a version")
	}
	endpoint, err := endpointOf(u, "https://"+u.Host)
	return &keyVault{name: strings.ToLower(path.Base(u.Path)), api: bearerAPI{
		name: "Key Vault", endpoint: endpoint, scope: "https://" + domain + "/.default", tokens: azureid.Default,
		remedies: map[int]string{
			http.StatusBadRequest:   "use an RSA key that permits wrapKey and unwrapKey",
			http.StatusUnauthorized: "use an identity in the vault's tenant",
			http.StatusForbidden:    "grant the role Key Vault Crypto Service Encryption User, enable the key, and check the vault's firewall",
			http.StatusNotFound:     "check the key's name, and recover the key if it was deleted",
		},
	}}, err
}

// idPrefix omits the vault, because a key can be restored into another vault.
func (k *keyVault) idPrefix() string { return "azurekeyvault:" + k.name + "/" }

func (k *keyVault) owns(id string) bool { return strings.HasPrefix(id, k.idPrefix()) }

func (k *keyVault) Wrap(ctx context.Context, key []byte) ([]byte, string, error) {
	return k.call(ctx, "wrapkey", key) // uses the current version
}

func (k *keyVault) Unwrap(ctx context.Context, wrapped []byte, id string) ([]byte, error) {
	key, _, err := k.call(ctx, url.PathEscape(strings.TrimPrefix(id, k.idPrefix()))+"/unwrapkey", wrapped)
	return key, err
}

func (k *keyVault) call(ctx context.Context, route string, value []byte) (result []byte, id string, err error) {
	in := map[string]string{"alg": "RSA-OAEP-256", "value": base64.RawURLEncoding.EncodeToString(value)}
	var out struct{ KID, Value string }
	if err := k.api.call(ctx, "keys/"+k.name+"/"+route+"?api-version=7.4", in, &out); err != nil {
		return nil, "", err
	}
	result, err = base64.RawURLEncoding.DecodeString(strings.TrimRight(out.Value, "="))
	if err != nil || len(result) == 0 || out.KID == "" {
		return nil, "", k.api.foreign()
	}
	return result, k.idPrefix() + path.Base(out.KID), nil
}
