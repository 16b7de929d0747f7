package config

import (
	"path"
	"slices"
	"strconv"
	"strings"
)

// node determines the node's roles, identity, listeners, quorum and directories.
func (l *loader) node(b *Broker) {
	layers := b.Layers()
	v := func(name string) Value { return layers.effective(table.byBroker[name]).Value }
	l.identity(b, v)
	l.quorum(b, v)
	l.listeners(b, v)
	l.advertised(b, v)
	l.join(b, v)
	l.warnUnreachable(b)
	l.directories(b, v)
}

func (l *loader) set(name string) bool { _, ok := l.static[name]; return ok }

func (l *loader) identity(b *Broker, v func(string) Value) {
	b.NodeID = int32(v("node.id").Int)
	older := int32(v("broker.id").Int)
	switch {
	case older >= 0 && !l.set("node.id"):
		b.NodeID = older
		l.static["node.id"] = l.static["broker.id"]
	case older >= 0 && older != b.NodeID:
		l.fail("node.id %d and broker.id %d must be equal", b.NodeID, older)
	case l.set("node.id"):
		l.static["broker.id"] = l.static["node.id"] // both are described, as in Kafka
	}
}

// quorum reads the voters and the roles. If process.roles is not set, the node is both broker and
// controller if it is standalone, is a configured voter, or joins a cluster with a controller
// listener or as a known voter. Any other node is only a broker.
func (l *loader) quorum(b *Broker, v func(string) Value) {
	voters, err := parseVoters(v("controller.quorum.voters").List)
	l.failErr(err)
	b.Voters = voters
	for _, text := range v("moldau.upgrade.absent.nodes").List {
		id, err := strconv.ParseInt(text, 10, 32)
		if err != nil || id < 0 {
			l.fail("invalid value %q for moldau.upgrade.absent.nodes: must be a node ID", text)
		}
		b.AbsentNodes = append(b.AbsentNodes, int32(id))
	}
	voter := slices.ContainsFunc(voters, func(o Voter) bool { return o.ID == b.NodeID })
	roles := v("process.roles").List
	joinsAsBroker := l.set("controller.quorum.bootstrap.servers") && !l.controllerListener(v) && !l.votes
	if !l.set("process.roles") && !voter && (len(voters) > 0 || joinsAsBroker) {
		roles = []string{"broker"}
	}
	b.IsBroker = slices.Contains(roles, "broker")
	b.IsController = slices.Contains(roles, "controller")
	switch {
	case len(roles) == 0:
		l.fail("invalid value \"\" for process.roles: must include broker, controller or both")
	case b.IsController && len(voters) > 0 && !voter:
		l.fail("node %d is a controller, but controller.quorum.voters does not include it", b.NodeID)
	case !b.IsController && voter:
		l.fail("controller.quorum.voters includes node %d, but its process.roles is broker", b.NodeID)
	case !b.IsController && len(voters) == 0 && !l.set("controller.quorum.bootstrap.servers"):
		l.fail("a broker-only node requires controller.quorum.voters or controller.quorum.bootstrap.servers")
	}
}

// controllerListener reports whether listeners includes a controller listener.
func (l *loader) controllerListener(v func(string) Value) bool {
	if !l.set("listeners") {
		return false
	}
	listeners, _ := parseListeners("listeners", v("listeners").List) // the listeners method reports the error
	names := upper(v("controller.listener.names").List)
	return slices.ContainsFunc(listeners, func(o Listener) bool { return slices.Contains(names, o.Name) })
}

// listeners reads the listener addresses. If the roles are not set explicitly, the node gets the
// default listener for each role that has none.
func (l *loader) listeners(b *Broker, v func(string) Value) {
	listeners, err := parseListeners("listeners", v("listeners").List)
	l.failErr(err)
	controllers := upper(v("controller.listener.names").List)
	if len(controllers) == 0 {
		l.fail("invalid value \"\" for controller.listener.names: must be the name of a listener")
	}
	isController := func(o Listener) bool { return slices.Contains(controllers, o.Name) }
	_, named := b.ownVoter()
	b.ControllerAnywhere = !named && !l.controllerListener(v)
	if !l.set("listeners") {
		defaults := listeners
		listeners = nil
		for _, o := range defaults {
			if o.Name == "CONTROLLER" && len(controllers) > 0 {
				o.Name = controllers[0]
			}
			if isController(o) {
				o.Default = b.ControllerAnywhere && b.IsBroker // a controller-only node is useless on another port
				b.useVoterAddress(&o)
			}
			if isController(o) && b.IsController || !isController(o) && b.IsBroker {
				listeners = append(listeners, o)
			}
		}
	} else if !l.set("process.roles") && len(controllers) > 0 && len(listeners) > 0 {
		isClients := func(o Listener) bool { return !isController(o) }
		if b.IsController && !slices.ContainsFunc(listeners, isController) {
			own := Listener{Name: controllers[0], Host: "127.0.0.1", Port: 9093, Default: b.ControllerAnywhere}
			b.useVoterAddress(&own)
			if own.Default && portClash(append(slices.Clone(listeners), own)) != nil {
				own.Port = 0
			}
			listeners = append(listeners, own)
		}
		if b.IsBroker && !slices.ContainsFunc(listeners, isClients) {
			listeners = append(listeners, Listener{Name: "PLAINTEXT", Host: "127.0.0.1", Port: 9092})
		}
	}
	for i := range listeners {
		listeners[i].Controller = isController(listeners[i])
	}
	b.Listeners = listeners
	l.failErr(portClash(listeners))
	l.listenerRoles(b)
	l.protocols(b, controllers, v)
}

