package convert

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
)

// ownRegistryURL selects Options.Registry. No server can have that name.
const ownRegistryURL = "http://registry-of-the-node.invalid"

// UseOwnRegistry makes a configuration that names no registry use Options.Registry.
func (k *Kind) UseOwnRegistry(values map[string]string) {
	for _, name := range []string{"schema.registry.url", "avro.schema.registry.url"} {
		if k.knows(name) && strings.TrimSpace(values[name]) == "" {
			values[name] = ownRegistryURL
		}
	}
}

// LoginProblems reports a registry that requires credentials, if the configuration has none. It ignores other
// failures, because a connector can be created before its registry runs.
func (k *Kind) LoginProblems(ctx context.Context, values map[string]string, client *http.Client) []sdk.Problem {
	c, _ := sdk.NewConfig(k.Keys, values)
	if !k.knows("schema.registry.url") || client == nil {
		return nil
	}
	address, _, _ := strings.Cut(c.Text("schema.registry.url"), ",")
	address = strings.TrimSuffix(strings.TrimSpace(address), "/")
	login := c.Text("basic.auth.user.info") + c.Text("bearer.auth.token") + c.Text("proxy.host")
	if address == ownRegistryURL || login != "" || strings.Contains(address, "@") {
		return nil
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, address+"/schemas/types", nil)
	if err != nil {
		return nil
	}
	resp, err := client.Do(r)
	if err != nil {
		return nil
	}
	_ = resp.Body.Close()
	if resp.StatusCode != http.StatusUnauthorized {
		return nil
	}
	text := fmt.Sprintf("the registry at %s requires credentials: set this property to USER:PASSWORD", address)
	return []sdk.Problem{{Key: "basic.auth.user.info", Text: text}}
}
