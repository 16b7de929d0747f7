package redact

import (
	"strings"
	"testing"
)

func TestURLs(t *testing.T) {
	for _, pattern := range []string{
		"jdbc:postgresql://ann:<s3cret>@host:5432/db?ssl=true",
		"jdbc:mysql://host/db?user=ann&password=<s3;cret>&ssl=true",
		"jdbc:postgresql://host/db?sslpassword=<s3cret>",
		"jdbc:sqlserver://host:1433;Password=<s3cret>;a=b",
		"http://a:1,https://ann:<s3cret>@b:2,https://<token>@c",
		"mongodb://ann:<s3@cret>@a:1,b:2/?replicaSet=x&tlsCertificateKeyFilePassword=<s3cret>",
		"redis://:<s3cret>@host", "ftp://ann:<s3/cret>@host", "azblob://box?account=a&sig=<s3cret>",
		`{"url":"https://host/feed?api_key=<s3cret>","next":"http://ann:<s3cret>@host\n"}`,
		"cannot reach http://ann:<s3cret>@host: connection refused",
		"http://${env:USER}:<s3cret>@host", "http://ann:${file:/etc/a:b}@host/?token=${env:TOKEN}",
		"http://host:8080/users/ann@example.com", "http://[::1]:1/a@b", "abfss://box@account/path",
		"postgres://ann@host/db", "SELECT * FROM t WHERE token=5 AND password = 'x'",
		"jdbc:postgresql:db?user=ann&password=<s3cret>",
		"http://host/?auth=<a>&pass=<b>&subscription-key=<c>&private_key=<d>&jwt=<e>&bypass=1&authSource=admin",
	} {
		checkMasks(t, URLs, pattern)
	}
}

func TestValue(t *testing.T) {
	for _, pattern := range []string{
		"jdbc:postgresql://ann:<my s3cret>@host/db", `jdbc:postgresql://ann:<a"s3cret>@host/db`,
		`jdbc:mysql://host/db?password=<my s3\cret>&ssl=true`, "jdbc:postgresql:db?password=<a://b c>",
		"https://ann:<a b>@one, https://bob:<c d>@two", "see http://ann:<s3cret>@host and more", "jdbc:sqlite:/a b",
	} {
		checkMasks(t, Value, pattern)
	}
}

// checkMasks expects masks in the places of the angle brackets.
func checkMasks(t *testing.T, mask func(string) string, pattern string) {
	t.Helper()
	var want strings.Builder
	for i, part := range strings.FieldsFunc(pattern, func(r rune) bool { return r == '<' || r == '>' }) {
		want.WriteString([]string{part, Mask}[i%2])
	}
	text := strings.NewReplacer("<", "", ">", "").Replace(pattern)
	if got := mask(text); got != want.String() || mask(got) != got {
		t.Errorf("%q becomes %q, want %q", text, got, want.String())
	}
}
