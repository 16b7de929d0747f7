package googleid

import (
	"cmp"
	"context"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/httpclient/oauthtoken"
	"github.com/moldau/moldau/internal/security/identity"
)

// The scopes of tokens.
const (
	ScopeStorage  = "https://www.googleapis.com/auth/devstorage.read_write"
	ScopeBigQuery = "https://www.googleapis.com/auth/bigquery"
	ScopeKMS      = "https://www.googleapis.com/auth/cloudkms"
	scopeAll      = "https://www.googleapis.com/auth/cloud-platform"
)

const (
	provider identity.Provider = "Google Cloud"

	fileVariable  = "GOOGLE_APPLICATION_CREDENTIALS"
	missingRemedy = "give the host or pod a service account, or set " + fileVariable + " to a credential file"
	// assumedLifetime applies to a token without an expiry.
	assumedLifetime = 5 * time.Minute
)

// Default returns the tokens of the Application Default Credentials. It selects their origin from the
// current environment, and reads a file again for each token.
func Default(ctx context.Context, scope string) *identity.Tokens {
	path := cmp.Or(os.Getenv(fileVariable), gcloudFile())
	if path == "" {
		return identity.NewSource(ctx, provider, findMetadataServer().fetch).For(hostsOf(scope))
	}
	return identity.NewSource(ctx, provider, func(ctx context.Context) (string, time.Time, error) {
		text, err := identity.ReadFile(path)
		if err != nil {
			return "", time.Time{}, provider.Invalid("cannot read the file: "+err.Error(), "set "+fileVariable+" to the path of a readable file")
		}
		d, err := parse(text)
		if err != nil {
			return "", time.Time{}, err
		}
		return d.fetch(ctx, scope)
	}).For(hostsOf(scope))
}

// hostsOf returns a function that matches the global and the regional endpoints of a scope's services.
func hostsOf(scope string) func(host string) bool {
	services := map[string][]string{ScopeStorage: {"storage"}, ScopeBigQuery: {"bigquery", "bigquerystorage"}, ScopeKMS: {"cloudkms"}}[scope]
	return func(host string) bool {
		service, domain, _ := strings.Cut(host, ".")
		return slices.Contains(services, service) && (domain == "googleapis.com" || strings.HasSuffix(domain, ".rep.googleapis.com"))
	}
}

// gcloudFile returns the file that "gcloud auth application-default login" has written, or "".
func gcloudFile() string {
	home, _ := os.UserHomeDir() // a container may have none
	dir := cmp.Or(os.Getenv("CLOUDSDK_CONFIG"), filepath.Join("/", home, ".config", "gcloud"))
	path := filepath.Join(dir, "application_default_credentials.json")
	if _, err := os.Stat(path); err != nil {
		return ""
	}
	return path
}

// metadataServer issues the tokens of the host's or the pod's service account.
type metadataServer struct {
	host     string // empty if the server must not be contacted
	expected bool   // the server is known to exist
}

func findMetadataServer() *metadataServer {
	if host := os.Getenv("GCE_METADATA_HOST"); host != "" {
		return &metadataServer{host: host, expected: true}
	}
	if strings.EqualFold(os.Getenv("NO_GCE_CHECK"), "true") {
		return &metadataServer{}
	}
	return &metadataServer{host: "169.254.169.254", expected: identity.FirmwareHas("product_name", "Google")}
}

func (m *metadataServer) fetch(ctx context.Context) (string, time.Time, error) {
	if m.host == "" {
		return "", time.Time{}, provider.Missing(missingRemedy)
	}
	if !m.expected {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, identity.ProbeTimeout)
		defer cancel()
	}
	x := identity.NewExchange(provider)
	x.Begin(httpclient.DirectContext(ctx))
	request := oauthtoken.Request{
		URL:    "http://" + m.host + "/computeMetadata/v1/instance/service-accounts/default/token",
		Header: http.Header{"Metadata-Flavor": {"Google"}},
	}
	grant, err := request.Do(ctx, x.Client())
	switch {
	case err == nil:
		m.expected = true
		return grant.Token, time.Now().Add(cmp.Or(grant.Lifetime, assumedLifetime)), nil
	case x.Status() == http.StatusNotFound, !m.expected && !httpclient.TemporaryStatus(x.Status()):
		return "", time.Time{}, provider.Missing(missingRemedy)
	}
	return "", time.Time{}, x.Explain(err, "check the service account of the host, or the pod's Workload Identity binding")
}
