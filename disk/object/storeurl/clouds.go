package storeurl

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"os"
	"strings"

	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/disk/object/s3store"
	"github.com/moldau/moldau/internal/httpclient/blob"
)

// anyEndpoint is true because a store's URL comes from the operator of the process.
const anyEndpoint = true

func openS3(ctx context.Context, u *url.URL) (object.Store, error) {
	prefix, query, err := parse(u, "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
		"endpoint=URL", "region=NAME", "addressing=path|virtual", "sse=ALGORITHM", "sse-kms-key-id=KEY")
	if err != nil {
		return nil, err
	}
	store, err := s3store.Open(ctx, s3store.Options{
		Bucket: u.Host, Prefix: prefix, Endpoint: query.Get("endpoint"), Region: query.Get("region"), VirtualHost: query.Get("addressing") == "virtual",
		Encryption: query.Get("sse"), KMSKeyID: query.Get("sse-kms-key-id"),
	})
	if err != nil {
		return nil, err
	}
	return store, nil
}

func openGoogle(ctx context.Context, u *url.URL) (object.Store, error) {
	prefix, query, err := parse(u, "GOOGLE_APPLICATION_CREDENTIALS", "endpoint=URL", "anonymous=true|false")
	if err != nil {
		return nil, err
	}
	o := blob.GoogleOptions{Bucket: u.Host, Endpoint: query.Get("endpoint"), Anonymous: query.Get("anonymous") == "true", AnonymousSetting: "anonymous=true in the store's URL"}
	if emulator := os.Getenv("STORAGE_EMULATOR_HOST"); emulator != "" && o.Endpoint == "" {
		if !strings.Contains(emulator, "://") {
			emulator = "http://" + emulator
		}
		o = blob.GoogleOptions{Bucket: u.Host, Endpoint: emulator, Anonymous: true, AnonymousSetting: "STORAGE_EMULATOR_HOST"}
	}
	bucket, err := blob.NewClient(anyEndpoint).Google(ctx, o)
	if err != nil {
		return nil, err
	}
	return blob.NewStore(bucket, blob.Location{Bucket: "gs://" + u.Host, Prefix: prefix}), nil
}

func openAzure(ctx context.Context, u *url.URL) (object.Store, error) {
	prefix, query, err := parse(u, "AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN", "account=NAME", "endpoint=URL")
	if err != nil {
		return nil, err
	}
	o, err := azureAccount(query.Get("account"), os.Getenv)
	if err != nil {
		return nil, err
	}
	o.Container = u.Host
	o.Endpoint = cmp.Or(query.Get("endpoint"), o.Endpoint)
	o.Flat = true
	if o.Account == "" && (o.Endpoint == "" || o.Key.Value != "") {
		return nil, errors.New("the storage account is missing: use azblob://CONTAINER/PREFIX?account=NAME, or set AZURE_STORAGE_ACCOUNT")
	}
	container, err := blob.NewClient(anyEndpoint).Azure(ctx, o)
	if err != nil {
		return nil, err
	}
	at := blob.Location{Bucket: "azblob://" + u.Host, Prefix: prefix}
	if o.Account != "" {
		at.Query = "?account=" + o.Account
	}
	return blob.NewStore(container, at), nil
}

// azureAccount returns what the environment says about an account, or about its default account if
// the name is empty. It skips the credentials of other accounts, because a restore can use two.
func azureAccount(name string, getenv func(string) string) (blob.AzureOptions, error) {
	secret := func(variable string) blob.Secret { return blob.Secret{Setting: variable, Value: getenv(variable)} }
	owner := strings.TrimSpace(getenv("AZURE_STORAGE_ACCOUNT"))
	o := blob.AzureOptions{Account: cmp.Or(name, owner), Key: secret("AZURE_STORAGE_KEY"), SAS: secret("AZURE_STORAGE_SAS_TOKEN")}
	if owner != "" && owner != o.Account {
		o.Key = blob.Secret{Setting: "AZURE_STORAGE_ACCOUNT=" + o.Account + " with " + o.Key.Setting}
		o.SAS.Value = ""
	}
	text := secret("AZURE_STORAGE_CONNECTION_STRING")
	described, err := blob.AzureOptions{}.WithConnectionString(text)
	if err != nil || o.Account != "" && described.Account != "" && described.Account != o.Account {
		return o, err
	}
	return o.WithConnectionString(text)
}
