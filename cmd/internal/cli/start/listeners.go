package start

import (
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/config"
)

// listeners returns the values of listeners and advertised.listeners after applying the flags to
// the properties of a file. A result is empty if no flag affects it.
//
// The flag --listen replaces all client listeners with one that has the name of the first. The flag
// --controller-listen does the same for controller listeners. Only --advertise changes the address
// that is advertised to clients. Package config decides which listeners the node's roles require.
func (s *options) listeners(file []config.Property) (listeners, advertised string) {
	names := listValue(file, "controller.listener.names")
	if len(names) == 0 {
		names = []string{"CONTROLLER"}
	}
	clients, controllers := splitListeners(listValue(file, "listeners"), names)
	clientsName := "PLAINTEXT"
	if len(clients) > 0 {
		clientsName, _, _ = strings.Cut(clients[0], "://")
	}
	if s.listen != "" || s.controllerListen != "" {
		listeners = joined(override(clients, clientsName, s.listen), override(controllers, names[0], s.controllerListen))
	}
	clients, controllers = splitListeners(listValue(file, "advertised.listeners"), names)
	if len(controllers) > 0 {
		controllers = override(controllers, names[0], s.controllerListen)
	}
	if len(controllers) > 0 && s.controllerListen != "" || s.advertise != "" {
		advertised = joined(override(clients, clientsName, s.advertise), controllers)
	}
	return listeners, advertised
}

// listValue returns the elements of a list property. The last occurrence of the property applies.
func listValue(properties []config.Property, name string) (values []string) {
	for _, p := range properties {
		if p.Name == name {
			values = strings.FieldsFunc(p.Value, func(r rune) bool { return r == ',' || r == ' ' })
		}
	}
	return values
}

// splitListeners separates the listeners whose name is in controllers from the others. Each
// listener has the form NAME://host:port.
func splitListeners(listeners, controllers []string) (others, named []string) {
	for _, l := range listeners {
		name, _, _ := strings.Cut(l, "://")
		if slices.ContainsFunc(controllers, func(c string) bool { return strings.EqualFold(c, name) }) {
			named = append(named, l)
		} else {
			others = append(others, l)
		}
	}
	return others, named
}

// override returns a single listener with the given address, or old if the address is empty.
func override(old []string, name, address string) []string {
	if address == "" {
		return old
	}
	return []string{name + "://" + address}
}

func joined(a, b []string) string { return strings.Join(slices.Concat(a, b), ",") }
