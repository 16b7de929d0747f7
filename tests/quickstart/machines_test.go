package quickstart

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/hosts"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	// storePath is a directory that all machines share. It replaces the bucket of the pages.
	storePath = "/mnt/bucket"
	// showLog prints the log of the node's current process.
	showLog = "journalctl -o cat _SYSTEMD_INVOCATION_ID=$(systemctl show --value -p InvocationID moldau)"
)

// machineDisks are the directories that a machine can change.
var machineDisks = []string{"/etc", "/usr/bin", "/var/lib", "/var/log", "/srv", "/mnt"}

// machine is a test host whose process 1 is systemd.
type machine struct {
	*hosts.Host
	// dir has the home directory, and the script that enters the machine.
	dir string
	// group is the control group of all its processes. It is empty while the machine is off.
	group string
}

// ownGroup returns the directory of this process's control group of version 2, or "".
func ownGroup() string {
	mounts, _ := os.ReadFile("/proc/self/mounts") // an error leaves nothing to match
	groups, _ := os.ReadFile("/proc/self/cgroup")
	root := regexp.MustCompile(`(?m)^\S+ (\S+) cgroup2 rw`).FindSubmatch(mounts)
	own := regexp.MustCompile(`(?m)^0::(.*)$`).FindSubmatch(groups)
	if root == nil || own == nil {
		return ""
	}
	return filepath.Join(string(root[1]), string(own[1]))
}

func needsSystemd(t *testing.T) {
	if runtime.GOOS != "linux" || os.Geteuid() != 0 || ownGroup() == "" {
		peer.LeaveOut(t, "installation on test hosts", "it needs Linux, root and writable control groups of version 2")
	}
	peer.Program(t, "systemctl")
	peer.Program(t, "setpriv")
}

// newProduction boots empty machines with a binary.
func newProduction(t *testing.T, root string, network *hosts.Network, program string, names ...string) *production {
	p := &production{t: t, hostsDir: t.TempDir(), hosts: map[string]*machine{}, program: program, storeDir: t.TempDir()}
	p.session = &session{dir: t.TempDir(), extraTime: 7 * time.Minute, env: []string{
		"PATH=" + filepath.Join(root, "tests", "quickstart", "testdata", "production") + ":/usr/bin:/usr/sbin:/bin:/sbin",
		"HOME=" + t.TempDir(), "TEST_HOSTS=" + p.hostsDir,
	}}
	p.addresses = []string{"s3://my-bucket", "file://" + storePath}
	p.must(os.Chmod(p.storeDir, 0o777))
	addresses := "127.0.0.1 localhost\n"
	for _, name := range names {
		p.hosts[name] = &machine{Host: network.AddHost(), dir: filepath.Join(p.hostsDir, name)}
		addresses += p.hosts[name].Address() + " " + name + "\n"
	}
	writeFile(t, filepath.Join(p.hostsDir, "names"), addresses)
	p.prepareDisks(network.Clients)
	for _, name := range names {
		p.prepareDisks(p.hosts[name].Host)
	}
	t.Cleanup(func() {
		defer p.powerOff(names...)
		for _, name := range names {
			if t.Failed() && p.hosts[name].group != "" {
				enter := filepath.Join(p.hosts[name].dir, "enter")
				log := p.hosts[name].Run(enter, "journalctl", "-o", "cat", "-n", "40")
				t.Logf("the end of the journal of %s:\n%s", name, log)
			}
		}
	})
	p.boot(names...)
	return p
}

func (p *production) prepareDisks(h *hosts.Host) {
	h.Isolate(machineDisks...)
	h.Run("cp", filepath.Join(p.hostsDir, "names"), "/etc/hosts")
	h.Run("cp", p.program, "/usr/bin/moldau")
	h.Run("sh", "-c", "rm -rf /etc/fstab /etc/systemd/system/*")
	h.Bind(p.storeDir, storePath)
}

