package clusterinit

import (
	"errors"
	"io/fs"
	"os"
	"strings"
)

// ownFiles returns the names of the files that the user has added to the directory of a host, such as secrets.
// generated is what this version generates for the cluster that has that host.
func (d directory) ownFiles(h host, generated tree) (own []string, err error) {
	entries, err := os.ReadDir(d.path(hostPath(h, "")))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, entry := range entries {
		name := entry.Name()
		_, isGenerated := generated[hostPath(h, name)]
		isOfNode := name == keystoreFile || strings.HasPrefix(name, "audit.jsonl") // a trial has its audit log here
		isHidden := strings.HasPrefix(name, ".")                                   // install.sh skips it
		if !isGenerated && !isOfNode && !isHidden && !entry.IsDir() {
			own = append(own, name)
		}
	}
	return own, err
}

// planOwnFiles gives a new host the user's own files of the host that it replaces, because its properties can refer
// to them. An added host gets only a warning, because the files of the first broker can be specific to that host.
func (p *plan) planOwnFiles(before tree) error {
	for _, h := range p.without(p.old) {
		source, isReplaced := p.old.withID(h.ID)
		if !isReplaced {
			source = p.old.seeds()[0]
		}
		own, err := p.dir.ownFiles(source, before)
		if err != nil {
			return err
		}
		for _, name := range own {
			from, to := hostPath(source, name), hostPath(h, name)
			text, exists, err := p.dir.read(from)
			_, isPlanned := p.writes[to]
			switch {
			case err != nil:
				return err
			case !exists || isPlanned:
			case isReplaced:
				p.writes[to] = file{text, secret}
			case !strings.HasSuffix(name, newSuffix):
				p.warn("%s is your own file: copy it for %s, if that host needs it", p.dir.path(from), h.Name)
			}
		}
	}
	return nil
}