func (l *loader) listenerRoles(b *Broker) {
	clients, controllers := len(b.ClientListeners()), len(b.ControllerListeners())
	switch {
	case len(l.problems) > 0:
	case b.IsBroker && clients == 0:
		l.fail("listeners has no client listener: every listener is in controller.listener.names")
	case !b.IsBroker && clients > 0:
		l.fail("a controller-only node may have only the listeners in controller.listener.names")
	case b.IsController && controllers == 0:
		l.fail("listeners must include a listener from controller.listener.names")
	case !b.IsController && controllers > 0 && len(b.Voters) > 0 && !slices.ContainsFunc(b.Voters, func(v Voter) bool { return v.ID == b.NodeID }):
		l.fail("node %d is not in controller.quorum.voters, so it is only a broker: it must not have a listener from controller.listener.names", b.NodeID)
	case !b.IsController && controllers > 0:
		l.fail("a broker-only node must not have a listener from controller.listener.names")
	}
}

// protocols determines the security protocol of each listener, and of the controllers that this
// node connects to.
func (l *loader) protocols(b *Broker, controllers []string, v func(string) Value) {
	protocols, err := parseProtocols(v("listener.security.protocol.map").Text)
	if err != nil {
		l.failErr(err)
		return
	}
	if len(controllers) == 0 {
		return // already reported
	}
	if !l.set("listener.security.protocol.map") {
		for _, name := range controllers {
			if _, known := protocols[name]; !known {
				protocols[name] = "PLAINTEXT"
			}
		}
	}
	for i := range b.Listeners {
		o := &b.Listeners[i]
		protocol, known := protocols[o.Name]
		if !known {
			l.fail("listeners: %s has no security protocol: add it to listener.security.protocol.map", o.Name)
		}
		o.Protocol = protocol
	}
	b.ControllerListener = controllers[0]
	b.ControllerProtocol = protocols[controllers[0]]
}

func (l *loader) advertised(b *Broker, v func(string) Value) {
	clients := b.ClientListeners()
	b.Advertised, b.AdvertisedControllers = slices.Clone(clients), b.ControllerListeners()
	if l.set("advertised.listeners") {
		all, err := parseListeners("advertised.listeners", v("advertised.listeners").List)
		l.failErr(err)
		b.Advertised = nil
		for _, a := range all {
			at := slices.IndexFunc(b.Listeners, func(o Listener) bool { return o.Name == a.Name })
			switch {
			case at < 0:
				l.fail("advertised.listeners includes %s, which is not in listeners", a.Name)
			case !b.Listeners[at].Controller:
				b.Advertised = append(b.Advertised, a)
			default:
				a.Controller = true
				named := func(o Listener) bool { return o.Name == a.Name }
				b.AdvertisedControllers[slices.IndexFunc(b.AdvertisedControllers, named)] = a
			}
		}
	}
	if b.IsBroker && len(clients) > 0 && len(b.Advertised) == 0 {
		l.fail("advertised.listeners must include a client listener")
	}
	for _, a := range b.Advertised {
		if a.Host == "0.0.0.0" || a.Host == "::" {
			setting := "listeners"
			if l.set("advertised.listeners") {
				setting = "advertised.listeners"
			}
			l.failAt(setting, "%s is %s, which clients cannot connect to: set advertised.listeners=%s://HOST:%d with a host that clients can reach", setting, a, a.Name, a.Port)
		}
	}
	for i := range b.AdvertisedControllers {
		a := &b.AdvertisedControllers[i]
		if !wildcard(a.Host) {
			continue
		}
		a.Host = ""
		if len(b.Advertised) > 0 {
			a.Host = b.Advertised[0].Host // clients reach this host at that address
		}
	}
	l.interBroker(b, v)
}

// interBroker selects the inter-broker listener by name or, failing that, by protocol. The default
// is the first advertised listener.
func (l *loader) interBroker(b *Broker, v func(string) Value) {
	if !b.IsBroker || len(b.Advertised) == 0 {
		return
	}
	b.InterBroker = b.Advertised[0].Name
	wanted := strings.ToUpper(v("inter.broker.listener.name").Text)
	protocol := strings.ToUpper(trim(v("security.inter.broker.protocol").Text))
	for _, a := range b.Advertised {
		if wanted == "" && a.Name == protocol || a.Name == wanted {
			b.InterBroker = a.Name
		}
	}
	if at := slices.IndexFunc(b.Listeners, func(o Listener) bool { return o.Name == b.InterBroker }); wanted == "" && l.set("security.inter.broker.protocol") && b.Listeners[at].Protocol != protocol {
		l.fail("security.inter.broker.protocol is %s, but no advertised listener uses that protocol: set inter.broker.listener.name", protocol)
	}
	if wanted != "" && b.InterBroker != wanted {
		l.fail("inter.broker.listener.name %s is not among the advertised listeners", wanted)
	}
	if wanted != "" && l.set("security.inter.broker.protocol") {
		l.fail("only one of inter.broker.listener.name and security.inter.broker.protocol may be set")
	}
}

