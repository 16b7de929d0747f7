package services

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/security/providers"
	"github.com/moldau/moldau/internal/security/secprops"
	"github.com/moldau/moldau/internal/service"
)

// Login provides a node's services with the properties that they need to connect to it. If the
// listener requires SASL, each service gets its own user, with ACLs for its own topics and groups.
// The password is regenerated at each start, unless the instances share their user. It is passed on
// the service's standard input, which other processes cannot read.
type Login struct {
	Config     *config.Broker
	Bound      map[string]string                                                // bound addresses by listener name
	CreateUser func(name string, rules []acl.Rule) (password string, err error) // creates a user with these ACLs
	Audit      func(audit.Entry)                                                // records the audit entries of services; nil without an audit log
}

// passwordMechanisms are the SASL mechanisms that services can use, in order of preference.
var passwordMechanisms = []string{"SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"} //glob:ok a constant

// listener returns the listener for services. If authorization is enabled, it prefers the first
// SASL listener.
func (s *Login) listener() config.Listener {
	all := s.Config.ClientListeners()
	if i := slices.IndexFunc(all, config.Listener.SASL); i >= 0 && s.Config.Authorize {
		return all[i]
	}
	return all[0]
}

// listenerFor returns the first client listener with a protocol, or else the first client listener.
func (s *Login) listenerFor(protocol string) config.Listener {
	all := s.Config.ClientListeners()
	return all[max(0, slices.IndexFunc(all, func(l config.Listener) bool { return l.Protocol == protocol }))]
}

// Prepare returns the broker address for a service, and the properties to connect to it. The
// service's own properties file, which may be empty, and its variables take precedence.
func (s *Login) Prepare(def *service.Definition, file string, variables ...properties.Property) (broker string, given []properties.Property, err error) {
	own, err := ReadProperties(file)
	if err == nil {
		own, err = Resolve(append(own, variables...))
	}
	if err != nil {
		return "", nil, err
	}
	l := s.listener()
	if hasConnectionProperties(def, own) {
		l = s.listenerFor(protocolOf(def, own))
	} else if given, err = s.connection(def, l, own); err != nil {
		return "", nil, err
	}
	broker = s.Bound[l.Name]
	if a := s.advertised(l); l.TLS() && a.Host != "" && a.Port != 0 { // use the host name that the certificate has
		broker = a.Address()
	}
	return broker, append(given, s.inherit(def, l, given, own)...), nil
}

// connection returns the properties with which a service connects to a listener. It creates the service's user.
func (s *Login) connection(def *service.Definition, l config.Listener, own []properties.Property) (given []properties.Property, err error) {
	if l.Protocol == "PLAINTEXT" {
		return nil, nil
	}
	add := func(name, value string) { given = append(given, properties.Property{Name: name, Value: value}) }
	add("security.protocol", l.Protocol)
	if l.TLS() {
		for _, name := range clientTLSProperties(s.Config.ListenerValue(l.Name, "ssl.client.auth")) {
			if text := s.Config.ListenerValue(l.Name, name); text != "" || name == "ssl.endpoint.identification.algorithm" {
				add(name, text)
			}
		}
	}
	if !l.SASL() {
		return given, nil
	}
	login, err := s.Config.Login(l.Name)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(passwordMechanisms, func(m string) bool { return slices.Contains(login.Mechanisms, m) })
	if i < 0 {
		return nil, fmt.Errorf("listener %s does not support password authentication: give the service its own sasl.* properties with --with %s=FILE", l.Name, def.Name)
	}
	settings, _, err := service.Load(def, own)
	if err != nil {
		return nil, err
	}
	var rules []acl.Rule
	if def.Rights != nil {
		rules = def.Rights(settings)
	}
	name := s.userOf(def.Name)
	password, err := s.CreateUser(name, rules)
	if err != nil {
		return nil, err
	}
	add("sasl.mechanism", passwordMechanisms[i])
	add("sasl.jaas.config", admin.JAASConfig(name, password))
	add("authentication.method", "BASIC") // otherwise any client of the service's port would act with this user's permissions
	second, err := s.secondUser(def.SecondUser, settings)
	return append(given, second...), err
}

// secondUser creates a service's second user, if it needs one, and returns the properties with its credentials.
func (s *Login) secondUser(u *service.SecondUser, settings *service.Settings) ([]properties.Property, error) {
	if u == nil || len(u.Rights(settings)) == 0 || settings.Given(u.UserSetting) {
		return nil, nil
	}
	name := s.userOf(u.Name)
	password, err := s.CreateUser(name, u.Rights(settings))
	return []properties.Property{{Name: u.UserSetting, Value: name}, {Name: u.PasswordSetting, Value: password}}, err
}

