package clusterinit

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/moldau/moldau/cmd/internal/cli/clientfile"
	"github.com/moldau/moldau/internal/client/clikit"
)

const (
	// newSuffix ends the name of the new version of a file that the user has edited, and that cannot be merged.
	newSuffix  = ".new"
	recordFile = "generated.json"
)

// record describes the files as they were last generated, so that a later version can tell them from the user's
// edits. It has the text of a properties file, and the digest of any other file.
type record map[string]string

func isProperties(name string) bool { return path.Ext(name) == ".properties" }

// isRecorded omits the files that have secrets, or that a rotation edits.
func isRecorded(name string, f file) bool { return f.mode != secret && path.Base(name) != trustFile }

func summary(name, text string) string {
	if isProperties(name) {
		return text
	}
	return fmt.Sprintf("%x", sha256.Sum256([]byte(text)))
}

func recordOf(files tree) record {
	r := record{}
	for name, f := range files { //det:ok fills a map
		if isRecorded(name, f) {
			r[name] = summary(name, f.text)
		}
	}
	return r
}

func (r record) file() file {
	text, _ := json.MarshalIndent(r, "", "  ") // only strings
	return file{string(text) + "\n", public}
}

// record returns nil for a directory of version 0.5.0.
func (d directory) record() (r record, err error) {
	text, exists, err := d.read(recordFile)
	if !exists {
		return nil, err
	}
	err = json.Unmarshal([]byte(strings.TrimPrefix(text, "\ufeff")), &r)
	if err != nil {
		return nil, fmt.Errorf("%s: %w: restore it from your backup", d.path(recordFile), err)
	}
	return r, nil
}

// versions holds the versions of one file.
type versions struct {
	name string
	// recorded is the summary of the file that the previous run generated. That run can be of an earlier version.
	recorded string
	// before and after are what this version generates, without and with the flags of this run.
	before, after file
	// actual is the text in the directory.
	actual string
}

// mergeFiles plans the files that the flags or this version change, and those that are missing. It returns the
// missing files that an earlier run has written.
func (p *plan) mergeFiles(repair bool) (missing []string, err error) {
	previous := p.renderer
	previous.layout = p.old
	before, err := previous.files()
	if err != nil {
		return nil, err
	}
	after, err := p.files()
	if err != nil {
		return nil, err
	}
	stored, err := p.dir.record()
	if err != nil {
		return nil, err
	}
	recorded, next := stored, recordOf(after)
	p.isReleased = stored == nil
	if p.isReleased {
		recorded = previous.releasedRecord(before)
	}
	for _, name := range clikit.SortedKeys(after) {
		source := p.sourceOf(name)
		v := versions{name: name, recorded: recorded[source], before: before[source], after: after[name]}
		if _, known := before[source]; known && !isRecorded(name, v.after) {
			v.recorded = summary(name, v.before.text)
		}
		var exists bool
		v.actual, exists, err = p.dir.read(source)
		switch {
		case err != nil:
			return nil, err
		case !exists && !repair && v.recorded != "" && isDashboardOrRule(name):
		case !exists:
			p.writes[name] = v.after
			if v.recorded != "" && source == name {
				missing = append(missing, name)
			}
		case p.isRotating && isOfHost(name) && v.before == v.after: // this version's changes wait for the rotation
			if isRecorded(name, v.after) {
				next[name] = v.recorded
			}
		default:
			err = p.merge(v, source != name)
		}
		if err != nil {
			return nil, err
		}
	}
	if next.file() != stored.file() {
		p.writes[recordFile] = next.file()
	}
	return missing, p.planOwnFiles(before)
}

func isOfHost(name string) bool { return strings.HasPrefix(name, "hosts/") }

// sourceOf returns the file whose edits a file keeps. It differs for a host that replaces one with another name.
func (p *plan) sourceOf(name string) string {
	for _, h := range p.without(p.old) {
		if replaced, ok := p.old.withID(h.ID); ok && name == hostPath(h, path.Base(name)) {
			return hostPath(replaced, path.Base(name))
		}
	}
	return name
}

// merge plans a file that exists. isMoved is set if the user's version is in another directory.
func (p *plan) merge(v versions, isMoved bool) (err error) {
	text := v.actual
	isUnedited := slices.Contains([]string{v.before.text, v.after.text}, text) || summary(v.name, text) == v.recorded
	if v.name == adminFile { // version 0.5.0 wrote UTF-8
		isUnedited = isUnedited || string(clientfile.EscapeForJava(text)) == v.before.text
	}
	hasChanged := summary(v.name, v.after.text) != v.recorded || v.after != v.before || len(p.assignedIn(v.name)) > 0
	_, hasPending, err := p.dir.read(v.name + newSuffix)
	switch {
	case err != nil:
		return err
	case isUnedited:
		text = v.after.text
	case !hasChanged:
		p.noteEdit(v.name)
	case isProperties(v.name):
		text, err = p.mergeProperties(v)
	default:
		p.writes[v.name+newSuffix], hasPending = v.after, true
	}
	if hasPending {
		const format = "%s has been edited, so its new version is %[1]s%s: merge the two, and delete the second"
		p.warn(format, p.dir.path(v.name), newSuffix)
	}
	if text != v.actual || isMoved {
		p.writes[v.name] = file{text, v.after.mode}
	}
	return err
}

// mergeProperties changes single properties in a file that the user has edited. The user's value prevails over a new
// default of this version, but not over a flag.
func (p *plan) mergeProperties(v versions) (string, error) {
	var files [4]*propertyFile
	for i, text := range []string{v.recorded, v.before.text, v.after.text, v.actual} {
		f, err := parsePropertyFile(p.dir.path(v.name), text)
		if err != nil {
			return "", err
		}
		files[i] = f
	}
	recorded, before, after, actual := files[0], files[1], files[2], files[3]
	result := v.actual
	for _, name := range slices.Concat(after.names(), before.names(), recorded.names()) {
		own, wanted := actual.get(name), after.get(name)
		isFlagged := !wanted.agrees(before.get(name)) || slices.Contains(p.assignedIn(v.name), name)
		isEdited := !own.agrees(recorded.get(name))
		if own.agrees(wanted) || (isEdited && !isFlagged) {
			continue
		}
		if isEdited && !own.agrees(before.get(name)) {
			p.warn("the flags replace your value of %s in %s", name, p.dir.path(v.name))
		}
		actual.set(name, wanted)
		result = actual.String()
	}
	return result, nil
}

// assignedIn returns the properties of a file that --set names in this run, even if it repeats their values.
func (p *plan) assignedIn(name string) (assigned []string) {
	for _, key := range p.assigned {
		service, property := splitKey(key)
		if isOfHost(name) && path.Base(name) == cmp.Or(service, "server")+".properties" {
			assigned = append(assigned, property)
		}
	}
	return assigned
}

// isDashboardOrRule reports whether a file is one that moldau monitoring export also writes. Its absence is not an
// error, because no host needs it.
func isDashboardOrRule(name string) bool {
	return strings.HasPrefix(name, "grafana/") || strings.HasPrefix(name, "prometheus/alerts")
}

// noteEdit warns that added hosts do not have the user's edits of the first broker's file.
func (p *plan) noteEdit(name string) {
	added := p.where(func(h host) bool {
		_, isOld := p.old.withID(h.ID)
		return !isOld
	})
	if len(added) > 0 && name == hostPath(p.seeds()[0], path.Base(name)) {
		p.warn("%s has been edited: make the same changes for %s", p.dir.path(name), strings.Join(names(added), ", "))
	}
}
