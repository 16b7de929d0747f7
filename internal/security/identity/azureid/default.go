package azureid

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"

	"github.com/moldau/moldau/internal/codec/textfile"
	"github.com/moldau/moldau/internal/security/identity"
	"github.com/moldau/moldau/internal/security/pemfile"
)

// ScopeStorage is the scope of Blob Storage in all Azure clouds.
const ScopeStorage = "https://storage.azure.com/.default"

const (
	provider identity.Provider = "Azure"

	certificateVariable = "AZURE_CLIENT_CERTIFICATE_PATH"
	tokenFileVariable   = "AZURE_FEDERATED_TOKEN_FILE"
	// proxyVariable names the cluster's token proxy if AKS has an identity binding for the pod.
	proxyVariable = "AZURE_KUBERNETES_TOKEN_PROXY"
)

// Default returns the tokens of the identity that the current environment selects.
func Default(ctx context.Context, scope string) *identity.Tokens {
	const check = "check AZURE_TENANT_ID, AZURE_CLIENT_ID and "
	var fetch identity.Fetch[string]
	switch {
	case os.Getenv("AZURE_CLIENT_SECRET") != "":
		fetch = fromEntra(scope, principal, check+"AZURE_CLIENT_SECRET, which may have expired")
	case os.Getenv(certificateVariable) != "":
		fetch = fromEntra(scope, certificate, check+certificateVariable+", and that the application has the certificate")
	case os.Getenv(tokenFileVariable) != "":
		fetch = fromEntra(scope, workload, check+tokenFileVariable+", and that the identity has a federated credential for the pod's service account")
	default:
		fetch = newManaged(scope).fetch
	}
	tokens := identity.NewSource(ctx, provider, fetch)
	if scope == ScopeStorage {
		return tokens.For(IsBlobHost)
	}
	return tokens
}

// IsBlobHost reports whether a host belongs to the Blob service. The owner of an account does not
// see the tokens that its host receives.
func IsBlobHost(host string) bool {
	domains := []string{"core.windows.net", "storage.azure.net", "core.usgovcloudapi.net", "core.chinacloudapi.cn", "fabric.microsoft.com"}
	return slices.ContainsFunc(domains, func(domain string) bool { return strings.HasSuffix(host, ".blob."+domain) })
}

// constructor creates a credential of Entra ID. Instance discovery stays off, because it asks the public
// cloud about AZURE_AUTHORITY_HOST, which the operator has chosen.
type constructor func(context.Context, *identity.Exchange) (azcore.TokenCredential, error)

// fromEntra creates a credential for each token, so that the library reads its files again.
func fromEntra(scope string, create constructor, remedy string) identity.Fetch[string] {
	return func(ctx context.Context) (string, time.Time, error) {
		x := identity.NewExchange(provider)
		x.Begin(ctx)
		var token azcore.AccessToken
		credential, err := create(ctx, x)
		if err == nil {
			token, err = credential.GetToken(ctx, policy.TokenRequestOptions{Scopes: []string{scope}})
		}
		if err != nil {
			return "", time.Time{}, x.Explain(err, remedy)
		}
		return token.Token, token.ExpiresOn, nil
	}
}

// clientOptions disables the library's retries, because the callers retry.
func clientOptions(transport policy.Transporter) azcore.ClientOptions {
	return azcore.ClientOptions{Transport: transport, Retry: policy.RetryOptions{MaxRetries: -1}}
}

func principal(_ context.Context, x *identity.Exchange) (azcore.TokenCredential, error) {
	o := clientOptions(x.Client())
	return azidentity.NewEnvironmentCredential(&azidentity.EnvironmentCredentialOptions{ClientOptions: o, DisableInstanceDiscovery: true})
}

func certificate(ctx context.Context, x *identity.Exchange) (azcore.TokenCredential, error) {
	path := os.Getenv(certificateVariable)
	_, err := identity.ReadFile(path)                        // the errors below would quote the variable
	if err != nil && !errors.Is(err, textfile.ErrEncoding) { // PKCS #12 is binary
		return nil, fmt.Errorf("cannot read the certificate: %w", err)
	}
	data, err := pemfile.Read(os.ReadFile, path)
	if err != nil {
		return nil, err
	}
	chain, _, err := azidentity.ParseCertificates(data, []byte(os.Getenv("AZURE_CLIENT_CERTIFICATE_PASSWORD")))
	if err != nil {
		return nil, err
	}
	var expires time.Time
	for _, c := range chain {
		expires = identity.Earliest(expires, c.NotAfter)
	}
	identity.Report(ctx, certificateVariable, expires, nil)
	return principal(ctx, x)
}

func workload(_ context.Context, x *identity.Exchange) (azcore.TokenCredential, error) {
	if _, err := identity.ReadFile(os.Getenv(tokenFileVariable)); err != nil { // the library reads it only after a request
		return nil, fmt.Errorf("cannot read the token file: %w", err)
	}
	o := &azidentity.WorkloadIdentityCredentialOptions{ClientOptions: clientOptions(x.Client()), DisableInstanceDiscovery: true}
	if os.Getenv(proxyVariable) != "" {
		o.EnableAzureProxy = true
		o.PerRetryPolicies = []policy.Policy{observer{x}}
	}
	return azidentity.NewWorkloadIdentityCredential(o)
}

// observer lets an Exchange classify the failures of the token proxy, for which the library replaces the transport.
type observer struct{ exchange *identity.Exchange }

func (o observer) Do(r *policy.Request) (*http.Response, error) {
	return o.exchange.Observe(r.Raw(), func(*http.Request) (*http.Response, error) { return r.Next() })
}
