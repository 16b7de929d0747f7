package worker

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func TestCredentialsStayWithTheWorkersRegistry(t *testing.T) {
	defaults := map[string]string{"value.converter": "avro"}
	for name, value := range map[string]string{
		"schema.registry.url": "http://ann:secret@own", "avro.schema.registry.url": "http://own",
		"basic.auth.user.info": "ann:secret", "schema.registry.basic.auth.user.info": "ann:secret",
		"avro.basic.auth.user.info": "ann:secret", "bearer.auth.token": "secret",
	} {
		defaults["value.converter."+name] = value
	}
	for property, want := range map[string]int{
		"auto.register.schemas=false":           5,
		"avro.schema.registry.url=http://own":   5,
		"avro.schema.registry.url=http://other": 0,
		"schema.registry.url=http://other":      0,
		"schema.registry.url=http://b:secret@c": 1,
		"proxy.host=other":                      0,
		"schema.registry.proxy.host=other":      0,
		"proxy.port=3128":                       0,
	} {
		name, value, _ := strings.Cut(property, "=")
		p := &Plan{defaults: defaults, raw: map[string]string{"value.converter." + name: value}}
		_, values := p.converterConfig("value.converter")
		if got := strings.Count(fmt.Sprint(values), "secret"); got != want || values[name] != value {
			t.Errorf("%s: %d secrets instead of %d in %v", property, got, want, values)
		}
	}
}

func TestCertificateStaysWithTheWorkersRegistry(t *testing.T) {
	edges := &Edges{HTTP: &http.Client{}, CertifiedHTTP: &http.Client{}}
	defaults := map[string]string{"value.converter": "avro", "value.converter.schema.registry.url": "https://own"}
	for properties, want := range map[string]bool{
		".auto.register.schemas=false":                         true,
		"=protobuf .schema.registry.url=https://own":           true,
		".schema.registry.url=https://other":                   false,
		".schema.registry.url=https://own/subjects/x?":         false,
		"=avro .schema.registry.url=https://other,https://own": false,
		"=cloudevents .avro.schema.registry.url=https://other": false,
	} {
		p := &Plan{defaults: defaults, raw: map[string]string{}}
		for property := range strings.FieldsSeq(properties) {
			name, value, _ := strings.Cut(property, "=")
			p.raw["value.converter"+name] = value
		}
		_, values := p.converterConfig("value.converter")
		if got := p.registryClient(values, edges) == edges.CertifiedHTTP; got != want {
			t.Errorf("%s: the certificate is presented: %t", properties, got)
		}
	}
}
