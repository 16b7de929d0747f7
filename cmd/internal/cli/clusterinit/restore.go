package clusterinit

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/cmd/internal/cli/backup"
	"github.com/moldau/moldau/cmd/internal/node/systemd"
	"github.com/moldau/moldau/internal/client/clikit"
)

// The directory restore exists until its script has completed. The hosts' directories never have the flags of a
// restore, because a host that is replaced later must copy its records from the other brokers.
const (
	restoreDir  = "restore"
	restoreFile = restoreDir + "/restore.sh"
)

// restoreFlags holds the flags that restore a backup.
type restoreFlags struct {
	url, at             string
	drill, allowPartial bool
}

func (r *restoreFlags) add(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&r.url, "restore", "", "`URL` of an object store whose backup the hosts restore into empty directories")
	f.StringVar(&r.at, "at", "", "restore the newest restore point up to this time")
	f.BoolVar(&r.allowPartial, "allow-partial", false, "restore a partial or damaged restore point")
	f.BoolVar(&r.drill, "drill", false, "restore into a separate cluster, whose connectors and mirrors stay paused")
}

// describe changes a layout for the restore, and returns the flags of its nodes. They are nil without --restore.
func (r *restoreFlags) describe(l *layout, isNew bool, store string) (flags []string, err error) {
	if l.Drill && store != "" && isSameStore(store, l.Origin) {
		return nil, errors.New("a drill needs another location for its own backups than the one that it has restored")
	}
	if r.url == "" {
		if r.at != "" || r.drill || r.allowPartial {
			return nil, errors.New("--at, --allow-partial and --drill require --restore")
		}
		return nil, nil
	}
	if err := checkStore(r.url); err != nil {
		return nil, fmt.Errorf("invalid value for --restore: %w", err)
	}
	atMs, err := backup.ParseAt(r.at)
	switch {
	case err != nil:
		return nil, err
	case r.drill && !isNew && !l.Drill:
		return nil, errors.New("a drill needs its own cluster: add --dir, --name and --hosts with other values")
	case store == "" && l.Store != "", isSameStore(store, r.url):
		return nil, errors.New("the restored cluster needs a new location for its own backups: name it in --store")
	}
	if isNew {
		l.Origin, l.Drill = r.url, r.drill
	}
	var brokers []string
	for i, h := range l.Hosts {
		l.Hosts[i].Joins = false // the voters form a new cluster
		if h.isBroker() {
			brokers = append(brokers, strconv.Itoa(h.ID))
		}
	}
	flags = []string{"--restore", r.url, "--restore-brokers", strings.Join(brokers, ",")}
	if atMs != 0 { // a relative time would differ between the hosts
		flags = append(flags, "--at", strconv.FormatInt(atMs, 10))
	}
	if r.allowPartial {
		flags = append(flags, "--allow-partial")
	}
	if l.Drill {
		flags = append(flags, "--drill")
	}
	return flags, nil
}

func isSameStore(a, b string) bool { return strings.TrimRight(a, "/") == strings.TrimRight(b, "/") }

// checkNoRestore rejects the loss of a host that the script of an unfinished restore would still start.
func (p *plan) checkNoRestore() error {
	_, isUnfinished, err := p.dir.read(restoreFile)
	if isUnfinished && p.restore == nil && len(p.replaced)+len(p.old.without(p.layout)) > 0 {
		const format = "a restore is unfinished: add its flags to this command, or delete %s if it has completed"
		return fmt.Errorf(format, p.dir.path(restoreDir))
	}
	return err
}

// restoreFlagsOf returns the flags of a host. The backup of another cluster has that cluster's password of the
// administrator, which this directory's context does not know.
func (p *plan) restoreFlagsOf(h host) []string {
	isForeign := p.Drill || p.Origin == p.restore[1]
	if isForeign && h.isBroker() {
		return append([]string{"--reset-first-user"}, p.restore...)
	}
	return p.restore
}

// planRestore plans the script of a restore, and the flags of each host as a drop-in of its unit.
func (p *plan) planRestore() error {
	// The comment lets install.sh distinguish a repetition of the script from another restore.
	comment := "# The restore " + rand.Text()[:8] + ". " + restoreFile + " removes this file.\n"
	for _, h := range p.Hosts {
		if p.isTrial() {
			data := p.dir.path(hostPath(h, "data"))
			if entries, _ := os.ReadDir(data); len(entries) > 0 && p.old != nil {
				p.warn("%s is not empty: unless it is from an unfinished attempt, move it away first", data)
			}
			continue
		}
		script := hostPath(h, "install.sh")
		if _, isOutdated, _ := p.dir.read(script + newSuffix); isOutdated || p.writes[script+newSuffix].text != "" {
			const format = "%s has been edited, and might start an empty cluster: merge its new version, " +
				"or delete both files and run 'moldau cluster init --repair'"
			return fmt.Errorf(format, p.dir.path(script))
		}
		dropIn, err := systemd.Unit{Arguments: p.restoreFlagsOf(h)}.Once()
		if err != nil {
			return err
		}
		p.writes[restoreDir+"/"+h.Name+".conf"] = file{comment + string(dropIn), public}
		p.writes[restoreFile] = p.script(restoreScript, p.Hosts, "..")
	}
	return nil
}

func (p *plan) printRestore(a *clikit.App) {
	if !p.isTrial() {
		a.Printlnf("\nStop the applications of this cluster, and restore the backup on hosts without data:")
		a.Printlnf("  sh %s", clikit.ShellQuote(p.dir.path(restoreFile)))
	}
	context := ""
	if p.contexts != nil && p.contexts.Current != p.Name {
		context = " --context " + p.Name
	}
	a.Printlnf("\nThen check the topics' retention, and resume it:")
	a.Printlnf("  moldau config alter broker --delete moldau.retention.paused%s", context)
}
