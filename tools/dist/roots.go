package main

import (
	"encoding/pem"
	"strings"

	"golang.org/x/crypto/x509roots/fallback/bundle"

	"github.com/moldau/moldau/tools/dist/layout"
)

// rootEntries returns Mozilla's root certificates, which the image needs for HTTPS and other TLS
// connections to public services. It omits the roots that Mozilla trusts only with a constraint,
// because a PEM file cannot express one.
func rootEntries() []layout.Entry {
	var text strings.Builder
	for root := range bundle.Roots() {
		if root.Constraint == nil {
			text.Write(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate}))
		}
	}
	return []layout.Entry{
		{Name: "etc/ssl/certs/ca-certificates.crt", Mode: 0o644, Text: text.String()},
	}
}
