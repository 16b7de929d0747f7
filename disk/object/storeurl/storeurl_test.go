package storeurl

import (
	"os"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/fakes/fakeidentity"
)

func TestOpen(t *testing.T) {
	fakeidentity.Setenv(t, fakeidentity.Start(t).Env()...)
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "secret", "AWS_ENDPOINT_URL_S3": "http://127.0.0.1:1", "AWS_PROFILE": "",
		"AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull,
	} {
		t.Setenv(name, value)
	}
	for url, want := range map[string]string{
		"file:///mnt/my store/":        "file:///mnt/my store",
		" S3://logs/a/b/ ":             "s3://logs/a/b",
		"gs://logs/a/":                 "gs://logs/a",
		"azblob://logs/a?account=shop": "azblob://logs/a?account=shop",
		"s3://logs?endpoint=http://127.0.0.1:1&region=eu-west-1&addressing=path": "s3://logs",
	} {
		if s, err := Open(t.Context(), url); err != nil || s.String() != want {
			t.Errorf("%q: got %v and %v, want %s", url, s, err, want)
		}
	}
	for url, want := range map[string]string{
		"":                                         "must have the form",
		"/mnt/store":                               "file:///PATH",
		"file://mnt/store":                         "three slashes",
		"s3://":                                    "must have the form",
		"s3://key:planted@logs":                    "must not contain credentials",
		"s3://key:planted/x@logs":                  "must have the form",
		"s3://minio:9000/logs":                     "endpoint=",
		"s3://logs/a b":                            "invalid prefix",
		"s3://logs?secret=planted":                 `invalid parameter "secret"`,
		"s3://logs?region=a&region=b":              "twice",
		"s3://logs?endpoint=minio:90":              "https://HOST",
		"s3://logs?sse=des":                        "AES256",
		"s3://arn:aws:s3:r:1:accesspoint/a":        "alias",
		"gs://logs?anonymous=yes":                  "anonymous=true|false",
		"gs://logs?endpoint=http://a.test":         "requires https://",
		"abfs://logs":                              "azblob://CONTAINER",
		"azblob://logs":                            "account=NAME",
		"azblob://logs?account=a.test/":            "letters and digits",
		"azblob://logs?sv=1&sig=planted":           "AZURE_STORAGE_SAS_TOKEN",
		"azblob://logs/a&sig=planted":              "invalid prefix",
		"azblob://l?endpoint=http://a?sig=planted": "without credentials",
		"http://minio:9000/logs":                   "endpoint=http://minio:9000",
	} {
		if _, err := Open(t.Context(), url); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "planted") {
			t.Errorf("%q: got %v, want an error with %q", url, err, want)
		}
	}
}

func TestCredentialsApplyToTheirAccount(t *testing.T) {
	env := map[string]string{"AZURE_STORAGE_ACCOUNT": "new", "AZURE_STORAGE_KEY": "1", "AZURE_STORAGE_CONNECTION_STRING": "AccountName=old;AccountKey=2==;\r\n"}
	for account, want := range map[string]string{"": "1", "new": "1", "old": "2==", "other": ""} {
		if o, err := azureAccount(account, func(name string) string { return env[name] }); err != nil || o.Key.Value != want {
			t.Errorf("%q: got %+v and %v, want the key %q", account, o, err, want)
		}
	}
}