// join reads the controllers to join. A controller that lists only itself at localhost, as Kafka's
// sample file does, is a standalone node. A controller that lists only itself at a routable address
// may be a cluster member with a wrong address in its file, so it does not bootstrap a cluster.
func (l *loader) join(b *Broker, v func(string) Value) {
	for _, s := range v("controller.quorum.bootstrap.servers").List {
		host, port, err := splitHostPort(s)
		if err != nil || host == "" || port == 0 {
			l.fail("invalid value %q for controller.quorum.bootstrap.servers: must be host:port", s)
			continue
		}
		own := func(o Listener) bool { return o.Controller && o.Port == port && sameHost(o.Host, host) }
		if address := joinHostPort(host, port); slices.ContainsFunc(b.Listeners, own) {
			b.OwnJoin = address
		} else {
			b.Join = append(b.Join, address)
			clients := func(o Listener) bool { return !o.Controller && o.Port == port && sameHost(o.Host, host) }
			if slices.ContainsFunc(b.Listeners, clients) {
				l.warn("%scontroller.quorum.bootstrap.servers includes %s, which is this node's client listener: specify controller listeners",
					l.at("controller.quorum.bootstrap.servers"), address)
			}
		}
	}
	if len(b.Join) > 0 && len(b.Voters) > 0 {
		l.fail("only one of controller.quorum.voters and controller.quorum.bootstrap.servers may be set")
	}
}

// ownVoter returns this node's entry in controller.quorum.voters.
func (b *Broker) ownVoter() (Voter, bool) {
	i := slices.IndexFunc(b.Voters, func(v Voter) bool { return v.ID == b.NodeID })
	if i < 0 {
		return Voter{}, false
	}
	return b.Voters[i], true
}

// useVoterAddress moves a controller's default listener to the node's address in
// controller.quorum.voters.
func (b *Broker) useVoterAddress(o *Listener) {
	if v, ok := b.ownVoter(); ok {
		if o.Port = v.Port; !local(v.Host) {
			o.Host = ""
		}
	}
}

// warnUnreachable warns if other nodes would try to reach this node at an address that does not
// lead to it.
func (l *loader) warnUnreachable(b *Broker) {
	if own, ok := b.ownVoter(); ok && len(b.ControllerListeners()) > 0 {
		here := func(o Listener) bool { return o.Port == own.Port || o.Port == 0 }
		if !slices.ContainsFunc(b.ControllerListeners(), here) && !slices.ContainsFunc(b.AdvertisedControllers, here) {
			l.warn("%scontroller.quorum.voters lists this node at %s, but its controller listener is %s: other nodes cannot reach it unless that port is forwarded",
				l.at("controller.quorum.voters"), own.Address(), b.ControllerListeners()[0])
		}
	}
	elsewhere := func(v Voter) bool { return v.ID != b.NodeID && !local(v.Host) }
	if b.IsBroker && len(b.Advertised) > 0 && local(b.Advertised[0].Host) && slices.ContainsFunc(b.Voters, elsewhere) {
		l.warn("this broker advertises the loopback address %s, which other hosts cannot reach: set advertised.listeners=%s://HOST:%d with a host that they can reach",
			joinHostPort(b.Advertised[0].Host, b.Advertised[0].Port), b.Advertised[0].Name, b.Advertised[0].Port)
	}
}

func sameHost(listen, host string) bool {
	here := func(s string) bool { return s == "localhost" || s == "127.0.0.1" || s == "::1" }
	return listen == host || here(host) && (here(listen) || wildcard(listen))
}

func (l *loader) directories(b *Broker, v func(string) Value) {
	b.LogDirs = slices.Clone(v("log.dirs").List)
	if !l.set("log.dirs") && l.set("log.dir") {
		b.LogDirs = slices.Clone(v("log.dir").List)
	}
	if len(b.LogDirs) == 0 {
		l.fail("invalid value \"\" for log.dirs: must include at least one directory")
		return
	}
	listed := b.LogDirs
	b.LogDirs = nil
	for _, d := range listed {
		if d == "" {
			l.fail("log.dirs has an empty element")
		}
		clean := path.Clean(d) // the path identifies the directory, so normalize it
		if slices.Contains(b.LogDirs, clean) {
			l.warn("%slog.dirs includes %s twice: the duplicate is ignored", l.at("log.dirs"), d)
			continue
		}
		b.LogDirs = append(b.LogDirs, clean)
	}
	b.MetadataDir = b.LogDirs[0]
	if d := v("metadata.log.dir").Text; d != "" {
		b.MetadataDir = path.Clean(d)
	}
}

func upper(list []string) []string {
	out := make([]string, len(list))
	for i, s := range list {
		out[i] = strings.ToUpper(s)
	}
	return out
}
