package clientfile

import (
	"bytes"
	"testing"

	"github.com/moldau/moldau/internal/java/properties"
)

func TestInlineCertificatesReadBack(t *testing.T) {
	const pem = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"
	file := Client{TLS: true, Certificates: pem, Registries: "https://registry.example"}.Java()
	list, err := properties.Parse("client.properties", bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]string{}
	for _, p := range list {
		values[p.Name] = p.Value
	}
	for _, prefix := range []string{"", "schema.registry."} {
		if values[prefix+"ssl.truststore.certificates"] != pem || values[prefix+"ssl.truststore.type"] != "PEM" {
			t.Errorf("the properties with the prefix %q lack the CA:\n%s", prefix, file)
		}
	}
}

func TestJavaFileIsASCII(t *testing.T) {
	file := Client{TLS: true, Truststore: "/home/jürgen/😀/ca.pem", TruststoreType: "PEM"}.Java()
	if !bytes.Contains(file, []byte(`=/home/j\u00fcrgen/\ud83d\ude00/ca.pem`+"\n")) {
		t.Errorf("Java would not find the truststore of:\n%s", file)
	}
}
