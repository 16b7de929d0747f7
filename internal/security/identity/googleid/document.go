package googleid

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strings"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"

	"github.com/moldau/moldau/internal/security/identity"
)

const (
	keyRemedy   = "download a JSON key for the service account"
	loginRemedy = "run 'gcloud auth application-default login' again"
)

// remedies has the supported types of documents, each with the remedy for its rejection.
var remedies = map[google.CredentialsType]string{
	google.ServiceAccount:                "check that the service account and its key are enabled, and check this host's clock",
	google.AuthorizedUser:                loginRemedy,
	google.ExternalAccountAuthorizedUser: loginRemedy,
	google.ExternalAccount:               "check the credential source, the audience and the conditions of the workload identity pool's provider",
	google.ImpersonatedServiceAccount:    "check the source credentials, and grant them the role Service Account Token Creator",
}

// document is a credential file.
type document struct {
	kind google.CredentialsType
	json []byte
	// selfSigned is set for a key of a sovereign cloud. Such a cloud has no token service for keys, and its
	// APIs accept a token that the key has signed.
	selfSigned bool
}

// key has the fields of a self-contained document. The library receives no other field of it.
type key struct {
	Type         google.CredentialsType `json:"type"`
	TokenURI     string                 `json:"token_uri"`
	Email        string                 `json:"client_email"`
	PrivateKey   string                 `json:"private_key"`
	PrivateKeyID string                 `json:"private_key_id"`
	ClientID     string                 `json:"client_id"`
	ClientSecret string                 `json:"client_secret"`
	RefreshToken string                 `json:"refresh_token"`
	Universe     string                 `json:"universe_domain"`
}

// selfContained reports whether the document can name no file, program or URL to read from.
func (d document) selfContained() bool {
	return d.kind == google.ServiceAccount || d.kind == google.AuthorizedUser
}

// Key returns the tokens of a document from a connector's configuration. Its author may have fewer
// permissions than the process, so the document must be self-contained.
func Key(ctx context.Context, scope, text string) (*identity.Tokens, error) {
	return fromProperty(ctx, scope, func() (string, error) { return text, nil })
}

// KeyFile is like Key for a path. It reads the file again for each token.
func KeyFile(ctx context.Context, scope, path string) (*identity.Tokens, error) {
	return fromProperty(ctx, scope, func() (string, error) { return identity.ReadFile(path) })
}

func fromProperty(ctx context.Context, scope string, read func() (string, error)) (*identity.Tokens, error) {
	load := func() (document, error) {
		text, err := read()
		if err != nil {
			return document{}, provider.Invalid("cannot read the key file: "+err.Error(), "put the file on every worker")
		}
		d, err := parse(text)
		if err == nil && !d.selfContained() {
			cause := fmt.Sprintf("a connector cannot supply a document of type %s, because it can name files, URLs and programs", d.kind)
			err = provider.Invalid(cause, "set "+fileVariable+" in the worker's environment, and use the default credentials")
		}
		return d, err
	}
	if _, err := load(); err != nil {
		return nil, err
	}
	return identity.NewSource(ctx, provider, func(ctx context.Context) (string, time.Time, error) {
		d, err := load()
		if err != nil {
			return "", time.Time{}, err
		}
		return d.fetch(ctx, scope)
	}).For(hostsOf(scope)), nil
}

func parse(text string) (document, error) {
	d := document{json: []byte(text)}
	var k key
	if json.Unmarshal(d.json, &k) != nil {
		return d, provider.Invalid("the key is not valid JSON", keyRemedy)
	}
	d.kind = k.Type
	d.selfSigned = d.kind == google.ServiceAccount && k.Universe != "" && k.Universe != "googleapis.com"
	switch {
	case remedies[d.kind] == "":
		return d, provider.Invalid(fmt.Sprintf("the type %.40q is not supported", d.kind), keyRemedy)
	case !d.selfContained():
		return d, nil
	case k.TokenURI != "" && !confidential(k.TokenURI):
		return d, provider.Invalid("token_uri in the key must start with https://", keyRemedy)
	}
	// A key that was pasted into a property often loses its line breaks.
	bare := regexp.MustCompile(`-----[A-Z ]+-----|\\[rn]|[\s=]`).ReplaceAllString(k.PrivateKey, "")
	der, err := base64.RawStdEncoding.DecodeString(bare)
	if d.kind == google.ServiceAccount && (err != nil || len(der) == 0) {
		return d, provider.Invalid("the private key is not in PEM or base64 format", keyRemedy)
	}
	k.PrivateKey = string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
	d.json, _ = json.Marshal(k) // strings cannot fail
	return d, nil
}

// confidential reports whether a URL uses TLS or stays on this host.
func confidential(text string) bool {
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" {
		return false
	}
	local := u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback()
	return u.Scheme == "https" || u.Scheme == "http" && local
}

func (d document) fetch(ctx context.Context, scope string) (string, time.Time, error) {
	if !d.selfContained() {
		scope = scopeAll // the services for token exchange and impersonation require it
	}
	x := identity.NewExchange(provider)
	x.Begin(ctx)
	var token *oauth2.Token
	source, err := d.tokenSource(context.WithValue(ctx, oauth2.HTTPClient, x.Client()), scope)
	if err == nil {
		token, err = source.Token()
	}
	if err == nil && token.AccessToken == "" {
		err = errors.New("the token is empty")
	}
	switch {
	case err != nil && x.Status() == 0 && programFailed(err):
		return "", time.Time{}, provider.Outage("the program in credential_source failed or timed out")
	case err != nil:
		return "", time.Time{}, x.Explain(err, remedies[d.kind])
	case token.Expiry.IsZero():
		return token.AccessToken, time.Now().Add(assumedLifetime), nil
	}
	return token.AccessToken, token.Expiry, nil
}

func (d document) tokenSource(ctx context.Context, scope string) (oauth2.TokenSource, error) {
	if d.selfSigned {
		return google.JWTAccessTokenSourceWithScope(d.json, scope)
	}
	credentials, err := google.CredentialsFromJSONWithType(ctx, d.json, d.kind, scope)
	if err != nil {
		return nil, err
	}
	return credentials.TokenSource, nil
}

// programFailed reports whether the program of a federation document ran without a result. Such a
// program usually calls another token service.
func programFailed(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) && !errors.As(err, new(*url.Error)) ||
		strings.Contains(err.Error(), "executable command failed with exit code")
}
