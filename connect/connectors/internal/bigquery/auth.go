package bigquery

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/httpclient/oauthtoken"
)

const (
	scope = "https://www.googleapis.com/auth/bigquery"
	// keyFileBytesMax limits how much of a file is read as a key.
	keyFileBytesMax = 1 << 20
)

// credentials returns the function that obtains access tokens.
func credentials(c *sdk.Config, client *hosted.Client, now func() time.Time) (oauthtoken.Fetch, error) {
	key, source := strings.TrimSpace(strings.TrimPrefix(c.Text("keyfile"), "\ufeff")), c.Lower("keySource")
	switch {
	case source == "application_default":
		if key = os.Getenv("GOOGLE_APPLICATION_CREDENTIALS"); key == "" {
			return hostCredentials(client), nil
		}
	case key == "":
		return nil, errors.New("set keyfile to the key of a service account, or set keySource=APPLICATION_DEFAULT")
	case source == "json":
		return serviceAccount(key, client, now)
	case strings.HasPrefix(key, "{"):
		return nil, errors.New("keyfile holds JSON instead of a path: set keySource=JSON")
	}
	text, err := readKeyFile(key)
	if e, ok := errors.AsType[*fs.PathError](err); ok { // the path may be a misplaced secret
		return nil, fmt.Errorf("cannot read the key file: %w", e.Err)
	}
	return serviceAccount(text, client, now)
}

func readKeyFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, keyFileBytesMax))
	return strings.TrimPrefix(string(text), "\ufeff"), err
}

// hostCredentials obtains tokens from the metadata server of Compute Engine or Kubernetes Engine.
func hostCredentials(client *hosted.Client) oauthtoken.Fetch {
	host := cmp.Or(os.Getenv("GCE_METADATA_HOST"), "metadata.google.internal")
	fetch := client.Fetch(oauthtoken.Request{
		URL:    "http://" + host + "/computeMetadata/v1/instance/service-accounts/default/token",
		Header: http.Header{"Metadata-Flavor": {"Google"}},
	})
	return func(ctx context.Context) (string, time.Duration, error) { return fetch(httpclient.DirectContext(ctx)) }
}

// serviceAccount obtains tokens with the JSON key of a service account.
func serviceAccount(text string, client *hosted.Client, now func() time.Time) (oauthtoken.Fetch, error) {
	var account struct {
		Type       string `json:"type"`
		Email      string `json:"client_email"`
		PrivateKey string `json:"private_key"`
		TokenURI   string `json:"token_uri"`
	}
	if json.Unmarshal([]byte(text), &account) != nil {
		return nil, errors.New("the key is not valid JSON: download a JSON key for the service account")
	}
	if account.Type != "service_account" {
		return nil, fmt.Errorf("credentials of type %.40q are not supported: use the key of a service account", account.Type)
	}
	endpoint := cmp.Or(account.TokenURI, "https://oauth2.googleapis.com/token")
	if err := hosted.CheckURL(endpoint); err != nil {
		return nil, fmt.Errorf("token_uri in the key %w", err)
	}
	key, err := hosted.ParseRSAKey(account.PrivateKey, "")
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) (string, time.Duration, error) {
		issued := now()
		assertion, err := hosted.SignJWT(key, map[string]any{"iss": account.Email, "scope": scope, "aud": endpoint, "iat": issued.Unix(), "exp": issued.Add(time.Hour).Unix()})
		if err != nil {
			return "", 0, err
		}
		form := url.Values{"grant_type": {"urn:ietf:params:oauth:grant-type:jwt-bearer"}, "assertion": {assertion}}
		grant, err := client.Grant(ctx, oauthtoken.Request{URL: endpoint, Form: form})
		return grant.Token, grant.Lifetime, err
	}, nil
}
