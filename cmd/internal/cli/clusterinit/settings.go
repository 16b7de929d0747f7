package clusterinit

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/protocol/zones"
	"github.com/moldau/moldau/internal/security/redact"
	"github.com/moldau/moldau/internal/service"
)

// The names of the ports that belong to no service.
const clientPort, controllerPort, httpPort, postgresPort = "kafka", "controller", "http", "postgres"

// defaultPorts returns the ports by the names of --ports.
func defaultPorts(services []service.Definition) map[string]int {
	ports := map[string]int{clientPort: 9092, controllerPort: 9093, httpPort: 9644, postgresPort: 5433}
	for _, def := range services {
		if len(def.Remotes) == 0 {
			ports[def.Name] = def.Port
		}
	}
	return ports
}

// setPorts applies the pairs NAME=PORT of --ports.
func (l *layout) setPorts(pairs []string, defaults map[string]int, isNew bool) error {
	ports := maps.Clone(defaults)
	maps.Copy(ports, l.Ports)
	for _, pair := range pairs {
		name, text, _ := strings.Cut(pair, "=")
		port, err := strconv.ParseUint(text, 10, 16)
		isFixed := !isNew && (name == clientPort || name == controllerPort)
		switch {
		case defaults[name] == 0 || err != nil:
			known := strings.Join(clikit.SortedKeys(defaults), ", ")
			return fmt.Errorf("invalid value %q for --ports: must be NAME=PORT, with one of the names %s", pair, known)
		case port < 1024:
			return fmt.Errorf("invalid value %q for --ports: the node's user cannot listen below 1024", pair)
		case isFixed && ports[name] != int(port):
			return fmt.Errorf("the port %s cannot change, because nodes and clients depend on it", name)
		}
		ports[name] = int(port)
	}
	used := map[int]string{}
	for _, name := range append([]string{clientPort, controllerPort, httpPort, postgresPort}, l.Services...) {
		if other := used[ports[name]]; other != "" {
			return fmt.Errorf("%s and %s would both use the port %d: change one with --ports", other, name, ports[name])
		}
		used[ports[name]] = name
	}
	maps.DeleteFunc(ports, func(name string, port int) bool { return port == defaults[name] })
	l.Ports = ports
	return nil
}

// checkData validates the directory of --data. The unit's sandbox makes some directories read-only.
func (l *layout) checkData() error {
	switch {
	case l.Data == "":
		return nil
	case l.isTrial():
		return errors.New("a trial keeps its data in --dir, so --data does not apply")
	case !regexp.MustCompile(`^(/[\w.-]+)+$`).MatchString(l.Data) || path.Clean(l.Data) != l.Data:
		return fmt.Errorf("invalid value %q for --data: must be an absolute path without special characters", l.Data)
	case regexp.MustCompile(`^/(usr|boot|efi|etc|proc|sys|dev|run|var/lib/moldau/connect)(/|$)`).MatchString(l.Data):
		return fmt.Errorf("invalid value %q for --data: the node cannot keep its data there", l.Data)
	}
	return nil
}

// setNames applies --extra-names and --remove-names, whose elements are NAME or HOST=NAME.
func (l *layout) setNames(added, removed []string) error {
	for i, element := range slices.Concat(added, removed) {
		list, name := &l.ExtraNames, canonicalHost(element)
		if hostName, own, isOwn := strings.Cut(element, "="); isOwn {
			at := slices.Index(names(l.Hosts), canonicalHost(hostName))
			if at < 0 {
				return fmt.Errorf("invalid name %q: %q is not a host of the cluster", element, hostName)
			}
			list, name = &l.Hosts[at].ExtraNames, canonicalHost(own)
		}
		others := slices.DeleteFunc(slices.Clone(*list), func(other string) bool { return other == name })
		switch {
		case hostProblem(name) != "":
			return fmt.Errorf("invalid name %q: %s", element, hostProblem(name))
		case i < len(added):
			*list = slices.Sorted(slices.Values(append(others, name)))
		case len(others) == len(*list):
			return fmt.Errorf("invalid value %q for --remove-names: --extra-names has not added it", element)
		default:
			*list = others
		}
	}
	return nil
}

// certifiedNames returns the names in the certificates of hosts. That of a single host comes first.
func (l *layout) certifiedNames(hosts ...host) (all []string) {
	for _, h := range hosts {
		for _, name := range slices.Concat([]string{h.Name}, h.ExtraNames, l.ExtraNames) {
			if !slices.Contains(all, name) {
				all = append(all, name)
			}
		}
	}
	return all
}

// flagOf returns the flag that owns a property. The generated files depend on its value, or it differs between hosts.
func flagOf(name string) string {
	if strings.HasSuffix(name, ":listeners") {
		return "--ports"
	}
	return map[string]string{
		"node.id": "--hosts", "broker.id": "--hosts", "process.roles": "--controllers", "broker.rack": "--racks",
		"controller.quorum.voters": "--replace-hosts", "controller.quorum.bootstrap.servers": "--replace-hosts",
		"listeners": "--ports", "advertised.listeners": "--ports", "moldau.http.listen": "--ports",
		"log.dirs": "--data", "log.dir": "--data", "moldau.services": "--with",
		"moldau.store.url": "--store", zones.PathProperty: "--replication-path",
	}[name]
}

