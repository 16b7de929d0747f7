package iceberg

import (
	"cmp"
	"context"
	"errors"
	"io"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
	objectstore "github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/httpclient/blob"
)

// These properties may be followed by a dot and the host or the name of an account.
const (
	sasKey              = "adls.sas-token"
	connectionStringKey = "adls.connection-string"
)

func cloudKeys() []sdk.Key {
	const azure, google = "Azure", "Google Cloud Storage"
	return []sdk.Key{
		{Name: catalogPrefix + "adls.auth.shared-key.account.name", Group: azure, Doc: "The storage account, if the table's location does not name it."},
		{Name: catalogPrefix + "adls.auth.shared-key.account.key", Type: sdk.Password, Group: azure, Doc: "An access key of the account. Without credentials from the catalog or the connector, the sink uses the worker's Azure identity."},
		{Name: catalogPrefix + sasKey, Type: sdk.Password, Group: azure, Doc: "A shared access signature. Append a dot and a host to the name to limit it to one account."},
		{Name: catalogPrefix + "adls.token", Type: sdk.Password, Group: azure, Doc: "An access token."},
		{Name: catalogPrefix + connectionStringKey, Type: sdk.Password, Group: azure, Doc: "The URL or a connection string of the account. Append a dot and a host to the name to limit it to one account."},
		{Name: catalogPrefix + "gcs.oauth2.token", Type: sdk.Password, Group: google, Doc: "An access token. Without a token from the catalog or the connector, the sink uses the worker's default credentials."},
		{Name: catalogPrefix + "gcs.service.host", Check: checkURL, Group: google, Doc: "The URL of a regional endpoint, a private endpoint or an emulator."},
		{Name: catalogPrefix + "gcs.no-auth", Type: sdk.Bool, Default: "false", Group: google, Doc: "Whether to send no credentials, as for an emulator."},
	}
}

// isAccountKey reports whether a property applies to one account in Azure.
func isAccountKey(key string) bool {
	return strings.HasPrefix(key, catalogPrefix+sasKey+".") || strings.HasPrefix(key, catalogPrefix+connectionStringKey+".")
}

// secret returns the first of the properties that has a value, or the last one.
func secret(settings map[string]string, names ...string) (found blob.Secret) {
	for _, name := range names {
		found = blob.Secret{Setting: catalogPrefix + name, Value: settings[name]}
		if found.Value != "" {
			break
		}
	}
	return found
}

// azureOptions selects the Blob endpoint, which also serves accounts with a hierarchical namespace.
func azureOptions(settings map[string]string, bucket string) (o blob.AzureOptions, err error) {
	container, host, _ := strings.Cut(bucket, "@")
	account, _, _ := strings.Cut(cmp.Or(host, settings["adls.auth.shared-key.account.name"]), ".")
	ofAccount := func(name string) blob.Secret { return secret(settings, name+"."+host, name+"."+account, name) }
	o = blob.AzureOptions{
		Account: account, Container: container,
		SAS: ofAccount(sasKey), Key: secret(settings, "adls.auth.shared-key.account.key"), Token: secret(settings, "adls.token"),
	}
	if text := ofAccount(connectionStringKey); strings.HasPrefix(text.Value, "http") { // Iceberg's Java library expects a URL
		o.Endpoint, text.Value, _ = strings.Cut(text.Value, "?")
		if text.Value != "" {
			o.SAS = text
		}
	} else {
		o, err = o.WithConnectionString(text)
	}
	if o.Endpoint == "" && strings.Contains(host, ".") {
		o.Endpoint = "https://" + host
	}
	o.Endpoint = strings.Replace(o.Endpoint, ".dfs.", ".blob.", 1)
	return o, err
}

func (s *storage) service(ctx context.Context, settings map[string]string, at address) (blob.Service, error) {
	if at.scheme == schemeAzure {
		o, err := azureOptions(settings, at.bucket)
		if err != nil {
			return nil, err
		}
		o.Renewed = s.vended(settings)
		return s.clouds.Azure(ctx, o)
	}
	if settings["gcs.encryption-key"]+settings["gcs.kms-key-name"] != "" {
		return nil, errors.New("gcs.encryption-key and gcs.kms-key-name are not supported: give the bucket a default key")
	}
	return s.clouds.Google(ctx, blob.GoogleOptions{
		Bucket: at.bucket, Endpoint: settings["gcs.service.host"], Token: secret(settings, "gcs.oauth2.token"),
		Anonymous: strings.EqualFold(settings["gcs.no-auth"], "true"), AnonymousSetting: catalogPrefix + "gcs.no-auth=true",
	})
}

// cloudFile is a remoteFile in Azure Blob Storage or Google Cloud Storage.
type cloudFile struct {
	bucket blob.Bucket
	key    string
	vended bool // the table has its own token
}

func (s *storage) inCloud(ctx context.Context, settings map[string]string, at address) (remoteFile, error) {
	service, err := s.service(ctx, settings, at)
	if err != nil {
		return nil, err
	}
	return cloudFile{service, at.path, s.vended(settings)}, service.CheckKey(at.path)
}

// vended reports whether the catalog has supplied a token with a table.
func (s *storage) vended(settings map[string]string) bool {
	for name, value := range settings { //det:ok any match gives the same result
		if (strings.HasPrefix(name, sasKey) || name == "adls.token" || name == "gcs.oauth2.token") && value != s.catalog.settings[name] {
			return true
		}
	}
	return false
}

func (f cloudFile) put(ctx context.Context, data []byte) error {
	return f.bucket.Put(ctx, f.key, "", data)
}

func (f cloudFile) open(ctx context.Context, byteRange string) (io.ReadCloser, error) {
	response, err := f.bucket.Get(ctx, f.key, byteRange)
	if err != nil {
		return nil, err
	}
	return response.Body, nil
}

func (f cloudFile) remove(ctx context.Context) error {
	if err := f.bucket.Delete(ctx, f.key); !errors.Is(err, objectstore.ErrNotFound) {
		return err
	}
	return nil
}

func (f cloudFile) page(ctx context.Context, token string) (keys []string, next string, err error) {
	const pageKeys = 1000
	page, err := f.bucket.Page(ctx, blob.Query{Prefix: f.key, Token: token, Size: pageKeys})
	for _, o := range page.Objects {
		keys = append(keys, o.Name)
	}
	return keys, page.Next, err
}

func (f cloudFile) classify(err error) error {
	if !blob.Permanent(err) || f.vended && errors.Is(err, objectstore.ErrCredentials) {
		return sdk.Retriable(err)
	}
	return err
}
