package api

import "testing"

// TestAccepted covers the Accept headers of Java clients and browsers, and headers with q values.
func TestAccepted(t *testing.T) {
	for header, want := range map[string]string{
		"":                 mediaTypes[0],
		"*":                mediaTypes[0],
		"*/json":           mediaTypes[0], // Jersey, which Confluent Schema Registry uses, ignores everything after the asterisk
		"application/json": "application/json",
		"text/html, image/gif, image/jpeg, *; q=.2, */*; q=.2":                                          mediaTypes[0],
		"application/vnd.schemaregistry.v2+json; q=0.1, application/vnd.schemaregistry+json; q=0.9":     "application/vnd.schemaregistry+json",
		"application/json; q=0.5, application/vnd.schemaregistry.v1+json, application/*; q=0.1":         mediaTypes[0],
		"application/vnd.schemaregistry.v1+json; q=0.5, application/json; charset=utf-8, text/html;q=1": "application/json",
		"text/html":                "",
		"application/json; q=0":    "",
		"application/octet-stream": "",
	} {
		if got := accepted([]string{header}); got != want {
			t.Errorf("%q: got %q, want %q", header, got, want)
		}
	}
}