func (p *production) boot(names ...string) {
	for _, name := range names {
		m := p.hosts[name]
		group, err := os.MkdirTemp(ownGroup(), "moldau-test-")
		p.must(errors.Join(err, os.Chmod(group, 0o755), os.MkdirAll(filepath.Join(m.dir, "home"), 0o700)))
		m.group = group
		script, err := filepath.Abs("testdata/production/boot")
		p.must(err)
		systemd := m.Command(script, group)
		systemd.Stderr = p.t.Output()
		p.must(systemd.Start())
		go func() { _ = systemd.Wait() }() // powerOff kills it
	}
	for _, name := range names {
		m := p.hosts[name]
		var pid string
		wait.True(p.t, productionTimeout, "systemd runs on "+name, func() bool {
			text, _ := os.ReadFile(filepath.Join(m.group, "init.scope", "cgroup.procs")) // systemd creates it
			pid, _, _ = strings.Cut(string(text), "\n")
			return pid != ""
		})
		enter := filepath.Join(m.dir, "enter")
		writeFile(p.t, enter, fmt.Sprintf("#!/bin/sh\nexec nsenter --target %s --all \"$@\"\n", pid))
		p.must(os.Chmod(enter, 0o755))
		p.await("ssh "+name+" systemctl is-active multi-user.target", "")
	}
}

// powerOff kills all processes of machines at once.
func (p *production) powerOff(names ...string) {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return p.hosts[name].group == "" })
	for _, name := range names {
		p.must(os.WriteFile(filepath.Join(p.hosts[name].group, "cgroup.kill"), []byte("1"), 0))
	}
	for _, name := range names {
		m := p.hosts[name]
		wait.For(p.t, productionTimeout, func() error {
			var groups []string
			err := filepath.WalkDir(m.group, func(path string, entry fs.DirEntry, err error) error {
				if err == nil && entry.IsDir() {
					groups = append(groups, path)
				}
				return err
			})
			for _, group := range slices.Backward(groups) {
				err = errors.Join(err, os.Remove(group))
			}
			return err
		})
		m.group = ""
		p.must(os.RemoveAll(filepath.Join(m.dir, "enter")))
	}
}

// renew replaces machines with empty ones that have the same names.
func (p *production) renew(names ...string) {
	p.powerOff(names...)
	for _, name := range names {
		m := p.hosts[name]
		m.Run("umount", append([]string{"--no-mtab", "--lazy"}, machineDisks...)...)
		p.must(os.RemoveAll(m.dir))
		p.prepareDisks(m.Host)
	}
	p.boot(names...)
}

func (p *production) log(host string) string {
	text, _ := p.try("ssh " + host + " '" + showLog + "'") // the node may not have started
	return text
}

// section returns a section of a page.
func (p *production) section(page, title string) string {
	p.t.Helper()
	_, pages := manualPages(p.t)
	_, rest, found := strings.Cut(pages[page], "\n## "+title+"\n")
	if !found {
		p.t.Fatalf("%s has no section %q", page, title)
	}
	text, _, _ := strings.Cut(rest, "\n## ")
	return text
}

// follow runs the shell blocks of a page's section.
func (p *production) follow(page, title string) {
	p.t.Helper()
	p.t.Log(time.Now().Format(time.TimeOnly), page, title)
	p.run(p.t, p.section(page, title))
}

// install creates a cluster on three hosts with further flags, and gives it an application, a connector and a query.
func (p *production) install(flags string) {
	const initialize = "--hosts kafka1,kafka2,kafka3"
	p.run(p.t, strings.Replace(p.section(productionPage, "Create the cluster"), initialize, initialize+" "+flags, 1))
	p.follow(productionPage, "Connect an application")
	p.awaitServices(productionHosts[:3])
	services := p.section(productionPage, "Use the services")
	if p.program != node.Binary(p.t) { // version 0.5.0 reads from the end, and creates no directory for connectors
		services = strings.Replace(services, `"CREATE`, `"SET 'auto.offset.reset' = 'earliest'; CREATE`, 1)
		p.expect("for host in kafka1 kafka2 kafka3; do ssh $host sudo -u moldau mkdir /var/lib/moldau/connect; done",
			true, "")
	}
	p.run(p.t, services)
}
