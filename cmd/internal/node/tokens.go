package node

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"os"
	"slices"
	"time"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/codec/textfile"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/secure/oauth"
)

// providerTimeout limits a request to an OAuth provider.
const providerTimeout = 5 * time.Second

// tokenCheckers returns a function that validates a token for a listener with OAUTHBEARER. It
// returns nil if there is no such listener.
func tokenCheckers(cfg *config.Broker) (func(listener, token string) (string, acl.Groups, time.Time, error), error) {
	client := httpclient.New(httpclient.Options{Redirects: httpclient.FollowReads, Timeout: providerTimeout})
	all := map[string]*oauth.Checker{}
	for _, l := range cfg.Listeners {
		login, err := cfg.Login(l.Name)
		if !l.SASL() || err != nil || !slices.Contains(login.Mechanisms, "OAUTHBEARER") {
			continue
		}
		read, err := oauth.Read(func(name string) string { return cfg.MechanismValue(l.Name, "OAUTHBEARER", name) })
		if err == nil {
			read.Now = time.Now
			read.Get = func(url string) ([]byte, error) { return httpclient.GetDocument(context.Background(), client, url) }
			if file, err := url.Parse(read.KeysURL); err == nil && file.Scheme == "file" { // only the configuration may name a file, never a provider
				read.Get = func(string) ([]byte, error) {
					raw, err := os.ReadFile(cmp.Or(file.Opaque, file.Path))
					if err != nil {
						return nil, err
					}
					text, err := textfile.Decode(raw)
					return []byte(text), err
				}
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
	return func(listener, token string) (string, acl.Groups, time.Time, error) {
		return all[listener].CheckWithGroups(token)
	}, nil
}
