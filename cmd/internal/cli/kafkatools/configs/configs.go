// Package configs implements kafka-configs, which manages properties, quotas and SCRAM credentials.
package configs

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
)

// Tool returns kafka-configs.
func Tool() tool.Tool {
	return tool.Tool{Name: "kafka-configs", Class: "kafka.admin.ConfigCommand", Summary: "Describe and change dynamic properties, quotas and SCRAM credentials.", Run: run}
}

// Entity types.
const (
	topics        = "topics"
	clients       = "clients"
	users         = "users"
	brokers       = "brokers"
	ips           = "ips"
	clientMetrics = "client-metrics"
	groups        = "groups"
	brokerLoggers = "broker-loggers"
)

// shortcuts lists the options that give an entity's type together with its name. A type with
// defaults also has a flag with the suffix "-defaults".
var shortcuts = [...]struct {
	option, kind string
	defaults     bool
}{
	{"topic", topics, false}, {"client", clients, true}, {"user", users, true}, {"broker", brokers, true},
	{"ip", ips, true}, {"client-metrics", clientMetrics, false}, {"group", groups, false}, {"broker-logger", brokerLoggers, false},
}

func kinds() (all []string) {
	for _, s := range shortcuts {
		all = append(all, s.kind)
	}
	return all
}

func parser() options.Parser {
	list := []options.Option{
		tool.BootstrapServer(), tool.BootstrapController(), tool.CommandConfig(),
		options.Flag("describe", "show the dynamic properties of entities"),
		options.Flag("all", "also show static and default properties"),
		options.Flag("alter", "change properties of an entity"),
		options.String("add-config", "NAME=VALUE,...", "properties to set; put a value that contains commas in square brackets"),
		options.String("add-config-file", "FILE", "file with properties to set"),
		options.String("delete-config", "NAME,...", "properties to remove").Split(),
		options.String("entity-type", "TYPE", "one of "+strings.Join(kinds(), ", ")).Repeated(),
		options.String("entity-name", "NAME", "name of the entity").Repeated(),
		options.Flag("entity-default", "select the default entity of the type"),
	}
	for _, s := range shortcuts {
		list = append(list, options.String(s.option, "NAME", "same as --entity-type "+s.kind+" --entity-name NAME"))
		if s.defaults {
			list = append(list, options.Flag(s.option+"-defaults", "same as --entity-type "+s.kind+" --entity-default"))
		}
	}
	return options.Parser{Options: list}
}

// entity holds the types and the names on the command line. They correspond by position, and there
// may be fewer names than types. An empty name selects the default entity.
type entity struct {
	kinds, names []string
	shortcut     bool
}

func entityOf(c *tool.Call) entity {
	e := entity{kinds: c.Strings("entity-type")}
	given := c.Strings("entity-name")
	for _, option := range c.Order {
		switch option {
		case "entity-name":
			e.names, given = append(e.names, given[0]), given[1:]
		case "entity-default":
			e.names = append(e.names, "")
		}
	}
	for _, suffix := range []string{"", "-defaults"} {
		for _, s := range shortcuts {
			if c.Has(s.option + suffix) {
				e.kinds, e.names, e.shortcut = append(e.kinds, s.kind), append(e.names, c.String(s.option+suffix)), true
			}
		}
	}
	return e
}

func (e entity) is(kinds ...string) bool {
	return slices.ContainsFunc(e.kinds, func(kind string) bool { return slices.Contains(kinds, kind) })
}

// singular returns an entity type without its last letter, as Kafka prints it.
func singular(kind string) string { return kind[:len(kind)-1] }

