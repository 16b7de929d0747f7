package distributed

import (
	"net/http"
	"path"
	"strings"

	"github.com/moldau/moldau/connect/worker"
	"github.com/moldau/moldau/internal/service"
)

// securitySettings returns the security properties that only Kafka Connect has.
func securitySettings() []service.Setting {
	const policies = "org.apache.kafka.connect.connector.policy."
	var names []string
	for _, name := range []string{"All", "None", "Principal", "Allowlist"} {
		names = append(names, name, policies+name+"ConnectorClientConfigOverridePolicy")
	}
	return []service.Setting{
		{Name: "rest.extension.classes", Kind: service.List, OneOf: []string{service.BasicExtension},
			Doc: "REST extensions. Only Kafka's BasicAuthSecurityRestExtension is supported, which enables basic authentication with a password file."},
		{Name: "rest.advertised.listener", OneOf: []string{"http", "https"}, Doc: "Protocol of the listener that other workers use. The default is that of the first listener."},
		{Name: "admin.listeners", Kind: service.Unsupported, Doc: "only the empty value is supported, which disables the /admin routes"},
		{Name: "config.providers", Kind: service.List, Doc: "Configuration providers that connectors and this file may use. If this is not set, connectors may use file, dir and env."},
		{Name: "connector.host.identity.enable", Kind: service.Bool, Default: "false",
			Doc: "Whether connectors may use the worker's own cloud identity with MongoDB and with endpoints outside Azure and Google Cloud, and MongoDB and Redis connectors may connect to a metadata address."},
		{Name: worker.OverridePolicy, Default: "All", OneOf: names, Doc: "Which client properties a connector may override: All, None, Principal or Allowlist."},
		{Name: worker.OverrideAllowlist, Doc: "Client properties that a connector may override with the policy Allowlist."},
	}
}

// overridePolicy returns the settings that limit the client overrides of connectors.
func overridePolicy(set *service.Settings) map[string]string {
	out := map[string]string{}
	for _, name := range []string{worker.OverridePolicy, worker.OverrideAllowlist} {
		if set.Given(name) {
			out[name] = set.Text(name)
		}
	}
	return out
}

// restrictAdmin removes the /admin routes if admin.listeners is empty.
func restrictAdmin(set *service.Settings, api http.Handler) http.Handler {
	if !set.Given("admin.listeners") {
		return api
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(path.Clean(r.URL.Path)+"/", "/admin/") {
			service.Refuse(w, http.StatusNotFound, http.StatusNotFound, "HTTP 404 Not Found")
			return
		}
		api.ServeHTTP(w, r)
	})
}
