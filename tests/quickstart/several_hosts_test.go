package quickstart

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/testkit/hosts"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/shell"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// newMachine returns an administrator's machine without a context.
func newMachine(t *testing.T) *production {
	bin := t.TempDir()
	p := &production{t: t, session: &session{dir: t.TempDir(), env: []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "HOME=" + t.TempDir()}}}
	p.must(os.Symlink(node.Binary(t), filepath.Join(bin, "moldau")))
	return p
}

// start runs a command line in the background.
func (p *production) start(line string) *shell.Process {
	out, err := os.CreateTemp(p.dir, "log")
	p.must(err)
	process := shell.Start(p.t, p.dir, p.env, out, line)
	p.t.Cleanup(func() {
		if p.t.Failed() {
			p.t.Logf("%s:\n%s", line, process.Output())
		}
	})
	return process
}

// TestTrialOnOneMachine starts the nodes as moldau cluster init prints it, with the options that the page's
// own example does not use. The ports are fixed, so it needs its own network.
func TestTrialOnOneMachine(t *testing.T) {
	peer.Heavy(t)
	hosts.Run(t, func(*hosts.Network) {
		p := newMachine(t)
		out, err := p.try(`moldau cert init && moldau cluster init --dir 'my trial' --hosts 127.0.0.1,127.0.0.2 --controllers 127.0.0.3 --racks 127.0.0.1=a,127.0.0.2=b \
			--with all,rest,balancer --store "file://$PWD/store" --replication-path store --ca-cert certs/ca.pem --ca-key certs/ca-key.pem`)
		_, commands, _ := strings.Cut(out, "terminal:\n")
		if err != nil || strings.Count(commands, "moldau start") != 3 {
			t.Fatalf("%v:\n%s", err, out)
		}
		var nodes []*shell.Process
		for line := range strings.Lines(commands) {
			nodes = append(nodes, p.start(line))
		}
		for _, broker := range nodes[:2] { // the dedicated controller is last
			for _, service := range []string{"registry", "connect", "sql", "console", "rest", "balancer"} {
				wait.Contains(t, productionTimeout, "\nready "+service+"=https://127.0.0.", broker.Output)
			}
		}
		p.expect(`echo '"string"' >s.avsc && moldau schema register a s.avsc && moldau schema register b s.avsc --registry https://127.0.0.2:8081`, true, "")
		p.await("moldau backup now", "stored a whole backup")
		p.await("moldau doctor --strict", "")
		p.expect("moldau topic create events -r 2 && moldau config describe topic events --all | grep 'moldau.replication.path.*store'", true, "")
		wait.Contains(t, productionTimeout, "store-path-used", func() string {
			p.expect("seq 1000 | moldau produce events", true, "")
			return nodes[0].Output() + nodes[1].Output()
		})
	})
}

// TestLostPasswordOfGeneratedCluster removes the administrator, and follows the page about a lost password.
func TestLostPasswordOfGeneratedCluster(t *testing.T) {
	peer.Heavy(t)
	hosts.Run(t, func(*hosts.Network) {
		p := newMachine(t)
		p.expect("moldau cluster init --hosts 127.0.0.1 --with none", true, "")
		p.start("moldau start --config cluster/hosts/127.0.0.1/server.properties")
		p.await("moldau user list", "admin")
		p.expect("moldau user remove admin", false, "last administrator")
		p.expect("moldau user remove admin --yes", true, "removed")
		p.expect("moldau user list", false, "SASL_AUTHENTICATION_FAILED")
		_, pages := manualPages(t)
		block := codeBlock.FindStringSubmatch(pages["reset-a-lost-password.md"])[3]
		p.expect("set -e\n"+strings.ReplaceAll(block, "kafka1", "127.0.0.1"), true, "set the password")
		const login = " -b 127.0.0.1:9092 --tls-ca cluster/ca.pem --user admin --password-file admin.password"
		p.expect("moldau user list"+login, true, "admin")
	})
}

// TestServicesOnLoopback starts services on two hosts without authentication.
func TestServicesOnLoopback(t *testing.T) {
	peer.Heavy(t)
	hosts.Run(t, func(network *hosts.Network) {
		p := newMachine(t)
		first, second := network.Clients.Address(), network.AddHost()
		wait.Contains(t, productionTimeout, "group-rebalance-started group=connect-cluster", p.start(fmt.Sprintf(
			"moldau start --data 1 --listen %s:9092 --controller-listen %[1]s:9093 --voters 1@%[1]s:9093 --with connect,sql", first)).Output)
		line := ""
		for _, word := range second.Wrap() {
			line += clikit.ShellQuote(word) + " "
		}
		line += fmt.Sprintf("moldau start --data 2 --node-id 2 --listen %s:9092 --join %s:9093 --with connect,sql", second.Address(), first)
		p.expect(line, false, "listeners=http://"+second.Address()+":8083")

		p.start(line) // a node that has data keeps running
		for _, service := range []string{"connect", "sql"} {
			p.await("! moldau doctor -b "+first, "service-unreachable: The service "+service+" of node 2 advertises a loopback address")
		}
	})
}
