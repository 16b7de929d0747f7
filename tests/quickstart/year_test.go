package quickstart

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/hosts"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	restartPage = "restart-and-upgrade.md"

	changeSection, replaceSection = "Change a property", "Remove or replace a host"
)

// TestYearOfGeneratedCluster follows the manual under systemd while an application writes. It upgrades a cluster of
// the latest release, rotates its secrets, changes a property, replaces a controller, and loses and restores all hosts.
func TestYearOfGeneratedCluster(t *testing.T) {
	peer.Heavy(t)
	needsSystemd(t)
	peer.Program(t, "dpkg-deb")
	released := func() string { return node.Released(t, node.LatestRelease) }
	hosts.RunPrepared(t, released, func(network *hosts.Network, released string) {
		root, _ := manualPages(t)
		first, later := []string{"kafka1", "kafka2", "kafka3"}, []string{"kafka5", "kafka2", "kafka3"}
		p := newProduction(t, root, network, released, append(first, "kafka5")...)
		p.install("--store s3://my-bucket/prod")
		p.expect("echo num.partitions=2 >>cluster/hosts/kafka1/server.properties", true, "")
		_, abandonLoad := p.load()

		p.program = node.Binary(t)
		p.buildPackage(root)
		p.expect("cp "+p.program+" /usr/bin/moldau", true, "")
		p.follow(restartPage, "A generated cluster")
		const held = "ssh kafka1 'touch /run/moldau-hold-restart && dpkg -i moldau.deb && rm /run/moldau-hold-restart'"
		p.expect("ssh kafka1 test ! -e /run/moldau-hold-restart && "+held, true, "does not restart the node")
		p.checkUpgrade(first)
		p.await("moldau cluster finalize", "level 5")
		p.checkWork(first, "upgraded")

		p.follow(rotationPage, "Rotate all secrets of a cluster")
		p.checkWork(first, "rotated")

		p.follow(productionPage, changeSection)
		for id := range len(first) {
			const describe = "moldau config describe broker %d --all | grep 'auto.create.topics.enable *false'"
			p.expect(fmt.Sprintf(describe, id+1), true, "")
		}

		p.renew("kafka5") // with the new version
		p.powerOff("kafka1")
		for _, command := range []string{"schema list", "connector list", "sql -e 'SHOW QUERIES'", "get all"} {
			p.await("moldau "+command, "")
		}
		p.follow(productionPage, replaceSection)
		p.expect("moldau cluster quorum | grep 'voter.*kafka5:9093'", true, "")
		p.expect("moldau config describe broker 1 --all | grep 'num.partitions *2'", true, "")
		p.checkWork(later, "replaced")

		p.expect("moldau backup now", true, "stored a whole backup")
		backedUp := p.written.Load()
		p.await("moldau backup now", "stored a whole backup")
		wait.True(t, productionTimeout, "the load continues", func() bool { return p.written.Load() > backedUp })
		abandonLoad()
		p.renew(later...)
		p.followRunbook("All disks lost")
		p.written.Store(p.checkRecords(backedUp, p.written.Load()+1))
		stopLoad := p.startLoad()
		p.checkWork(later, "restored")
		stopLoad()
		p.await("moldau backup now && moldau backup verify", "intact")
		p.expect("ssh kafka5 systemctl cat moldau | grep -c -e --restore", false, "0")

		p.checkBoot(later)
		p.checkRecords(p.written.Load(), p.written.Load())
		p.await("moldau doctor --strict", "")
	})
}

// buildPackage writes moldau.deb with the current binary, and the script with which the real package restarts a node.
// On node 3, it always restarts the node, as the package of 0.5.0 does.
func (p *production) buildPackage(root string) {
	dir := p.t.TempDir()
	writeFile(p.t, filepath.Join(dir, "DEBIAN", "control"),
		"Package: moldau\nVersion: 1\nArchitecture: all\nMaintainer: Moldau\nDescription: Moldau\n")
	p.must(os.Chmod(dir, 0o755))
	p.expect(strings.NewReplacer("DIR", dir, "ROOT", root, "PROGRAM", p.program).Replace(
		"install -D PROGRAM DIR/usr/bin/moldau && install ROOT/tools/dist/files/postinstall.sh DIR/DEBIAN/postinst && "+
			"echo '! grep -qx node.id=3 /etc/moldau/server.properties || systemctl try-restart --no-block moldau' "+
			">>DIR/DEBIAN/postinst && dpkg-deb -Znone --build DIR moldau.deb"), true, "")
}

// checkUpgrade checks that each node has restarted once, and that the files are those of a new directory.
func (p *production) checkUpgrade(names []string) {
	for _, name := range names {
		p.expect("ssh "+name+" journalctl -u moldau | grep -c 'Started moldau' | sed 's/.*/[&]/'", true, "[2]")
	}
	p.expect("moldau cluster init --dir fresh --name fresh --hosts kafka1,kafka2,kafka3", true, "")
	for _, name := range []string{"grafana", "restart.sh", "prometheus/alerts.yml", "hosts/kafka1/install.sh"} {
		p.expect(fmt.Sprintf("diff -r cluster/%s fresh/%[1]s", name), true, "")
	}
	p.expect("ssh kafka1 cat /etc/systemd/system/moldau.service | diff - fresh/hosts/kafka1/moldau.service", true, "")
	p.expect("sed s/fresh/moldau/g fresh/prometheus/prometheus.yml | diff - cluster/prometheus/prometheus.yml",
		true, "")
	p.expect(`ssh kafka1 cat /etc/moldau/server.properties | grep -o 'moldau.audit.topic\|num.partitions' | paste -s`,
		true, "num.partitions\tmoldau.audit.topic")
	p.expect("! find cluster -name '*.new' | grep . && moldau cluster init", true, "nothing to change")
}

// checkBoot boots one host without the others. Its node waits for them, but the boot and install.sh must not.
func (p *production) checkBoot(names []string) {
	p.powerOff(names...)
	p.boot(names[0])
	p.expect("ssh "+names[0]+" systemctl is-active moldau", false, "activating")
	const install = "scp -r cluster/hosts/HOST HOST: && ssh HOST 'echo A=1 >>HOST/environment && sh HOST/install.sh'"
	p.expect(strings.ReplaceAll(install, "HOST", names[0]), true, "so run: systemctl restart moldau")
	p.boot(names[1:]...)
	p.checkWork(names, "booted")
}
