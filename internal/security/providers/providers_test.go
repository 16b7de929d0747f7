package providers

import (
	"io/fs"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/java/properties"
)

func TestResolve(t *testing.T) {
	files := map[string]string{"/s/a.properties": "\ufeffpw=old\r\npw=s3cret\r\n", "/s/pw": "s3cret\r\n", "/other/pw": "s3cret"}
	system := System{
		ReadFile: func(name string) ([]byte, error) {
			if text, ok := files[name]; ok {
				return []byte(text), nil
			}
			return nil, fs.ErrNotExist
		},
		LookupEnv: func(name string) (string, bool) { return "s3cret", strings.HasSuffix(name, "PW") },
	}
	const declared = `config.providers=file, secrets ,env
config.providers.secrets.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
config.providers.secrets.param.allowed.paths=/s
config.providers.env.param.allowlist.pattern=KAFKA_.*
`
	for _, c := range []struct{ text, want, failure string }{
		{text: "x=${file:/s/a.properties:pw}", want: "s3cret"},
		{text: `x=a="${secrets:/s:pw}" b="${env:KAFKA_PW}" c=${env::KAFKA_PW}`, want: `a="s3cret" b="s3cret" c=s3cret`},
		{text: "x=pass${word:1}", want: "pass${word:1}"},
		{text: "x=${file:/missing:pw}\nx=other", want: "other"},
		{text: "x=${file:/s/a.properties:other}", failure: `has no key "other"`},
		{text: "x=${file:/missing:pw}", failure: "does not exist"},
		{text: "x=${secrets:/s/../other:pw}", failure: "outside allowed.paths"},
		{text: "x=${secrets:/s:../other/pw}", failure: "not the name of a file"},
		{text: "x=${env:MY_KAFKA_PW}", failure: "allowlist.pattern"},
		{text: "x=${env:KAFKA_X}", failure: "is not set"},
		{text: "config.providers.file.param.allowed.path=/s", failure: "unknown property"},
		{text: "config.providers.file.class=com.example.Vault", failure: "must be FileConfigProvider"},
	} {
		given, _ := properties.Parse("f", strings.NewReader(declared+c.text))
		got, err := Resolve(given, system)
		switch {
		case c.failure == "" && (err != nil || got[len(got)-1].Value != c.want):
			t.Errorf("%s: got %v, %v", c.text, got, err)
		case c.failure != "" && (err == nil || !strings.Contains(err.Error(), c.failure) || strings.Contains(err.Error(), "s3cret")):
			t.Errorf("%s: got %v, want %q", c.text, err, c.failure)
		}
	}
}