func check(c *tool.Call, e entity) error {
	err := cmp.Or(
		options.Reject(c.Count("alter", "describe") != 1, "Command must include exactly one action: --describe, --alter"),
		c.Exclude("describe", "add-config", "delete-config"),
		options.Reject(java.Duplicates(e.kinds) != nil, "Duplicate entity type(s) specified: %s", strings.Join(java.Duplicates(e.kinds), ",")),
		options.Reject(!c.Has("bootstrap-server", "bootstrap-controller"), "Either --bootstrap-server or --bootstrap-controller must be specified."),
	)
	for _, kind := range e.kinds {
		err = cmp.Or(err, options.Reject(!slices.Contains(kinds(), kind),
			"Invalid entity type %s, the entity type must be one of %s with a --bootstrap-server or --bootstrap-controller argument", kind, strings.Join(kinds(), ", ")))
	}
	err = cmp.Or(err,
		options.Reject(len(e.kinds) == 0, "At least one entity type must be specified"),
		options.Reject(len(e.kinds) > 2 || len(e.kinds) == 2 && !(e.is(users) && e.is(clients)), "Only 'users' and 'clients' entity types may be specified together"),
		options.Reject(e.shortcut && c.Has("entity-name", "entity-type", "entity-default"), "--entity-{type,name,default} should not be used in conjunction with specific entity flags"),
		options.Reject(c.Count("bootstrap-server", "bootstrap-controller") == 2, "Only one of --bootstrap-server or --bootstrap-controller can be specified"),
	)
	if err != nil {
		return err
	}
	return cmp.Or(checkNames(e), checkAction(c, e))
}

func checkNames(e entity) error {
	for _, name := range e.names {
		if name == "" {
			continue
		}
		if _, err := strconv.ParseInt(name, 10, 32); err != nil && e.is(brokers, brokerLoggers) {
			return options.Errorf("The entity name for %s must be a valid integer broker id, but it is: %s", e.kinds[0], name)
		}
		if e.is(ips) {
			if _, err := net.LookupHost(name); err != nil {
				return options.Errorf("The entity name for ips must be a valid IP or resolvable host, but it is: %s", name)
			}
		}
	}
	return nil
}

func checkAction(c *tool.Call, e entity) error {
	named := slices.ContainsFunc(e.names, func(name string) bool { return name != "" })
	hasDefault, kind := e.is(users, clients, brokers, ips), strings.Join(e.kinds, ",")
	if c.Has("describe") {
		return cmp.Or(
			options.Reject(!hasDefault && c.Has("entity-default"), "--entity-default must not be specified with --describe of %s", kind),
			options.Reject(e.is(brokerLoggers) && !named, "An entity name must be specified with --describe of %s", kind),
			options.Reject(len(e.names) > len(e.kinds) && e.is(users, clients, ips), "More entity names specified than entity types"),
		)
	}
	return cmp.Or(
		options.Reject(hasDefault && len(e.names) == 0, "An entity-name or default entity must be specified with --alter of users, clients, brokers or ips"),
		options.Reject(!hasDefault && !named, "An entity name must be specified with --alter of %s", kind),
		options.Reject(c.Count("add-config", "add-config-file") == 2, "Only one of --add-config or --add-config-file must be specified"),
		options.Reject(!c.Has("add-config", "add-config-file", "delete-config"), "At least one of --add-config, --add-config-file, or --delete-config must be specified with --alter"),
		options.Reject(len(e.names) != len(e.kinds), "An entity name must be specified for every entity type"),
	)
}

func run(c *tool.Call) error {
	if err := c.Parse(parser()); err != nil {
		return err
	}
	e := entityOf(c)
	if err := check(c, e); err != nil {
		return err
	}
	client, err := c.Admin()
	switch {
	case err != nil:
		return err
	case c.Has("describe") && e.is(users, clients, ips):
		return describeQuotasAndUsers(c, client, e)
	case c.Has("describe"):
		return describeResources(c, client, e)
	}
	changes, err := changesOf(c)
	switch {
	case err != nil:
	case e.is(users, clients, ips):
		err = alterQuotasOrUser(client, e, changes)
	default:
		err = alterResource(client, e, changes)
	}
	switch {
	case err != nil:
	case e.names[0] == "":
		c.Printf("Completed updating default config for %s in the cluster.\n", e.kinds[0])
	default:
		c.Printf("Completed updating config for %s %s.\n", singular(e.kinds[0]), e.names[0])
	}
	return err
}
