package azureid

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"github.com/AzureAD/microsoft-authentication-library-for-go/apps/managedidentity"

	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/security/identity"
)

const (
	missingRemedy = "give the host a managed identity or the pod a workload identity, or set AZURE_TENANT_ID, AZURE_CLIENT_ID and AZURE_CLIENT_SECRET"
	managedRemedy = "assign a managed identity to the host, and set AZURE_CLIENT_ID to select a user-assigned identity"
	// assetTag identifies a virtual machine of Azure.
	assetTag = "7783-7084-3265-9085-8269-3286-77"
)

// managed is the managed identity of the host. Outside Azure, it falls back to the login of the Azure CLI.
type managed struct {
	request    policy.TokenRequestOptions
	exchange   *identity.Exchange
	credential azcore.TokenCredential
	err        error  // why credential is unusable
	imds       bool   // the endpoint is the instance metadata service
	address    string // replaces the address of that service
	expected   bool   // the endpoint is known to exist
}

// newManaged creates the credential immediately, which fixes the kind of its endpoint.
func newManaged(scope string) *managed {
	m := &managed{request: policy.TokenRequestOptions{Scopes: []string{scope}}, exchange: identity.NewExchange(provider)}
	source, _ := managedidentity.GetSource() // the credential reports the same error
	m.imds = source == managedidentity.DefaultToIMDS
	if m.imds && os.Getenv("IDENTITY_ENDPOINT") != "" { // the library would ignore the endpoint
		m.err = errors.New("IDENTITY_ENDPOINT is set without IDENTITY_HEADER")
		return m
	}
	if m.imds {
		m.address = os.Getenv("AZURE_POD_IDENTITY_AUTHORITY_HOST")
	}
	m.expected = !m.imds || m.address != "" || identity.FirmwareHas("chassis_asset_tag", assetTag)
	options := &azidentity.ManagedIdentityCredentialOptions{ClientOptions: clientOptions(m)}
	if id := os.Getenv("AZURE_CLIENT_ID"); id != "" {
		options.ID = azidentity.ClientID(id)
	}
	m.credential, m.err = azidentity.NewManagedIdentityCredential(options)
	return m
}

// Do implements policy.Transporter.
func (m *managed) Do(r *http.Request) (*http.Response, error) {
	if m.address != "" {
		u, err := url.Parse(m.address)
		if err != nil || u.Host == "" {
			return nil, errors.New("AZURE_POD_IDENTITY_AUTHORITY_HOST is not a URL")
		}
		r = r.Clone(r.Context())
		r.URL.Scheme, r.URL.Host, r.Host = u.Scheme, u.Host, u.Host
	}
	return m.exchange.RoundTrip(r)
}

func (m *managed) fetch(ctx context.Context) (string, time.Time, error) {
	if m.err != nil {
		return "", time.Time{}, provider.Invalid(m.err.Error(), missingRemedy)
	}
	limited := httpclient.DirectContext(ctx)
	if !m.expected {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(limited, identity.ProbeTimeout)
		defer cancel()
	}
	m.exchange.Begin(limited)
	token, err := m.credential.GetToken(limited, m.request)
	switch status := m.exchange.Status(); {
	case err == nil:
		m.expected = true
		return token.Token, token.ExpiresOn, nil
	case !m.expected && !httpclient.TemporaryStatus(status):
		return m.fromCLI(ctx)
	case m.imds && (status == http.StatusNotFound || status == http.StatusGone): // the service is being updated
		return "", time.Time{}, provider.Outage(fmt.Sprintf("the metadata service returned status %d", status))
	case status == http.StatusNotFound:
		return "", time.Time{}, provider.Missing(missingRemedy)
	}
	return "", time.Time{}, m.exchange.Explain(err, managedRemedy)
}

func (m *managed) fromCLI(ctx context.Context) (string, time.Time, error) {
	if _, err := exec.LookPath("az"); err != nil {
		return "", time.Time{}, provider.Missing(missingRemedy)
	}
	var token azcore.AccessToken
	credential, err := azidentity.NewAzureCLICredential(nil)
	if err == nil {
		token, err = credential.GetToken(ctx, m.request)
	}
	if err != nil {
		return "", time.Time{}, provider.Invalid("'az account get-access-token' failed", "run 'az login', or "+missingRemedy)
	}
	return token.Token, token.ExpiresOn, nil
}
