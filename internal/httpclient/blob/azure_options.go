package blob

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"

	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/security/identity"
	"github.com/moldau/moldau/internal/security/identity/azureid"
)

// Secret is a credential, with the name of the setting that errors refer to.
type Secret struct{ Setting, Value string }

// AzureOptions locates a container. The first of SAS, Key and Token that has a value applies. Without
// any, the client uses the identity of the process.
type AzureOptions struct {
	Account, Container string
	// Endpoint is the URL of the account. The default is in Azure's public cloud.
	Endpoint        string
	SAS, Key, Token Secret
	// Renewed means that the caller replaces the SAS automatically, so its expiry raises no alert.
	Renewed bool
	// Flat rejects an account with a hierarchical namespace, whose listings have a different order.
	Flat bool
}

// WithConnectionString fills the empty options from a connection string, which may be empty.
func (o AzureOptions) WithConnectionString(text Secret) (AzureOptions, error) {
	if strings.TrimSpace(text.Value) == "" {
		return o, nil
	}
	fields := map[string]string{}
	for field := range strings.SplitSeq(strings.Trim(text.Value, "\"' \r\n"), ";") {
		name, value, _ := strings.Cut(strings.TrimSpace(field), "=")
		fields[strings.ToLower(name)] = value
	}
	account, endpoint := fields["accountname"], fields["blobendpoint"]
	if account == "" && endpoint == "" {
		return o, fmt.Errorf("%w: %s must contain AccountName or BlobEndpoint", object.ErrCredentials, text.Setting)
	}
	if endpoint == "" {
		endpoint = cmp.Or(fields["defaultendpointsprotocol"], "https") + "://" + account + ".blob." + cmp.Or(fields["endpointsuffix"], "core.windows.net")
	}
	if u, err := url.Parse(endpoint); err == nil && account == "" && azureid.IsBlobHost(u.Hostname()) {
		account, _, _ = strings.Cut(u.Host, ".")
	}
	o.Account = cmp.Or(o.Account, account)
	o.Endpoint = cmp.Or(o.Endpoint, endpoint)
	if o.SAS.Value+o.Key.Value+o.Token.Value == "" {
		o.SAS = Secret{"SharedAccessSignature in " + text.Setting, fields["sharedaccesssignature"]}
		o.Key = Secret{"AccountKey in " + text.Setting, fields["accountkey"]}
	}
	return o, nil
}

func (o AzureOptions) endpoint() (*url.URL, error) {
	if !consistsOf(o.Container, "-") {
		return nil, errors.New("the name of a container must consist of lower-case letters, digits and hyphens")
	}
	needsAccount := o.Endpoint == "" || o.Key.Value != ""
	if (needsAccount || o.Account != "") && !consistsOf(o.Account, "") {
		return nil, errors.New("the name of the storage account is required, and must consist of lower-case letters and digits")
	}
	u, err := parseEndpoint(cmp.Or(o.Endpoint, "https://"+o.Account+".blob.core.windows.net"))
	if err == nil && u.Path == "" && o.Account != "" && (u.Hostname() == "localhost" || net.ParseIP(u.Hostname()) != nil) {
		u.Path = "/" + o.Account // the host of an emulator does not name the account
	}
	return u, err
}

// Azure returns a container in Azure Blob Storage. It sends no request.
func (c *Client) Azure(ctx context.Context, o AzureOptions) (Service, error) {
	endpoint, err := o.endpoint()
	if err != nil {
		return nil, err
	}
	a := &azure{account: o.Account, container: o.Container, flat: o.Flat}
	a.sender = sender{transport: c.http.Transport, endpoint: endpoint, tokens: fixedToken(""), sign: a.authorize, explain: a.failure}
	switch {
	case o.SAS.Value != "":
		a.setting = o.SAS.Setting
		a.sas, err = parseSAS(o.SAS)
	case o.Key.Value != "":
		a.setting = o.Key.Setting
		a.key, err = base64.StdEncoding.DecodeString(strings.TrimSpace(o.Key.Value))
		if err != nil || len(a.key) == 0 {
			err = fmt.Errorf("%w: %s must be an access key of the storage account, in Base64", object.ErrCredentials, a.setting)
		}
	case o.Token.Value != "":
		a.setting = o.Token.Setting
		a.tokens = fixedToken(strings.TrimSpace(o.Token.Value))
	default:
		a.setting = "the tenant of the identity"
		a.alternative = o.Key.Setting + " or " + o.SAS.Setting
		c.azureOnce.Do(func() { c.azure = azureid.Default(ctx, azureid.ScopeStorage) })
		err = c.useHostTokens(&a.sender, c.azure, a.alternative)
	}
	if err != nil {
		return nil, err
	}
	if a.sas != nil && !o.Renewed {
		identity.Report(ctx, a.setting, a.sasExpiry(), nil)
	}
	return a, nil
}

// parseSAS accepts a shared access signature, or a URL that ends with one.
func parseSAS(s Secret) (url.Values, error) {
	text := strings.Trim(s.Value, "\"' \r\n")
	text = text[strings.IndexByte(text, '?')+1:]
	sas, err := url.ParseQuery(strings.ReplaceAll(text, "+", "%2B"))
	if err != nil || sas.Get("sig") == "" {
		return nil, fmt.Errorf("%w: %s must be a whole shared access signature, with its parameter sig; quote it in a shell", object.ErrCredentials, s.Setting)
	}
	return sas, nil
}
