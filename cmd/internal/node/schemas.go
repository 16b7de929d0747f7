package node

import (
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
	"github.com/moldau/moldau/internal/security/tlshost"
	"github.com/moldau/moldau/registry/resolver"
	"github.com/moldau/moldau/secure"
)

// openSchemas returns the source of the schemas for schema validation. It sends no request.
func openSchemas(cfg *config.Broker, logger *slog.Logger) (func(schemaapi.Broker) schemaapi.Resolver, error) {
	get := func(name string) (string, bool) { return cfg.Static.Get("confluent." + name) }
	text := func(name string) string {
		value, _ := get(name)
		return strings.TrimSpace(value)
	}
	urls, err := registryURLs(text("schema.registry.url"))
	if err != nil {
		return nil, err
	}
	if len(urls) == 0 || !cfg.IsBroker {
		return resolver.Topic, nil
	}
	authorization, err := registryAuthorization(text("basic.auth.credentials.source"), text("basic.auth.user.info"), text("bearer.auth.token"))
	if err != nil {
		return nil, err
	}
	keys, err := secure.Keep(secure.Source{Get: get, Read: os.ReadFile}, secure.Source.Client)
	if err != nil {
		return nil, fmt.Errorf("invalid confluent.ssl.* properties: %w", err)
	}
	client := httpclient.New(httpclient.Options{
		Dial: (&net.Dialer{Timeout: admin.DialTimeout}).DialContext,
		TLSFor: func(host string) *tls.Config {
			if _, err := keys.Refresh(); err != nil {
				logger.Warn("cannot reload the files of confluent.ssl.*; using their previous contents", "error", err)
			}
			return tlshost.For(keys.Config(), host)
		},
	})
	return resolver.HTTP(urls, authorization, client.Transport)
}

// registryURLs splits a list. Its error quotes nothing, because an item may be a part of a password.
func registryURLs(list string) ([]string, error) {
	urls := strings.Fields(strings.ReplaceAll(list, ",", " "))
	for _, url := range urls {
		if !strings.Contains(url, "://") {
			return nil, errors.New("each URL in confluent.schema.registry.url must start with http:// or https://: in a password, write a comma as %2C and a space as %20")
		}
	}
	return urls, nil
}

// registryAuthorization returns the Authorization header, or "" to use the credentials in the URL.
func registryAuthorization(source, userInfo, token string) (string, error) {
	switch {
	case source != "" && source != "URL" && source != "USER_INFO":
		return "", fmt.Errorf("invalid value %q for confluent.basic.auth.credentials.source: must be URL or USER_INFO", source)
	case token != "":
		return "Bearer " + token, nil
	case source == "URL", source == "" && userInfo == "":
		return "", nil
	case !strings.Contains(userInfo, ":"):
		return "", errors.New("confluent.basic.auth.user.info must have the form user:password")
	}
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(userInfo)), nil
}
