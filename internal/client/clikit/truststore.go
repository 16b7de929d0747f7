package clikit

import (
	"encoding/base64"
	"encoding/pem"
	"os"
	"regexp"
	"strings"

	"github.com/moldau/moldau/internal/security/pemfile"
)

// SelectsCluster reports whether a flag, a variable, a context or a client file names the brokers.
func (a *App) SelectsCluster() (bool, error) {
	if err := a.applyContext(); err != nil {
		return false, err
	}
	return a.context.name != "" || a.brokersFromFile || a.Getenv("MOLDAU_BROKERS") != "" || a.flags != nil && a.flags.Changed("brokers"), nil
}

// Truststore returns the certificates that verify the brokers, without any key that their file contains.
// The result is nil if no truststore is configured, or if it is not in PEM format.
func (a *App) Truststore() (certificates []byte, configured bool, err error) {
	set, err := a.security.properties()
	if err != nil {
		return nil, false, err
	}
	text := []byte(set["ssl.truststore.certificates"])
	if file := set["ssl.truststore.location"]; len(text) == 0 && file != "" {
		text, err = pemfile.Read(os.ReadFile, file)
		if err != nil {
			return nil, true, err
		}
	}
	// A property can have the whole PEM text on one line, which package pem does not accept.
	for _, block := range regexp.MustCompile(`-----BEGIN CERTIFICATE-----([^-]+)-----END`).FindAllSubmatch(text, -1) {
		der, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(string(block[1])), ""))
		if err == nil {
			certificates = append(certificates, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
		}
	}
	return certificates, len(text) > 0, nil
}
