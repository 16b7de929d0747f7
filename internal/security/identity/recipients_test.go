package identity_test

import (
	"errors"
	"net/http"
	"testing"

	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/security/identity"
	"github.com/moldau/moldau/internal/security/identity/azureid"
	"github.com/moldau/moldau/internal/security/identity/googleid"
)

// noNetwork is a transport that sends nothing.
type noNetwork struct{}

func (noNetwork) RoundTrip(*http.Request) (*http.Response, error) { return nil, errors.ErrUnsupported }

// TestRecipients only compares names. It fetches no token and sends no request.
func TestRecipients(t *testing.T) {
	sources := map[string]*identity.Tokens{
		"azure":    azureid.Default(t.Context(), azureid.ScopeStorage),
		"storage":  googleid.Default(t.Context(), googleid.ScopeStorage),
		"bigquery": googleid.Default(t.Context(), googleid.ScopeBigQuery),
		"unbound":  identity.NewSource[string](t.Context(), "test", nil),
	}
	for address, permitted := range map[string]string{
		"https://a.blob.core.windows.net":                     "azure",
		"https://a.z1.blob.storage.azure.net":                 "azure",
		"https://storage.googleapis.com":                      "storage",
		"https://storage.us-east1.rep.googleapis.com":         "storage",
		"https://bigquery.googleapis.com":                     "bigquery",
		"https://bigquerystorage.us-east1.rep.googleapis.com": "bigquery",
		"http://bigquery.googleapis.com":                      "",
		"https://a.blob.core.windows.net.test":                "",
		"https://ablob.core.windows.net":                      "",
		"https://[::1%25.blob.core.windows.net]":              "",
		"https://storage.googleapis.com.test":                 "",
		"https://bigquery.storage.googleapis.com":             "",
		"http://127.0.0.1:1":                                  "",
	} {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address, nil)
		if err != nil {
			t.Fatal(err)
		}
		for name, source := range sources {
			_, err := source.Recipients(false).Guard(noNetwork{}).RoundTrip(req)
			if errors.Is(err, httpclient.ErrRecipient) == (name == permitted) {
				t.Errorf("the token for %s and %s: %v", name, address, err)
			}
		}
	}
}
