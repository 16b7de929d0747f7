package node

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/security/redact"
	"github.com/moldau/moldau/secure/oauth"
)

const (
	// Limits for a request to an OAuth provider.
	providerTimeout  = 5 * time.Second
	providerBytesMax = 1 << 20
)

// tokenCheckers returns a function that validates a token for a listener with OAUTHBEARER. It
// returns nil if there is no such listener.
func tokenCheckers(cfg *config.Broker) (func(listener, token string) (string, time.Time, error), error) {
	client := &http.Client{Transport: http.DefaultTransport, Timeout: providerTimeout}
	all := map[string]*oauth.Checker{}
	for _, l := range cfg.Listeners {
		login, err := cfg.Login(l.Name)
		if !l.SASL() || err != nil || !slices.Contains(login.Mechanisms, "OAUTHBEARER") {
			continue
		}
		read, err := oauth.Read(func(name string) string { return cfg.MechanismValue(l.Name, "OAUTHBEARER", name) })
		if err == nil {
			read.Get, read.Now = func(url string) ([]byte, error) { return fetchDocument(client, url) }, time.Now
			if file, err := url.Parse(read.KeysURL); err == nil && file.Scheme == "file" { // only the configuration may name a file, never a provider
				read.Get = func(string) ([]byte, error) { return os.ReadFile(cmp.Or(file.Opaque, file.Path)) }
			}
			all[l.Name], err = oauth.New(read)
		}
		if err != nil {
			return nil, fmt.Errorf("listener %s: %w", l.Name, err)
		}
	}
	if len(all) == 0 {
		return nil, nil
	}
	return func(listener, token string) (string, time.Time, error) { return all[listener].Check(token) }, nil
}

func fetchDocument(client *http.Client, url string) ([]byte, error) {
	resp, err := client.Get(url)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s returned %s", redact.URL(url), resp.Status)
	}
	return io.ReadAll(io.LimitReader(resp.Body, providerBytesMax))
}