// setProperties applies --set and --unset.
func (l *layout) setProperties(pairs, removed []string) error {
	l.Properties = maps.Collect(maps.All(l.Properties))
	for _, name := range removed {
		if _, isSet := l.Properties[name]; !isSet {
			return fmt.Errorf("invalid value %q for --unset: --set has not set that property", name)
		}
		delete(l.Properties, name)
	}
	for _, pair := range pairs {
		name, value, hasValue := strings.Cut(pair, "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		switch {
		case !hasValue || !regexp.MustCompile(`^(\w+:)?\w[\w.-]*$`).MatchString(name):
			return fmt.Errorf("invalid value %q for --set: must be NAME=VALUE or SERVICE:NAME=VALUE", redact.Text(pair))
		case strings.ContainsFunc(value, unicode.IsControl):
			return fmt.Errorf("the value of %s must be one line of text", name)
		case flagOf(name) != "":
			return fmt.Errorf("--set cannot change %s: use %s, or edit the hosts' files", name, flagOf(name))
		case isSecret(name, value):
			const format = "%s has a secret, which %s must not hold: put it into a file in each host's directory, " +
				"and set the property to '${file:/etc/moldau/FILE:KEY}'"
			return fmt.Errorf(format, name, layoutFile)
		}
		l.Properties[name] = value
	}
	return nil
}

func isSecret(name, value string) bool {
	if value == "" || strings.Contains(value, "${") {
		return false
	}
	if entry := config.Lookup(config.ScopeBroker, name); entry != nil && !entry.Sensitive {
		return redact.Value(value) != value
	}
	isPath := strings.HasPrefix(value, "/") || strings.HasPrefix(value, "file://")
	return redact.Value(value) != value || (redact.IsSecretName(name) && !isPath)
}

// withProperties applies --set to the generated file of a service, or of the node if service is empty.
func (l *layout) withProperties(service, generated string) string {
	f, _ := parsePropertyFile("", generated) // it is valid
	const heading = "\n# The properties of 'moldau cluster init --set'.\n"
	for _, key := range clikit.SortedKeys(l.Properties) {
		owner, name := splitKey(key)
		if owner != service {
			continue
		}
		if f.get(name).name == "" && !strings.Contains(f.String(), heading) {
			f.parts = append(f.parts, filePart{text: heading})
		}
		f.set(name, filePart{name: name, text: name + "=" + strings.ReplaceAll(l.Properties[key], `\`, `\\`) + "\n"})
	}
	return f.String()
}

// splitKey splits SERVICE:NAME. The service is empty for a property of the node.
func splitKey(key string) (service, name string) {
	service, name, isOfService := strings.Cut(key, ":")
	if !isOfService {
		return "", key
	}
	return service, name
}

// checkProperties rejects the properties of --set that the nodes or the services would reject, or do not know.
func (r renderer) checkProperties(keys []string, services []service.Definition) error {
	for _, key := range keys {
		owner, name := splitKey(key)
		at := slices.IndexFunc(services, func(def service.Definition) bool { return def.Name == owner })
		var err error
		switch {
		case owner == "" && config.Unknown(config.ScopeBroker, name) != "":
			err = errors.New(config.Unknown(config.ScopeBroker, name))
		case owner == "":
			err = checkRequiredElement(name, r.Properties[key])
		case at < 0 || !slices.Contains(r.Services, owner):
			err = fmt.Errorf("the cluster does not run the service %s", owner)
		case !strings.Contains(r.Properties[key], "${"):
			err = checkServiceProperty(&services[at], properties.Property{Name: name, Value: r.Properties[key]})
		}
		if err != nil {
			return err
		}
	}
	if len(keys) == 0 {
		return nil
	}
	// Only the hosts can resolve a reference to a secret.
	checked := *r.layout
	checked.Properties = maps.Clone(r.Properties)
	maps.DeleteFunc(checked.Properties, func(_, value string) bool { return strings.Contains(value, "${") })
	for _, h := range r.Hosts {
		text := checked.withProperties("", strings.ReplaceAll(r.generatedProperties(h), "${file:", "secret"))
		list, err := config.ParseProperties(hostPath(h, serverFile), strings.NewReader(text))
		if err == nil {
			isProvider := func(p config.Property) bool { return strings.HasPrefix(p.Name, "config.providers") }
			_, _, err = config.Load(slices.DeleteFunc(list, isProvider))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkRequiredElement rejects a list without the element that the generated files depend on. A node would accept it,
// but could not work with the other nodes after its restart.
func checkRequiredElement(name, list string) error {
	required := map[string]string{
		"super.users": "User:" + nodeUser, "config.providers": "file", "sasl.enabled.mechanisms": "SCRAM-SHA-512",
	}[name]
	elements := regexp.MustCompile(`\s*[,;]\s*`).Split(list, -1)
	if required == "" || strings.Contains(list, "${") || slices.Contains(elements, required) {
		return nil
	}
	const format = "%s must include %s, which the cluster needs: --set replaces the whole list in %s"
	return fmt.Errorf(format, name, required, serverFile)
}

func checkServiceProperty(def *service.Definition, p properties.Property) error {
	_, warnings, err := service.Load(def, []properties.Property{p})
	if err == nil && len(warnings) > 0 {
		err = errors.New(warnings[0])
	}
	return err
}
