package admin

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/httpclient/oauthtoken"
)

// Security holds security options that override Kafka client properties.
type Security struct {
	// TLS enables TLS. The system's certificate authorities are trusted by default.
	TLS bool
	// CAFile is a file with the CA certificates that verify brokers. It implies TLS.
	CAFile string
	// User and Password enable SASL authentication if User is not empty.
	User, Password string
	// Mechanism is the SASL mechanism for User. The default is SCRAM-SHA-512.
	Mechanism string
}

// Apply writes the options into a set of Kafka client properties.
func (s Security) Apply(properties map[string]string) {
	addProtection(properties, s.TLS || s.CAFile != "", s.User != "")
	if s.CAFile != "" {
		properties["ssl.truststore.location"] = s.CAFile
		delete(properties, "ssl.truststore.certificates")
	}
	if s.User != "" {
		properties["sasl.jaas.config"] = JAASConfig(s.User, s.Password)
		properties["sasl.mechanism"] = cmp.Or(s.Mechanism, "SCRAM-SHA-512")
	}
}

// addProtection adds TLS or SASL to security.protocol. It leaves an invalid value unchanged, so that
// NewConnector rejects it.
func addProtection(properties map[string]string, useTLS, useSASL bool) {
	protocol := cmp.Or(strings.ToUpper(strings.TrimSpace(properties["security.protocol"])), "PLAINTEXT")
	transport, hasSASL := strings.CutPrefix(protocol, "SASL_")
	if transport != "PLAINTEXT" && transport != "SSL" {
		return
	}
	if useTLS {
		transport = "SSL"
	}
	if useSASL || hasSASL {
		transport = "SASL_" + transport
	}
	properties["security.protocol"] = transport
}

// JAASConfig returns the value of sasl.jaas.config for a user name and a password.
func JAASConfig(user, password string) string {
	quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`)
	return fmt.Sprintf(`moldau required username="%s" password="%s";`, quote.Replace(user), quote.Replace(password))
}

// tokenTimeout limits a request to an OAuth token endpoint.
const tokenTimeout = 5 * time.Second

// postForm implements secure.Source.Post, whose arguments are already URL-encoded.
func postForm(endpoint, user, password, form string) (body []byte, status int, err error) {
	values, err := url.ParseQuery(form)
	if err != nil {
		return nil, 0, err
	}
	header := http.Header{"Authorization": {"Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))}}
	client := httpclient.New(httpclient.Options{Timeout: tokenTimeout, NoKeepAlive: true})
	resp, err := oauthtoken.Request{URL: endpoint, Form: values, Header: header}.Send(context.Background(), client)
	return resp.Body, resp.Status, err
}
