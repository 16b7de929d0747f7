package redact

import (
	"slices"
	"strings"
	"testing"
)

func TestSecretsAreMasked(t *testing.T) {
	for _, address := range []string{"http://ann:s3cret@host", "ann:s3cret@host:1", "ftp://ann:x/s3cret@y@host", "https://s3cret@host"} {
		if got := URL(address); strings.Contains(got, "s3cret") || !strings.Contains(got, "@host") {
			t.Errorf("URL(%q) = %q", address, got)
		}
	}
	for _, text := range []string{
		"postgres://ann:s3cret@host/db", "https://s3cret@host", "jdbc:mysql://host/db?user=ann&password=s3cret&ssl=true", "jdbc:sqlserver://host;Password=s3cret;a=b",
		"Accept: text/plain|X-Api-Key: s3cret", "https://host/feed?a=b&key=s3cret", "AccountName=a;AccountKey=s3cret;b=c",
	} {
		if got := Text(text); strings.Contains(got, "s3cret") || !slices.Contains(Embedded(text), "s3cret") {
			t.Errorf("%q: got %q and %q", text, got, Embedded(text))
		}
	}
	for _, text := range []string{"https://host/users/ann@example.com", "jdbc:postgresql://host/db?user=ann", "orders,tokens"} {
		if got := Text(text); got != text {
			t.Errorf("Text(%q) = %q", text, got)
		}
	}
}
