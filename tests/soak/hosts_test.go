package soak

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/testkit/hosts"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// childPorts holds the ports of the services that each node of moldau cluster init runs.
var childPorts = map[string]string{"console": "8080", "registry": "8081", "connect": "8083", "sql": "8088"}

// onHosts reports whether the primary cluster has the set-up of moldau cluster init. A run with an
// upgrade has standalone services on one host instead, so that it can upgrade them separately.
func (c *company) onHosts() bool { return c.network != nil }

// serverAddress returns the address at which all processes reach the database and the store.
func (c *company) serverAddress() string {
	if c.onHosts() {
		return c.network.Clients.Address()
	}
	return "127.0.0.1"
}

func (c *company) storeURL(prefix string) string {
	return strings.Replace(c.store.URL(prefix), "127.0.0.1", c.serverAddress(), 1)
}

// expose forwards the connections of the hosts to a server that listens on loopback.
func (c *company) expose(port int) {
	listener, err := net.Listen("tcp", fmt.Sprint(c.serverAddress(), ":", port))
	must(c, err)
	c.Cleanup(func() { listener.Close() })
	copyAll := func(to, from net.Conn) {
		_, _ = io.Copy(to, from) // faults break the connections
		to.Close()
	}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
			if err != nil {
				client.Close()
				continue
			}
			go copyAll(client, server)
			go copyAll(server, client)
		}
	}()
}

// initCluster creates the hosts and the files of the primary cluster. The other sites use its CA and the
// password of its administrator.
func (c *company) initCluster() *site {
	c.expose(c.databasePort)
	c.expose(c.store.Port)
	s := &site{name: "primary", voters: voters, kafka: map[string]string{}, urls: map[string]string{}}
	var addresses []string
	for _, name := range voters {
		addresses = append(addresses, c.addHost(s, name).Address())
	}
	for service := range childPorts {
		s.urls[service] = c.childURL(voters[0], service)
	}
	c.run(nil, fmt.Sprintf("moldau cluster init --hosts %s --store '%s'", strings.Join(addresses, ","), c.storeURL("primary")))
	c.run(nil, "ln -s cluster certs")
	c.writeFile("admin.password", c.secret("admin.password"))
	return s
}

func (c *company) secret(name string) string {
	return strings.TrimSpace(c.run(nil, "sed -n s/^"+name+"=//p cluster/secrets.properties"))
}

func (c *company) addHost(s *site, name string) *hosts.Host {
	h := c.network.AddHost()
	c.hosts[name], s.kafka[name] = h, h.Address()+":9092"
	return h
}

func (c *company) childURL(node, service string) string {
	return "https://" + c.hosts[node].Address() + ":" + childPorts[service]
}

// onHost returns a command line that runs on the host of a process, if it has one.
func (c *company) onHost(name, line string) string {
	if c.hosts[name] == nil {
		return line
	}
	var words []string
	for _, word := range c.hosts[name].Wrap() {
		words = append(words, clikit.ShellQuote(word))
	}
	return strings.Join(append(words, line), " ")
}

// installNode adds the properties of the test to the files of a host, and makes them its /etc/moldau.
func (c *company) installNode(name string) {
	h := c.hosts[name]
	dir := filepath.Join("cluster", "hosts", h.Address())
	extend := func(file string, lines ...string) {
		text, err := os.ReadFile(c.path(filepath.Join(dir, file)))
		must(c, err)
		c.writeFile(filepath.Join(dir, file), append([]string{string(text)}, lines...)...)
	}
	extend("server.properties", c.nodeProperties(c.primary, name)...)
	extend("connect.properties", workerProperties(c.childURL(name, "registry"))...)
	extend("sql.properties", sqlProperties(c.path("sql-"+name))...)
	h.Isolate("/etc")
	h.Bind(c.path(dir), "/etc/moldau")
}

func (c *company) startOnHost(name string) *member {
	line := "moldau start --config /etc/moldau/server.properties"
	if name == c.victim {
		line = c.withSmallDisk(line)
	}
	return c.add(name, "https://"+c.hosts[name].Address()+":9644", c.onHost(name, line))
}

// children returns the process IDs of a node's services.
func children(node *member) map[string]int {
	all := map[string]int{}
	stats, _ := filepath.Glob("/proc/[0-9]*/stat") // the pattern is valid
	for _, file := range stats {
		var pid, parent int
		var program, state string
		stat, _ := os.ReadFile(file) // the process may have exited
		line, _ := os.ReadFile(filepath.Join(filepath.Dir(file), "cmdline"))
		_, err := fmt.Sscan(string(stat), &pid, &program, &state, &parent)
		if args := strings.Split(string(line), "\x00"); err == nil && parent == node.process.Pid && len(args) > 1 {
			all[args[1]] = pid
		}
	}
	return all
}

// beginOnChild kills or pauses a service on one of the running nodes. The node restarts a killed service.
func (c *company) beginOnChild(e event) (end func()) {
	running := slices.DeleteFunc(clikit.SortedKeys(c.hosts), func(name string) bool { return c.members[name].process == nil })
	node := c.members[running[c.instances.IntN(len(running))]]
	pid, found := children(node)[e.target]
	if !found {
		c.Fatalf("%s does not run the service %s", node.name, e.target)
	}
	c.say("the fault affects the %s of %s", e.target, node.name)
	if e.kind == kill {
		node.childrenKilled++
		must(c, syscall.Kill(pid, syscall.SIGKILL))
		return func() {}
	}
	must(c, syscall.Kill(pid, syscall.SIGSTOP))
	return func() { must(c, syscall.Kill(pid, syscall.SIGCONT)) }
}

// childCrashed returns an error if a node has restarted more services than the schedule has killed.
func childCrashed(node *member) error {
	var exits []string
	for line := range strings.Lines(node.process.Output()) {
		if strings.Contains(line, "a service exited") && (strings.Contains(line, "status") || strings.Contains(line, "signal")) {
			exits = append(exits, line)
		}
	}
	return wait.Expect(len(exits) <= node.childrenKilled, "a service of %s has exited on its own:\n%s", node.name, strings.Join(exits, ""))
}

// awaitChildren waits until each instance of each service is ready.
func (c *company) awaitChildren() {
	c.Helper()
	for name := range c.hosts {
		for service := range childPorts {
			c.await(fmt.Sprintf("the %s of %s", service, name), func() error {
				_, err := c.get(target{url: c.childURL(name, service)}, "/readyz")
				return err
			})
		}
	}
}