// checkCallers returns an error if a service would connect with the node's certificate, and thus as
// a super user, on behalf of callers that it does not authenticate.
func checkCallers(def *service.Definition, file string, given []properties.Property, authorize bool, variables ...properties.Property) error {
	own, err := ReadProperties(file)
	has := func(names ...string) func(properties.Property) bool {
		return func(p properties.Property) bool { return slices.Contains(names, p.Name) }
	}
	last := map[string]string{} // Compose passes an unset variable as an empty one
	for _, p := range slices.Concat(given, own, variables) {
		last[p.Name] = strings.TrimSpace(p.Value)
	}
	if err != nil || !authorize || !slices.ContainsFunc(given, has("ssl.keystore.location", "ssl.keystore.key")) ||
		last["authentication.method"]+last["rest.extension.classes"] != "" {
		return err
	}
	return fmt.Errorf("any caller would have the permissions of the node's certificate: set authentication.method in a file for --with %s=FILE (NONE accepts this risk)", def.Name)
}

// userOf returns the name of a service's user.
func (s *Login) userOf(name string) string {
	if s.Config.ServicesSecret != "" {
		return "moldau-" + name + s.Config.ServicesUserSuffix
	}
	return broker.ServiceUserName(name, s.Config.NodeID)
}

// clientTLSProperties returns the names of the listener properties that its clients also need.
func clientTLSProperties(auth string) []string {
	names := []string{
		"ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.type", "ssl.truststore.certificates",
		"ssl.endpoint.identification.algorithm", "ssl.enabled.protocols", "ssl.cipher.suites",
	}
	if strings.EqualFold(auth, "required") {
		names = append(names, keystoreProperties()...)
	}
	return names
}

// hasConnectionProperties reports whether a service's file configures its own connection to the
// cluster.
func hasConnectionProperties(def *service.Definition, own []properties.Property) bool {
	return slices.ContainsFunc(own, func(p properties.Property) bool {
		name := strings.TrimPrefix(p.Name, def.Prefix)
		return name == "security.protocol" || name == "sasl.jaas.config" || name == "bootstrap.servers"
	})
}

// protocolOf returns the security protocol that a service's file selects.
func protocolOf(def *service.Definition, own []properties.Property) string {
	for _, name := range []string{def.Prefix + "security.protocol", "security.protocol"} {
		for _, p := range slices.Backward(own) {
			if p.Name == name {
				return strings.ToUpper(strings.TrimSpace(p.Value))
			}
		}
	}
	return "PLAINTEXT"
}

// ReadProperties reads a properties file. It returns nil if name is empty.
func ReadProperties(name string) ([]properties.Property, error) {
	if name == "" {
		return nil, nil
	}
	file, err := os.Open(name)
	if err != nil {
		return nil, fmt.Errorf("read the configuration: %w", err)
	}
	defer file.Close()
	list, err := secprops.Parse(name, file)
	for i := range list {
		list[i].Name = strings.TrimSpace(list[i].Name) // as service.Load does, so that all readers of the file agree
	}
	return list, err
}

// Resolve replaces the references to the configuration providers that the properties declare.
func Resolve(given []properties.Property) ([]properties.Property, error) {
	return providers.Resolve(given, providers.System{ReadFile: os.ReadFile, LookupEnv: os.LookupEnv})
}

// sendProperties writes properties to a child, followed by an empty line.
func sendProperties(w io.Writer, given []properties.Property) error {
	var b strings.Builder
	for _, p := range given {
		fmt.Fprintf(&b, "%s=%q\n", p.Name, p.Value)
	}
	_, err := io.WriteString(w, b.String()+"\n")
	return err
}

// receiveProperties reads the output of sendProperties. It does not consume any later input.
func receiveProperties(r *bufio.Reader) (given []properties.Property, err error) {
	for {
		line, err := r.ReadString('\n')
		if err != nil {
			return nil, errors.Join(errors.New("the parent node has exited"), err)
		}
		if line = strings.TrimSuffix(line, "\n"); line == "" {
			return given, nil
		}
		name, quoted, _ := strings.Cut(line, "=")
		value := ""
		if _, err := fmt.Sscanf(quoted, "%q", &value); err != nil {
			return nil, fmt.Errorf("cannot parse property %s from the parent node", name)
		}
		given = append(given, properties.Property{Name: name, Value: value})
	}
}
