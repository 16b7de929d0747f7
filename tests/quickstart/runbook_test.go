package quickstart

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/hosts"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// runbookPage has sh blocks for a generated cluster. tests/recovery runs its bash blocks on other clusters, and
// checks each procedure in depth.
const runbookPage = "disaster-runbook.md"

// followRunbook runs the commands of a procedure that apply to a generated cluster.
func (p *production) followRunbook(title string) {
	p.t.Helper()
	p.t.Log(runbookPage, title)
	blocks := codeBlock.FindAllStringSubmatch(p.section(runbookPage, title), -1)
	for _, block := range blocks {
		if !strings.Contains(block[3], "--config server.properties") {
			p.run(p.t, "```sh\n"+block[3]+"```")
		}
	}
}

// TestOperationsOnGeneratedCluster runs the pages about operations and the runbook on one generated cluster.
func TestOperationsOnGeneratedCluster(t *testing.T) {
	peer.Heavy(t)
	needsSystemd(t)
	hosts.Run(t, func(network *hosts.Network) {
		root, _ := manualPages(t)
		names := productionHosts[:3]
		p := newProduction(t, root, network, node.Binary(t), "kafka1", "kafka2", "kafka3", "drill1")
		address := p.hosts["kafka2"].Address()
		p.install("--name primary --store s3://my-bucket/prod --data /srv/moldau --ports console=8443,http=19644 " +
			"--extra-names kafka2=" + address)
		p.expect("moldau topic list --command-config cluster/admin/client.properties -b "+address, true, "orders")
		p.expect("curl -fsS --cacert cluster/ca.pem https://"+address+":8443/readyz", true, "")
		p.expect("ssh kafka1 ls /srv/moldau/data", true, "meta.properties")
		p.followOperationsPages()
		p.followConsole()

		p.expect("moldau topic create events -c remote.storage.enable=true && moldau topic create logs && "+
			"moldau topic create scratch", true, "")
		stopLoad := p.startLoad()
		wait.True(t, productionTimeout, "the load has begun", func() bool { return p.written.Load() > 0 })
		stopLoad()
		p.expect("moldau backup now && moldau topic delete orders", true, "")
		p.followRunbook("Deleted topic")
		at, err := p.try("moldau backup now | awk '{print $NF}' && echo load 0 | moldau produce orders 2>/dev/null")
		p.must(err)
		p.addresses = append(p.addresses, "2030-05-17T14:30:00Z", strings.TrimSpace(at))
		p.followRunbook("Spoiled topic")
		p.followRunbook("No good copy")
		p.followRunbook("Full disk")
		p.expect("moldau topic alter orders -c remote.storage.enable=true", true, "")
		p.followRunbook("Lost manifest")

		p.followRunbook("Drill")
		p.await("moldau connector status archive --context drill", "PAUSED")
		p.expect("moldau consume orders -e --context drill | grep -c ^load", true, fmt.Sprint(p.written.Load()))
		p.expect("moldau cluster init --dir drill --restore file:///mnt/bucket/prod --store file:///mnt/next && "+
			"sh drill/restore/restore.sh", false, "a restore needs a host without data")
		p.powerOff("drill1")

		p.expect("rm -r "+storePath+"/prod", true, "")
		p.followRunbook("Lost store")
		p.renew("kafka2", "kafka3")
		p.followRunbook("Lost majority")
		p.checkWork(names, "recovered")

		p.damageBackup(names)
		p.followRunbook("Damaged backup")
		p.checkWork(names, "restored")
		p.checkRecords(p.written.Load(), p.written.Load())
	})
}

// followConsole runs a command that the console offers for a finding.
func (p *production) followConsole() {
	p.expect("moldau config alter broker --config moldau.retention.paused=true", true, "")
	p.await("curl -fsS --cacert cluster/ca.pem -u admin:$(sed -n s/^admin.password=//p cluster/secrets.properties) "+
		`https://kafka1:8443/api/clusters/primary/overview | grep -o '"moldau config[^"]*paused[^"]*"' >offered`, "")
	p.expect(`head -1 offered | tr -d '"' | sh && ! moldau config describe broker | grep paused`, true, "")
}

