package clusterinit

import (
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/client/clikit"
)

// replace applies the elements HOST or HOST=NEW of --replace-hosts, and returns the new hosts. A new host keeps the
// ID of the lost one, so that its replicas return without a reassignment.
func (l *layout) replace(elements []string) (replaced []string, err error) {
	earlier := names(l.Hosts) // their directories have the files of other nodes
	for _, element := range elements {
		lost, name, isRenamed := strings.Cut(element, "=")
		if !isRenamed {
			name = lost
		}
		lost, name = canonicalHost(lost), canonicalHost(name)
		i := slices.Index(names(l.Hosts), lost)
		switch {
		case i < 0:
			return nil, fmt.Errorf("invalid value for --replace-hosts: %q is not a host of the cluster", lost)
		case slices.Contains(replaced, lost):
			return nil, fmt.Errorf("--replace-hosts lists the host %s twice", lost)
		case name != lost && slices.Contains(slices.Concat(earlier, replaced), name):
			return nil, fmt.Errorf("%s is already a host of the cluster", name)
		}
		h := &l.Hosts[i]
		if name != lost {
			h.Name, h.ExtraNames = name, nil
		}
		h.Joins = h.isVoter()
		replaced = append(replaced, name)
	}
	return replaced, nil
}

// checkReplacement rejects a replacement that leaves no controller to join.
func (p *plan) checkReplacement() error {
	survives := func(h host) bool { return h.isVoter() && !slices.Contains(p.replaced, h.Name) }
	if p.restore == nil && !slices.ContainsFunc(p.Hosts, survives) {
		return clikit.Usagef("no controller would remain, so the cluster needs a backup: add --restore and --store")
	}
	return nil
}

// printReplacement prints the steps that follow the installation of the new hosts.
func (p *plan) printReplacement(a *clikit.App) {
	voters := p.where(func(h host) bool { return h.isVoter() && slices.Contains(p.replaced, h.Name) })
	if len(voters) > 0 {
		a.Printlnf("\nThen give each new controller its vote:")
	}
	for _, h := range voters {
		a.Printlnf("  moldau cluster quorum replace %d", h.ID)
	}
}
