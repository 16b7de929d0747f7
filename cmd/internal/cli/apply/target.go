package apply

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/client/declare"
	"github.com/moldau/moldau/internal/client/declare/resource"
)

// services holds the flags that select the services of a cluster.
type services struct {
	app               *clikit.App
	registry, connect string
}

func (s *services) register(c *cobra.Command) {
	const onThisHost = "the cluster's instance on this host"
	registry, connect := clikit.RegistryFlag(), clikit.ConnectFlag()
	registry.Default, connect.Default = onThisHost, onThisHost
	registry.Register(s.app, c, &s.registry, "the Schema Registry")
	connect.Register(s.app, c, &s.connect, "a Connect worker")
}

func registryConfig() declare.ID {
	return declare.ID{Kind: declare.Config, Name: resource.ConfigRegistry}
}

// target returns the cluster with the services that the kinds, or the settings of the registry, need.
func (s *services) target(client *admin.Client, kinds []declare.Kind, registrySettings bool) (t *declare.Target, err error) {
	t = &declare.Target{Admin: client, CheckPassword: s.app.Connector().CheckPassword, Caller: s.app.Connector().Principal()}
	if registrySettings || slices.Contains(kinds, declare.Schema) {
		t.Registry, err = findService(s.app, clikit.RegistryFlag(), s.registry, s.app.RegistryClient)
		if err != nil {
			return nil, err
		}
	}
	if slices.Contains(kinds, declare.Connector) {
		t.Connect, err = findService(s.app, clikit.ConnectFlag(), s.connect, s.app.ConnectClient)
	}
	return t, err
}

// findService returns nil if the address of the service is unknown.
func findService[C any](a *clikit.App, flag clikit.ServiceFlag, value string, open func(string) (*C, error)) (*C, error) {
	address, err := flag.Find(a, value)
	if address == "" {
		return nil, err
	}
	return open(address)
}

func kindList() string {
	names := []string{"all"}
	for _, kind := range declare.Kinds() {
		names = append(names, string(kind)+"s")
	}
	return strings.Join(names, ", ")
}

// parseKinds accepts the forms topics, topic and KafkaTopic, and the word all.
func parseKinds(names []string) (kinds []declare.Kind, err error) {
	for _, name := range names {
		switch kind := declare.Kind(strings.TrimSuffix(strings.TrimPrefix(strings.ToLower(strings.TrimSpace(name)), "kafka"), "s")); {
		case kind == "all":
			kinds = append(kinds, declare.Kinds()...)
		case slices.Contains(declare.Kinds(), kind):
			kinds = append(kinds, kind)
		default:
			return nil, clikit.Usagef("unknown kind %q: must be one of %s", name, kindList())
		}
	}
	return kinds, nil
}

// restrict returns the objects of a scope whose names match one of the patterns, if there are patterns.
// A user's name also matches the user's ACLs and quotas, and a group's name matches the group's config.
func restrict(scope declare.Scope, patterns []string) declare.Scope {
	if len(patterns) == 0 {
		return scope
	}
	prefixes := map[declare.Kind]string{declare.ACL: "User:", declare.Quota: "user=", declare.Config: resource.ConfigGroup + " "}
	return declare.Scope{Kinds: scope.Kinds, Match: func(id declare.ID) bool {
		short := strings.TrimPrefix(id.Name, prefixes[id.Kind])
		return scope.Contains(id) && slices.ContainsFunc(patterns, func(p string) bool { return matches(p, id.Name) || matches(p, short) })
	}}
}

// matches reports whether a name matches a pattern in which * stands for any text.
func matches(pattern, name string) bool {
	parts := strings.Split(pattern, "*")
	rest, ok := strings.CutPrefix(name, parts[0])
	if len(parts) == 1 {
		return name == pattern
	}
	for _, part := range parts[1 : len(parts)-1] {
		if ok {
			_, rest, ok = strings.Cut(rest, part)
		}
	}
	return ok && strings.HasSuffix(rest, parts[len(parts)-1])
}