// damageBackup loses all hosts and the object of one large record, and checks that a restore stops.
func (p *production) damageBackup(names []string) {
	p.expect("head -c 600000 /dev/urandom | base64 -w0 | moldau produce logs && moldau backup now", true, "")
	p.renew(names...)
	p.expect("find "+storePath+"/prod-2 -path '*/backup/data/*' -size +500k -print -delete", true, "backup")
	p.addresses = []string{"s3://my-bucket/prod-2", "file://" + storePath + "/prod-3",
		"s3://my-bucket/prod", "file://" + storePath + "/prod-2"}
	restore := strings.Replace(shellText(p.section(runbookPage, "Damaged backup")), " --allow-partial", "", 1)
	p.expect(strings.NewReplacer(p.addresses...).Replace(restore), false, "--allow-partial")
}

// followOperationsPages runs the shell blocks that need no local node. They expect one broker and other topics, so it
// renames their topic, and checks only that each command succeeds. It changes curl as the production page says.
func (p *production) followOperationsPages() {
	_, pages := manualPages(p.t)
	const curl = `curl --fail --cacert cluster/ca.pem --oauth2-bearer "$(cat cluster/prometheus/metrics-token)" `
	for i, page := range []string{
		"configure-a-broker.md", "balance-a-cluster.md", "reassign-partitions.md", "drain-a-broker-or-disk.md",
		"restore-a-topic.md", "restore-a-cluster.md", "repair-corrupt-replicas.md", "monitor-with-prometheus.md",
		"diagnose-a-cluster.md", "check-health.md",
	} {
		p.t.Log(page)
		replacer := strings.NewReplacer("orders", fmt.Sprint("topic", i), "curl ", curl,
			"http://127.0.0.1:9644", "https://kafka1:19644", "root=DEBUG", "root=INFO")
		script := ""
		for _, block := range codeBlock.FindAllString(pages[page], -1) {
			isLocal := func(text string) bool { return strings.Contains(block, text) }
			if !slices.ContainsFunc([]string{"moldau start ", "127.0.0.1:9090"}, isLocal) {
				script += regexp.MustCompile(` *# prints:.*`).ReplaceAllString(shellText(block), "")
			}
		}
		p.run(p.t, "```sh\n"+replacer.Replace(script)+"```")
	}
}

// TestStandbyOfGeneratedCluster runs the mirror's commands of the runbook between two generated clusters.
func TestStandbyOfGeneratedCluster(t *testing.T) {
	peer.Heavy(t)
	hosts.Run(t, func(*hosts.Network) {
		p := newMachine(t)
		for i, name := range []string{"primary", "standby"} {
			host := fmt.Sprint("127.0.0.", i+1)
			const create = "moldau cluster init --dir %s --name %[1]s --hosts %s --with none --store file://$PWD/%[2]s"
			p.expect(fmt.Sprintf(create, name, host), true, "")
			p.start(fmt.Sprintf("moldau start --config %s/hosts/%s/server.properties", name, host))
			p.await("moldau topic list --context "+name, "")
		}
		p.expect("moldau topic create orders && echo first | moldau produce orders", true, "")
		const listen = " --listen 127.0.0.1:0"
		mirror := p.start("moldau mirror run --from context:primary --to context:standby" + listen)
		for _, title := range []string{"Deleted topic with a standby", "Lost site"} {
			p.await("moldau mirror verify --from context:primary --to context:standby", "")
			p.await("moldau consume orders -e --context standby", "first")
			if title == "Lost site" {
				p.must(mirror.Stop())
			} else {
				p.expect("moldau topic delete orders", true, "")
			}
			stop := func() error { return nil }
			for _, block := range codeBlock.FindAllStringSubmatch(p.section(runbookPage, title), -1) {
				for line := range strings.Lines(block[3]) {
					command, isBackground := strings.CutSuffix(strings.TrimSpace(line), " &")
					if isBackground {
						stop = p.start(command + listen).Stop
						continue
					}
					p.await(command, "")
					if strings.Contains(command, " promote ") && !strings.Contains(command, "--dry-run") {
						p.must(stop())
					}
				}
			}
			p.await("echo next | moldau produce orders && moldau consume orders -e", "first\nnext")
		}
	})
}
